import { Semaphore } from 'kontiki/internal';
import type { DatanodeRequest } from '../../proto/datanode-types.js';
import type { ContainerSet } from '../storage/container-set.js';

/**
 * Bounds the reads of more than a small block that all streams have in flight. A read that decodes
 * waits for reads of pieces, here and on other nodes, and so takes none of their permits.
 */
export class LargeReads {
  readonly #containers: Pick<ContainerSet, 'decodes'>;
  readonly #stored: Semaphore;
  readonly #decoded: Semaphore;

  constructor(containers: Pick<ContainerSet, 'decodes'>, permits: number) {
    this.#containers = containers;
    this.#stored = new Semaphore(permits);
    this.#decoded = new Semaphore(permits);
  }

  run<Result>({ containerId }: DatanodeRequest, read: () => Promise<Result>): Promise<Result> {
    return (this.#containers.decodes(containerId) ? this.#decoded : this.#stored).run(read);
  }
}
