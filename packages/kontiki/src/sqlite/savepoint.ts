import type { Connection, Statement } from './driver.js';
import type { SqlText } from './sql-text.js';

/** What `Savepoint` uses of its session. */
export interface SavepointHost {
  readonly connection: Connection;
  /** Runs work of which any error is a failure of the member. */
  must(work: () => unknown): unknown;
  /** Called whenever the schema may have changed, also by a rollback. */
  onSchemaChange(): void;
}

/** Holds the changes of one command. It is opened by the first of them, so a read costs nothing. */
export class Savepoint {
  readonly #host: SavepointHost;
  readonly #sql: Record<'open' | 'rollBack' | 'release', Statement>;
  #changed: SqlText['effect'] = 'none';

  constructor(host: SavepointHost) {
    const { connection } = host;
    this.#host = host;
    this.#sql = {
      open: connection.prepare('SAVEPOINT command'),
      rollBack: connection.prepare('ROLLBACK TO command'),
      release: connection.prepare('RELEASE command'),
    };
  }

  get isOpen(): boolean {
    return this.#changed !== 'none';
  }

  beforeChange(effect: SqlText['effect']): void {
    if (!this.isOpen) this.#host.must(() => this.#sql.open.run());
    if (this.#changed !== 'schema') this.#changed = effect;
    if (effect === 'schema') this.#host.onSchemaChange();
  }

  /** Undoes the changes of `work` if it throws. The savepoint must be open. */
  nested<Result>(work: () => Result): Result {
    const host = this.#host;
    host.must(() => host.connection.exec('SAVEPOINT nested'));
    try {
      return work();
    } catch (error) {
      host.must(() => host.connection.exec('ROLLBACK TO nested'));
      if (this.#changed === 'schema') host.onSchemaChange();
      throw error;
    } finally {
      host.must(() => host.connection.exec('RELEASE nested'));
    }
  }

  end(isKept: boolean): void {
    if (this.#changed === 'schema') this.#host.onSchemaChange();
    this.#changed = 'none';
    this.#host.must(() => {
      if (!isKept) this.#sql.rollBack.run();
      this.#sql.release.run();
    });
  }
}
