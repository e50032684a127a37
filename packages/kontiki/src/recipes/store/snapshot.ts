import { create, fromBinary, type MessageInitShape } from '@bufbuild/protobuf';
import { sizeDelimitedEncode } from '@bufbuild/protobuf/wire';
import { KontikiError } from '../../common/errors.js';
import type { Timers } from '../../common/runtime.js';
import { ChangeHistory } from './change-history.js';
import {
  type Item,
  type SnapshotHead,
  SnapshotHeadSchema,
  type SnapshotRecord,
  SnapshotRecordSchema,
} from './gen/store_pb.js';
import { afterLength, decodeItemRecord, encodeItemRecord, readLength } from './item-records.js';
import { LeaseClock } from './lease-clock.js';
import { emptyStore, StoreState } from './store-state.js';

const FORMAT_VERSION = 1;
const CHUNK_BYTES = 64 << 10;
/** One step of a load ends after this many records, or with its block. */
const STEP_RECORDS = 1024;
const BLOCK_BYTES = 1 << 20;

/**
 * A snapshot of the recipes' store is truncated, or was written by a newer version.
 *
 * What to do: run the version that wrote it, or let the leader send a snapshot to an empty server.
 */
export class StoreSnapshotError extends KontikiError {
  readonly code = 'KONTIKI_STORE_SNAPSHOT';
}

type RecordInit = MessageInitShape<typeof SnapshotRecordSchema>['record'];

/** Captures the current state and encodes it lazily, in chunks. */
export function snapshotOf(state: StoreState): Iterable<Uint8Array> {
  const { clock } = state;
  const head = create(SnapshotHeadSchema, {
    version: FORMAT_VERSION,
    revision: state.revision,
    compactedRevision: state.history.compactedRevision,
    timeMs: clock.nowMs,
    term: clock.term,
    leaderTimeMs: clock.leaderTimeMs,
  });
  const leases = [...state.leases.values()].map(({ id, ttlMs, endMs }) => ({ id, ttlMs, endMs }));
  const changes = state.history.all();
  const items = state.items.values();
  return inChunks(
    (function* records(): Iterable<Uint8Array> {
      yield encode({ case: 'head', value: head });
      for (const value of leases) yield encode({ case: 'lease', value });
      for (const item of items) yield encodeItemRecord(item);
      for (const value of changes) yield encode({ case: 'change', value });
    })(),
  );
}

/**
 * The same for a digest. It leaves out the history, which is only a cache for watches, and does not
 * depend on the order in which leases are held.
 */
export function contentOf(state: StoreState): Iterable<Uint8Array> {
  const { revision } = state;
  const leases = [...state.leases.values()].map(({ id, ttlMs, endMs }) => ({ id, ttlMs, endMs }));
  const items = state.items.values();
  return inChunks(
    (function* records(): Iterable<Uint8Array> {
      yield encode({ case: 'head', value: { revision } });
      for (const value of leases.sort((a, b) => a.id - b.id))
        yield encode({ case: 'lease', value });
      for (const item of items) yield encodeItemRecord(item);
    })(),
  );
}

function encode(record: NonNullable<RecordInit>): Uint8Array {
  return sizeDelimitedEncode(SnapshotRecordSchema, create(SnapshotRecordSchema, { record }));
}

function* inChunks(records: Iterable<Uint8Array>): Iterable<Uint8Array> {
  let waiting: Uint8Array[] = [];
  let bytes = 0;
  for (const record of records) {
    waiting.push(record);
    bytes += record.length;
    if (bytes < CHUNK_BYTES) continue;
    yield Buffer.concat(waiting);
    waiting = [];
    bytes = 0;
  }
  if (bytes > 0) yield Buffer.concat(waiting);
}

/** The state that a snapshot holds. Throws StoreSnapshotError when it can't be read. */
export function stateOf(content: Uint8Array): StoreState {
  const loader = new Loader();
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  let position = 0;
  for (let size = 1; size > 0; position += size) size = loader.take(bytes, position);
  return loader.finish(position, content.length);
}

/**
 * Like `stateOf`, but reads the file block by block, and lets the event loop run between steps, so
 * that the server stays alive.
 */
export async function stateInSteps(
  read: (into: Uint8Array, position: number) => Promise<number>,
  timers: Pick<Timers, 'defer'>,
): Promise<StoreState> {
  const loader = new Loader();
  let block = Buffer.allocUnsafe(BLOCK_BYTES);
  /** The bytes of the file that were read, and those of them that wait at the block's start. */
  let [total, waiting] = [0, 0];
  for (let records = 0; ; ) {
    if (waiting === block.length) block = Buffer.concat([block], 2 * block.length);
    const count = await read(block.subarray(waiting), total);
    if (count === 0) return loader.finish(total - waiting, total);
    total += count;
    const bytes = block.subarray(0, waiting + count);
    let position = 0;
    for (let size = loader.take(bytes, 0); size > 0; size = loader.take(bytes, position)) {
      position += size;
      if (++records % STEP_RECORDS === 0) await new Promise<void>((done) => timers.defer(done));
    }
    waiting = bytes.copy(block, 0, position);
  }
}

/** Builds a state from the records of a snapshot. It keeps no reference to their bytes. */
class Loader {
  readonly #parts = emptyStore();
  #head: SnapshotHead | undefined;
  #history = new ChangeHistory();

  /** Takes the record at `position` and returns its size; 0 if it is not complete. */
  take(bytes: Buffer, position: number): number {
    const length = readLength(bytes, position);
    const start = afterLength(bytes, position);
    if (length < 0 || start + length > bytes.length) return 0;
    const record = bytes.subarray(start, start + length);
    const item = this.#head === undefined ? undefined : decodeItemRecord(record);
    if (item !== undefined) this.#addItem(item);
    else this.#add(fromBinary(SnapshotRecordSchema, new Uint8Array(record)).record);
    return start + length - position;
  }

  finish(takenBytes: number, totalBytes: number): StoreState {
    if (takenBytes < totalBytes) {
      throw new StoreSnapshotError(`the snapshot is truncated at ${totalBytes}`);
    }
    const head = this.#head;
    if (head === undefined) throw new StoreSnapshotError('the snapshot is empty');
    const clock = new LeaseClock(head.timeMs, head.term, head.leaderTimeMs);
    const { revision } = head;
    return new StoreState({ ...this.#parts, history: this.#history, clock, revision });
  }

  #add(record: SnapshotRecord['record']): void {
    if (this.#head === undefined && record.case !== 'head') {
      throw new StoreSnapshotError('the snapshot has no header');
    }
    if (record.case === 'head') {
      const { version, compactedRevision } = record.value;
      if (version !== FORMAT_VERSION) {
        throw new StoreSnapshotError(
          `the store's snapshot has format version ${version}, but this release reads ` +
            `version ${FORMAT_VERSION}: run the release that wrote it, or a newer one`,
        );
      }
      this.#head = record.value;
      this.#history = new ChangeHistory(compactedRevision);
    } else if (record.case === 'lease') {
      this.#parts.leases.add(record.value.id, record.value.ttlMs, record.value.endMs);
    } else if (record.case === 'item') {
      this.#addItem(record.value);
    } else if (record.case === 'change') {
      this.#history.add(record.value);
    } else {
      throw new StoreSnapshotError('the snapshot has a record of an unknown type');
    }
  }

  #addItem(item: Item): void {
    const { items, leases, queues } = this.#parts;
    items.set(item);
    leases.get(item.leaseId)?.keys.set(item.key, undefined);
    queues.update(item.key);
  }
}
