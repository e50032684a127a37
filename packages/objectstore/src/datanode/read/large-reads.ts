import { Semaphore } from 'kontiki/internal';
import type { DatanodeRequest } from '../../proto/datanode-types.js';
import type { Store } from '../storage/store.js';

/**
 * Bounds the reads of more than a small block that all streams have in flight. A read that decodes
 * waits for reads of pieces, here and on other nodes, and so takes none of their permits.
 */
export class LargeReads {
  readonly #store: Pick<Store, 'decodes'>;
  readonly #stored: Semaphore;
  readonly #decoded: Semaphore;

  constructor(store: Pick<Store, 'decodes'>, permits: number) {
    this.#store = store;
    this.#stored = new Semaphore(permits);
    this.#decoded = new Semaphore(permits);
  }

  run<Result>({ containerId }: DatanodeRequest, read: () => Promise<Result>): Promise<Result> {
    return (this.#store.decodes(containerId) ? this.#decoded : this.#stored).run(read);
  }
}
