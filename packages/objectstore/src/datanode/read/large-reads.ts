import { Semaphore } from 'kontiki/internal';
import type { DatanodeRequest } from '../../proto/datanode-types.js';
import type { ContainerSet } from '../storage/container-set.js';

/**
 * Bounds the reads of more than a small block that all streams have in flight. A read that decodes
 * waits for reads of pieces, here and on other nodes, and so takes none of their permits.
 */
export function limitLargeReads(containers: Pick<ContainerSet, 'decodes'>, permits: number) {
  const stored = new Semaphore(permits);
  const decoded = new Semaphore(permits);
  return {
    run: <Result>({ containerId }: DatanodeRequest, read: () => Promise<Result>): Promise<Result> =>
      (containers.decodes(containerId) ? decoded : stored).run(read),
  };
}
