import type { ControlRequest } from '../rpc/control/control-protocol.js';
import type { Cursor, Range, Reader, Table } from './types.js';

type OnRead = NonNullable<ControlRequest['onRead']>;

/** Tells of all that a query reads, also of the rows that it finds absent. */
export class WatchedReader implements Reader {
  readonly #reader: Reader;
  readonly #onRead: OnRead;

  constructor(reader: Reader, onRead: OnRead) {
    this.#reader = reader;
    this.#onRead = onRead;
  }

  get<Row>(table: Table<Row>, key: string): Row | undefined {
    this.#onRead(table.prefix + key);
    return this.#reader.get(table, key);
  }

  scan<Row>(table: Table<Row>, range?: Range): Cursor<Row> {
    this.#onRead(undefined);
    return this.#reader.scan(table, range);
  }
}
