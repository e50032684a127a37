/**
 * Follows the OM's log for the model. It is the only part that looks into the store, and it takes
 * from there only what the store is free to choose: the order of the writes, their times and ids,
 * and the moment at which a restore or a lifecycle rule gets to a key.
 */
import type { CommandResult, LoggedCommand } from '#src/db/executor.js';
import { numberKey } from '#src/db/keys.js';
import type { Reader, Table } from '#src/db/types.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import type { InternalCommands } from '#src/om/methods/internal.js';
import { findBucket } from '#src/om/state/buckets.js';
import { countersOf } from '#src/om/state/counters.js';
import { type ClockNote, safeTimeOf } from '#src/om/state/locks.js';
import { RESTORES } from '#src/om/state/snapshot-tables.js';
import { childKey, HISTORY, historyKey, KEYS, type KeyRow, UPLOADS } from '#src/om/state/tables.js';
import { uploadKey } from '#src/om/state/uploads.js';
import { versionIdOf } from '#src/om/state/versions.js';
import { durableRow } from '../invariants/index-rows.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { DAY_MS } from '../settings.js';
import type { Entry, Logged } from './calls.js';
import { Change } from './change.js';
import type { ReplyChecker } from './checker.js';
import { expireUpload, expireVersion } from './lifecycle.js';
import { continueRestore, pathsToRestore } from './restores.js';
import type { Bucket } from './state.js';

/** The commands by which a client changes what the model knows. */
export const WRITES: ReadonlySet<string> = new Set(
  `commitKey copyKey updateKey renameKey deleteKeys setLock createDirectory createBucket
  updateBucket deleteBucket createMultipartUpload commitPart completeMultipartUpload
  abortMultipartUpload createSnapshot renameSnapshot deleteSnapshot restoreSnapshot`.split(/\s+/),
);
/** A sweep has read its page within this many writes. */
const RECENT_STATES = 200;

type Arguments = Logged & { readonly bucket?: string; readonly accessKeyId?: string };
type Sweep = Parameters<InternalCommands['applyLifecycle']>[0];
/** Changes the model as the store has changed its rows, and returns what is wrong with that. */
type Follow = (change: Change, bucket: Bucket) => string | undefined;

/** It has every row at once, and leaves the member's drives alone. */
type Peek = Reader & { get<Row>(table: Table<Row>, key: string): Row | undefined };

/** The rows of one bucket, from the moment before an entry is applied. */
class Rows {
  readonly #reader: Peek;
  readonly #bucket: NonNullable<ReturnType<typeof findBucket>>;
  readonly #lastId: number;

  constructor(reader: Peek, name: string) {
    this.#reader = reader;
    this.#bucket = findBucket(reader, S3_VOLUME, name)!;
    this.#lastId = countersOf(reader).lastId;
  }

  get isRestoring(): boolean {
    return this.#reader.get(RESTORES, numberKey(this.#bucket.id)) !== undefined;
  }

  current(key: string): KeyRow | undefined {
    const isTree = this.#bucket.layout === 'directories';
    let row: KeyRow | undefined;
    for (const [depth, name] of (isTree ? key.replace(/\/$/, '').split('/') : [key]).entries()) {
      if (depth > 0 && row?.kind !== 'directory') return undefined;
      row = this.#reader.get(KEYS, childKey(row?.id ?? this.#bucket.id, name));
    }
    return isTree && key.endsWith('/') && row?.kind !== 'directory' ? undefined : row;
  }

  version(key: string, id: number): KeyRow | undefined {
    const row = this.current(key);
    return row?.id === id ? row : this.#reader.get(HISTORY, historyKey(this.#bucket.id, key, id));
  }

