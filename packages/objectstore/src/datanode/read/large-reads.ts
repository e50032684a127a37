import { Semaphore } from 'kontiki/internal';
import type { DatanodeRequest } from '../../proto/datanode-types.js';
import type { ContainerSet } from '../storage/container-set.js';

/**
 * Bounds the reads of more than a small block that all streams have in flight on each disk. A read
 * that decodes waits for reads of pieces, here and on other nodes, and so takes none of their
 * permits.
 */
export function limitLargeReads(
  containers: Pick<ContainerSet, 'decodes' | 'get'>,
  permits: number,
) {
  const byDisk = new Map<string | undefined, Semaphore>();
  return {
    run<Result>({ containerId }: DatanodeRequest, read: () => Promise<Result>): Promise<Result> {
      const path = containers.decodes(containerId) ? '' : containers.get(containerId)?.disk?.path;
      const semaphore = byDisk.get(path) ?? new Semaphore(permits);
      byDisk.set(path, semaphore);
      return semaphore.run(read);
    },
  };
}
