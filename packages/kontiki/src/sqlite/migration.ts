import { printable } from '../common/printable.js';
import { UnsupportedSqlError } from '../typed/errors.js';
import type { Connection, Row } from './driver.js';
import type { Rules } from './entry-rules.js';
import type { SqlText } from './sql-text.js';
import { referrerOf, requireForeignKeys, restoreSequences, sequencesOf } from './table-rebuild.js';

const OLD_MEMBERS = 'until all members run a release of Kontiki after 0.4.0';

/**
 * One run of `initial` or `migrate`. Foreign keys are on at first, so that their actions run. If a
 * step turns them off, or drops a table to which another refers, all is rolled back and runs again
 * without them, since SQLite cannot change that setting in a transaction.
 */
export class Migration {
  mustRestart = false;
  readonly #connection: Connection;
  readonly #rules: Rules;
  readonly #isTrial: boolean;
  readonly #hasForeignKeys: boolean;
  readonly #droppedTables = new Set<string>();
  /** The counters of AUTOINCREMENT before the first statement that drops or renames a table. */
  #sequences: Row[] | undefined;
  #hasRenamed = false;
  #setsSequences = false;

  constructor(
    connection: Connection,
    rules: Rules,
    { isTrial, hasForeignKeys }: { readonly isTrial: boolean; readonly hasForeignKeys: boolean },
  ) {
    this.#connection = connection;
    this.#rules = rules;
    this.#isTrial = isTrial;
    this.#hasForeignKeys = hasForeignKeys;
  }

  /** What to add to the refusal of a statement. */
  get advice(): string {
    const waits = this.#isTrial && !this.#rules.isRevised;
    return waits ? `. No migration may turn off foreign keys ${OLD_MEMBERS}` : '';
  }

  /** Call it before each statement. Returns the error that ends this run, if any. */
  obstacleOf({ control, droppedTable, renamesTable, namesSequence }: SqlText): Error | undefined {
    if (droppedTable !== undefined || renamesTable)
      this.#sequences ??= sequencesOf(this.#connection);
    this.#hasRenamed ||= renamesTable;
    this.#setsSequences ||= namesSequence;
    if (droppedTable !== undefined) this.#droppedTables.add(droppedTable);
    if (!this.#hasForeignKeys) return undefined;
    const referrer =
      droppedTable === undefined ? undefined : referrerOf(this.#connection, droppedTable);
    if (this.#rules.isRevised && (control === 'foreignKeysOff' || referrer !== undefined)) {
      this.mustRestart = true;
      return new UnsupportedSqlError('the migration starts again, without foreign keys');
    }
    if (!this.#isTrial || referrer?.isChanged !== true) return undefined;
    const text = `DROP TABLE ${droppedTable} would change the rows of ${referrer.name}`;
    return new UnsupportedSqlError(printable(`${text}, ${OLD_MEMBERS}`));
  }

  /** Call it after the last step. A rebuilt table must not reuse the ids of deleted rows. */
  keepSequences(): void {
    const isRebuild = this.#hasRenamed && this.#droppedTables.size > 0;
    if (isRebuild && this.#rules.isRevised && !this.#setsSequences)
      restoreSequences(this.#connection, this.#sequences ?? []);
  }

  /** Call it after the last step. Throws InvalidArgumentError. */
  requireForeignKeys(): void {
    if (!this.#hasForeignKeys) requireForeignKeys(this.#connection, this.#droppedTables);
  }
}