  /** The id of the version or the delete marker that the entry has given this key. */
  addedId(key: string): string | undefined {
    for (let id = countersOf(this.#reader).lastId; id > this.#lastId; id--) {
      const row = this.version(key, id);
      if (row !== undefined) return versionIdOf(row);
    }
    return undefined;
  }

  hasUpload(name: Sweep['uploads'][number]): boolean {
    return this.#reader.get(UPLOADS, uploadKey(this.#bucket, name)) !== undefined;
  }
}

function watchRestore(rows: Rows, modelled: Bucket): Follow {
  const before = pathsToRestore(modelled).map((key) => ({ key, id: rows.current(key)?.id }));
  return (change, bucket) => {
    if (bucket.restore?.isFinished !== false) return undefined;
    const touched = before
      .filter(({ key, id }) => rows.current(key)?.id !== id)
      .map(({ key }) => {
        const row = rows.current(key);
        return {
          key,
          kind: row && (row.kind ?? ('object' as const)),
          versionId: rows.addedId(key),
        };
      });
    return continueRestore(change, bucket, touched, !rows.isRestoring);
  };
}

function watchSweep(rows: Rows, sweep: Sweep, { states }: ReplyChecker): Follow {
  const versions = sweep.versions.flatMap(({ key, id }) => {
    const row = rows.version(key, id);
    return row
      ? [{ key, id, versionId: versionIdOf(row), wasCurrent: rows.current(key)?.id === id }]
      : [];
  });
  const uploads = sweep.uploads.filter((name) => rows.hasUpload(name));
  return (change, bucket) => {
    const recent = states.slice(-RECENT_STATES).flatMap((state) => state.get(bucket.name) ?? []);
    const problems = [
      ...versions
        .filter(({ key, id, wasCurrent }) =>
          wasCurrent ? rows.current(key)?.id !== id : rows.version(key, id) === undefined,
        )
        .map((one) => ({ ...one, markerId: rows.addedId(one.key) }))
        .map((one) => expireVersion(change, bucket, one, { recent, dayMs: DAY_MS })),
      ...uploads
        .filter((name) => !rows.hasUpload(name))
        .map(({ uploadId }) => expireUpload(change, bucket, uploadId, DAY_MS)),
    ];
    return problems.find((problem) => problem !== undefined);
  };
}

export function witness(run: Run): Observer {
  const checker = run.replies;
  /** Each member applies each entry, and a retry may be logged again. Only the first counts. */
  const seen = new Set<string>();
  const watch = (logged: LoggedCommand, reader: Peek): ((outcome: CommandResult) => void) => {
    const { method, requestId, timeMs } = logged;
    const args = logged.args as Arguments;
    const modelled = checker.state.get(args.bucket ?? '');
    const request = checker.open.get(args.accessKeyId ?? requestId);
    const trustedMs = safeTimeOf(reader, timeMs, logged.prepared as ClockNote);
    let follow: Follow | undefined;
    if (modelled && method === 'continueRestore') {
      follow = watchRestore(new Rows(reader, modelled.name), modelled);
    } else if (modelled && method === 'applyLifecycle') {
      follow = watchSweep(new Rows(reader, modelled.name), args as Sweep, checker);
    }
    return (outcome) => {
      if (seen.has(requestId)) return;
      seen.add(requestId);
      const result = ('result' in outcome ? outcome.result : {}) as Logged;
      const entry: Entry = { method, timeMs, trustedMs, args, result };
      if ('error' in outcome) {
        if (request) checker.noteRefused(request, entry);
      } else if (follow && modelled) {
        const change = new Change(checker.state, entry);
        const problem = follow(change, change.open(modelled));
        if (problem) checker.fail(problem);
        checker.adopt(change);
        run.reach(method === 'applyLifecycle' ? 'model: expiry' : 'model: step of a restore');
      } else if (request) {
        checker.apply(request, entry, result.results?.some((one) => 'error' in one) === true);
      } else if (modelled) checker.fail(`nobody has asked for ${method} ${JSON.stringify(args)}`);
    };
  };
  return {
    onCommand(machine, service, logged, database) {
      const { method, requestId } = logged;
      const isFollowed = WRITES.has(method) || /^(continueRestore|applyLifecycle)$/.test(method);
      if (service !== 'om' || !isFollowed || seen.has(requestId)) return undefined;
      if (machine.isClone || machine.runsCommand || !checker.isActive) return undefined;
      const get = <Row>(table: Table<Row>, key: string) =>
        (database.peek(table, key) ?? { row: durableRow(machine, ['om', table], key) }).row;
      return watch(logged, { get } as Peek);
    },
  };
}
