/**
 * Brings the packs of a rebuild's sources into the page cache, each in one pass from its start to
 * its end. A rebuild takes blocks in the order of their ids, but a pack has them in the order of
 * their writes, in which several ranges of ids alternate. Reading only the records of each batch
 * would therefore seek back and forth, and pass over each pack several times.
 */
import { loopSize } from '../../common/loop-size.js';
import type { Environment } from '../environment.js';

/** A client's read of the same drive may wait for one such step. */
const STEP_BYTES = loopSize(8 * 1024 * 1024, 64 * 1024);

export class PackPrefetch {
  readonly #files: Environment['files'];
  /** A pack whose read has failed is not tried again, since a bad sector takes seconds to fail. */
  readonly #begun = new Set<string>();
  /** Nothing looks at these bytes, so the reads of all drives share them. */
  #scratch: Buffer | undefined;

  constructor(files: Environment['files']) {
    this.#files = files;
  }

  /** Only the first call for a path reads. */
  async read(path: string): Promise<void> {
    if (this.#begun.has(path)) return;
    this.#begun.add(path);
    this.#scratch ??= Buffer.allocUnsafeSlow(STEP_BYTES);
    for (let position = 0; ; position += STEP_BYTES) {
      if ((await this.#files.read(path, this.#scratch, position)) < STEP_BYTES) return;
    }
  }
}
