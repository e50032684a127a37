import type { ControlRequest } from '../rpc/control/control-protocol.js';
import { MergingCursor } from './cursor.js';
import type { FlushedRows } from './flushed-rows.js';
import { endOfPrefix } from './keys.js';
import { type Change, Overlay, PendingChanges } from './pending.js';
import type { StoredState } from './stored-state.js';
import type {
  Cursor,
  Range,
  Reader,
  ResidentTable,
  Savepoints,
  Table,
  Transaction,
} from './types.js';

/** A database between two transactions. */
export interface Moment {
  readonly pending: Overlay;
  readonly stored: StoredState;
}

/** What a view uses of its database. */
export interface ViewSource {
  readonly flushed: FlushedRows;
  /** Valid until the next write or flush. Throws if the database has failed. */
  latest(): Moment;
  /** Valid until its stored state is released. */
  pin(): Moment;
}

abstract class View implements Reader {
  protected readonly source: ViewSource;

  constructor(source: ViewSource) {
    this.source = source;
  }

  get<Row>({ prefix }: ResidentTable<Row>, key: string): Row | undefined {
    const found = this.peek(prefix + key);
    if (found === undefined) throw new Error(`the database was opened without the table ${prefix}`);
    return found.row as Row | undefined;
  }

  async load<Row>({ prefix }: Table<Row>, key: string): Promise<Row | undefined> {
    const whole = prefix + key;
    const found = this.peek(whole);
    return (found ? found.row : await this.source.flushed.load(this.moment.stored, whole)) as Row;
  }

  /** The row with this whole key, if it is known without a read. */
  peek(key: string): Change | undefined {
    const { pending, stored } = this.moment;
    return pending.get(key) ?? this.source.flushed.peek(stored, key);
  }

  scan<Row>({ prefix }: Table<Row>, range: Range = {}): Cursor<Row> {
    const start = prefix + (range.prefix ?? '');
    const from = maximum(start, prefix + (range.from ?? ''));
    const limit = range.to === undefined ? undefined : prefix + range.to;
    const end = limit !== undefined && limit < endOfPrefix(start) ? limit : endOfPrefix(start);
    const { stored, pending } = this.pinForScan(from, end);
    return new MergingCursor(stored, pending, prefix, { from, end, isBulk: range.isBulk === true });
  }

  protected abstract get moment(): Moment;

  protected abstract pinForScan(from: string, end: string): Moment;
}

export class ReadView extends View {
  protected readonly moment: Moment;
  readonly #onRead: ControlRequest['onRead'];

  /** `onRead` is told of all that is read, also of the rows that are absent. */
  constructor(source: ViewSource, onRead: ControlRequest['onRead']) {
    super(source);
    this.moment = source.pin();
    this.#onRead = onRead;
  }

  override peek(key: string): Change | undefined {
    // A stamp that is taken after a change says nothing of the row before it (spec: O-115).
    this.#onRead?.(this.#isLatest(key) ? key : undefined);
    return super.peek(key);
  }

  close(): void {
    this.moment.stored.release();
  }

  protected pinForScan(): Moment {
    this.#onRead?.(undefined);
    return this.moment;
  }

  #isLatest(key: string): boolean {
    const { pending, stored } = this.source.latest();
    if (pending.sequence === this.moment.pending.sequence) return true;
    return stored === this.moment.stored && pending.get(key) === this.moment.pending.get(key);
  }
}

export class WriteView extends View implements Transaction, Savepoints {
  readonly changes = new Map<string, Change>();
  readonly #scanned: StoredState[] = [];
  /** The changes since the savepoint, each with the change that it has replaced. */
  #undo: [key: string, replaced: Change | undefined][] | undefined;
  #isClosed = false;

  override peek(key: string): Change | undefined {
    return this.changes.get(key) ?? super.peek(key);
  }

  put<Row>(table: Table<Row>, key: string, row: Row): void {
    this.#assertOpen();
    const whole = table.prefix + key;
    this.#undo?.push([whole, this.changes.get(whole)]);
    this.changes.set(whole, { row });
  }

  delete<Row>(table: Table<Row>, key: string): void {
    this.put<Row | undefined>(table, key, undefined);
  }

  savepoint(): void {
    this.#undo = [];
  }

  rollBack(): void {
    for (const [key, replaced] of this.#undo?.splice(0).reverse() ?? []) {
      if (replaced === undefined) this.changes.delete(key);
      else this.changes.set(key, replaced);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const stored of this.#scanned) stored.release();
  }

  protected get moment(): Moment {
    return this.source.latest();
  }

  protected pinForScan(from: string, end: string): Moment {
    this.#assertOpen();
    const { pending, stored } = this.source.pin();
    this.#scanned.push(stored);
    const own = new PendingChanges();
    for (const [key, { row }] of this.changes)
      if (key >= from && key < end) own.set(key, row, 0, 0);
    return { stored, pending: new Overlay([own, ...pending.layers], pending.sequence) };
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new Error('a transaction is used after its end');
  }
}

const maximum = (a: string, b: string): string => (a > b ? a : b);

/** Closes the view when `body` has finished, which may be asynchronous. */
export function run<Own extends ReadView | WriteView, Result>(
  view: Own,
  body: (view: Own) => Result,
  succeeded?: (view: Own) => void,
): Result {
  const finish = (value: Result): Result => {
    view.close();
    succeeded?.(view);
    return value;
  };
  const fail = (error: unknown): never => {
    view.close();
    throw error;
  };
  let result: Result;
  try {
    result = body(view);
  } catch (error) {
    return fail(error);
  }
  return result instanceof Promise ? (result.then(finish, fail) as Result) : finish(result);
}
