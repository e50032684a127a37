import { toError } from '../../common/errors.js';
import type { StoredIdentity } from '../../storage/meta/group-identity-file.js';

export interface IdentityStoreDependencies {
  /** Resolves when the identity is durable. */
  write(identity: StoredIdentity): Promise<void>;
  /** `isDurable` has become true. */
  onDurable(): void;
  fail(error: Error): void;
}

/** Writes the newest state of an identity, one write at a time. */
export class IdentityStore {
  readonly #deps: IdentityStoreDependencies;
  #waiting: StoredIdentity | undefined;
  #writing: Promise<void> | undefined;
  #isClosed = false;
  #isDurable = true;

  constructor(deps: IdentityStoreDependencies) {
    this.#deps = deps;
  }

  /** All that was saved is on the disk. */
  get isDurable(): boolean {
    return this.#isDurable;
  }

  save(identity: StoredIdentity): void {
    this.#isDurable = false;
    if (this.#isClosed) return;
    this.#waiting = identity;
    this.#writing ??= this.#writeAll();
  }

  /** Resolves when nothing is written any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing;
  }

  async #writeAll(): Promise<void> {
    try {
      for (let next = this.#waiting; next !== undefined; next = this.#waiting) {
        this.#waiting = undefined;
        await this.#deps.write(next);
      }
    } catch (error) {
      // A failed fsync is never repeated.
      this.#isClosed = true;
      this.#deps.fail(toError(error));
      return;
    }
    this.#writing = undefined;
    if (this.#isClosed) return;
    this.#isDurable = true;
    this.#deps.onDurable();
  }
}
