import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { sizeDelimitedEncode, sizeDelimitedPeek } from '@bufbuild/protobuf/wire';
import { KontikiError } from '../../common/errors.js';
import type { Timers } from '../../common/runtime.js';
import { ChangeHistory } from './change-history.js';
import {
  type SnapshotHead,
  SnapshotHeadSchema,
  type SnapshotRecord,
  SnapshotRecordSchema,
} from './gen/store_pb.js';
import { ItemTree } from './item-tree.js';
import { LeaseClock } from './lease-clock.js';
import { LeaseTable } from './lease-table.js';
import { readMessage } from './read-message.js';
import { StoreState } from './store-state.js';

const FORMAT_VERSION = 1;
const CHUNK_BYTES = 64 << 10;
/** One step of a load ends after this many records or bytes: some milliseconds of work. */
const STEP_RECORDS = 1024;
const STEP_BYTES = 4 << 20;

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
  const items = state.items.copy();
  return inChunks(
    (function* records(): Iterable<RecordInit> {
      yield { case: 'head', value: head };
      for (const value of leases) yield { case: 'lease', value };
      for (const value of items.values()) yield { case: 'item', value };
      for (const value of changes) yield { case: 'change', value };
    })(),
  );
}

function* inChunks(records: Iterable<RecordInit>): Iterable<Uint8Array> {
  let waiting: Uint8Array[] = [];
  let bytes = 0;
  for (const record of records) {
    const encoded = sizeDelimitedEncode(
      SnapshotRecordSchema,
      create(SnapshotRecordSchema, record === undefined ? {} : { record }),
    );
    waiting.push(encoded);
    bytes += encoded.length;
    if (bytes < CHUNK_BYTES) continue;
    yield Buffer.concat(waiting);
    waiting = [];
    bytes = 0;
  }
  if (bytes > 0) yield Buffer.concat(waiting);
}

/** The records, and undefined at the end of each step. Throws StoreSnapshotError. */
function* recordsOf(content: Uint8Array): Iterable<SnapshotRecord['record'] | undefined> {
  let position = 0;
  let step = { start: 0, records: 0 };
  while (position < content.length) {
    if (step.records === STEP_RECORDS || position - step.start >= STEP_BYTES) {
      yield undefined;
      step = { start: position, records: 0 };
    }
    step.records++;
    const { eof, size, offset } = sizeDelimitedPeek(content.subarray(position));
    if (eof || size === null || offset === null || position + offset + size > content.length) {
      throw new StoreSnapshotError(`the snapshot is truncated at ${content.length}`);
    }
    const start = position + offset;
    position = start + size;
    // A copy, so that an item does not keep the whole snapshot in memory.
    const record = new Uint8Array(content.subarray(start, position));
    yield readMessage(SnapshotRecordSchema, record).record;
  }
}

/** The state that a snapshot holds. Throws StoreSnapshotError when it can't be read. */
export function stateOf(content: Uint8Array): StoreState {
  const steps = load(content);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Like `stateOf`, but lets the event loop run between steps, so that the server stays alive. */
export async function stateInSteps(
  content: Uint8Array,
  timers: Pick<Timers, 'defer'>,
): Promise<StoreState> {
  const steps = load(content);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    await new Promise<void>((resolve) => timers.defer(resolve));
  }
}

function* load(content: Uint8Array): Generator<void, StoreState> {
  const items = new ItemTree();
  const leases = new LeaseTable();
  let head: SnapshotHead | undefined;
  let history = new ChangeHistory();
  for (const record of recordsOf(content)) {
    if (record === undefined) {
      yield;
      continue;
    }
    if (head === undefined && record.case !== 'head') {
      throw new StoreSnapshotError('the snapshot has no header');
    }
    if (record.case === 'head') {
      head = record.value;
      if (head.version !== FORMAT_VERSION) {
        throw new StoreSnapshotError(
          `the store's snapshot has format version ${head.version}, but this release reads ` +
            `version ${FORMAT_VERSION}: run the release that wrote it, or a newer one`,
        );
      }
      history = new ChangeHistory(head.compactedRevision);
    } else if (record.case === 'lease') {
      leases.add(record.value.id, record.value.ttlMs, record.value.endMs);
    } else if (record.case === 'item') {
      items.set(record.value);
      leases.get(record.value.leaseId)?.keys.set(record.value.key, undefined);
    } else if (record.case === 'change') {
      history.add(record.value);
    } else {
      throw new StoreSnapshotError('the snapshot has a record of an unknown type');
    }
  }
  if (head === undefined) throw new StoreSnapshotError('the snapshot is empty');
  const clock = new LeaseClock(head.timeMs, head.term, head.leaderTimeMs);
  return new StoreState({ items, leases, history, clock, revision: head.revision });
}
