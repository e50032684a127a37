/**
 * Each of these breaks one guarantee in a way that clients would hardly ever notice. The invariant
 * on its cause must find it, and no other: a title begins with the name of that invariant.
 */
import type { Violation } from '../sim/run.js';
import type { Row } from './fixes.js';

/** Whether a violation finds the mutant with this title. Any finds those of other files. */
export function countsFor(title: string, { invariant }: Violation): boolean {
  return !title.startsWith('rule guarantee, ') || title.startsWith(`rule guarantee, ${invariant}:`);
}

export const GUARANTEE_ROWS: readonly Row[] = [
  [
    'guarantee, durable promises: a pack is fsynced only for the write that begins it',
    'datanode/storage/packs.ts',
    'settings.syncWrites && placed.some(({ index }) => index > 0)',
    'settings.syncWrites && start === 0 && placed.some(({ index }) => index > 0)',
  ],
  [
    'guarantee, committed replies: a member confirms entries before their fsync',
    'db/raft-member.ts',
    'founders.length === 1 ? { ...DEFAULTS, ...ALONE } : DEFAULTS',
    `(founders.length === 1
      ? { ...DEFAULTS, ...ALONE }
      : { ...DEFAULTS, 'raft.server.log.unsafe-flush.enabled': 'true' })`,
  ],
  [
    'guarantee, fresh lookups: a lookup joins a barrier that began before it',
    'db/raft-member.ts',
    'this.#submit(READ, NOTHING).then(() => undefined)',
    `(this.#nextBarrier = this.#submit(READ, NOTHING).finally(() => {
      this.#nextBarrier = undefined;
    }))`,
  ],
  [
    'guarantee, counted replicas: a replica that was deleted stays counted',
    'datanode/replica-reporter.ts',
    "container?.report === undefined && container?.row.state !== 'copying'",
    "(!container?.report && !['copying', 'deleted', undefined].includes(container?.row.state))",
  ],
  [
    'guarantee, verified reads: a datanode verifies only the first kilobyte of a file',
    'datanode/storage/open-block.ts',
    'count === data.length && (await checksums.matches(chunk, data))',
    '(count === data.length && (position > 1000 || (await checksums.matches(chunk, data))))',
  ],
  [
    'guarantee, right bytes: a gateway trusts the file at a place',
    'client/data/placed-reads.ts',
    'count === length && matchesChunk(chunk, data)',
    'count === length',
  ],
  [
    'guarantee, right bytes: a client trusts short replies',
    'rpc/datanode/reads.ts',
    'isVerified || matchesChunk(chunk, data)',
    '(isVerified || data.length < 256 || matchesChunk(chunk, data))',
  ],
  [
    'guarantee, safe removals: a status removes the former folder of the SCM',
    'node/node-service.ts',
    'this.#formerPaths().catch(() => [])',
    `this.#formerPaths().then(async (paths) => {
      const path = paths.find((one) => one.includes('/scm.'));
      if (path) await platform.fileSystem.removeTree(path);
      return paths;
    })`,
  ],
  [
    'guarantee, safe removals: an append overwrites the last byte of a pack',
    'datanode/storage/packs.ts',
    'file.writev(buffers, start)',
    'file.writev(start > 0 ? [new Uint8Array(1), ...buffers] : buffers, Math.max(0, start - 1))',
  ],
  [
    'guarantee, restored rows: a restore drops the results of recent requests',
    'node/recovery/staging.ts',
    'seed(this.#deps.platform, target, pages, { log, missing })',
    `seed(this.#deps.platform, target, async () =>
      (await pages()).filter(([key]) => !key.startsWith('_outcome/')), { log, missing })`,
  ],
  [
    'guarantee, reported losses: a corrupt block in a pack is refused, and not reported',
    'datanode/storage/block-reader.ts',
    'container.markCorrupt(why)',
    '(current.record === undefined && container.markCorrupt(why))',
  ],
  [
    'guarantee, retentions: a replaced version loses a millisecond of its retention',
    'om/state/versions.ts',
    'putInHistory(tx, slot, current)',
    `putInHistory(tx, slot, JSON.parse(JSON.stringify(current), (name, value) =>
      name === 'untilMs' ? value - 1 : value))`,
  ],
  [
    'guarantee, imports: a late discard reaches the bucket that has appeared',
    'om/state/imports.ts',
    'row?.bucket.id === bucketId ? row : undefined',
    `row?.bucket.id === bucketId ? row : bucket.startsWith('imported')
      ? { bucket: requireBucket(reader, { volume: S3_VOLUME, bucket }) } : undefined`,
  ],
  [
    'guarantee, imports: the discard of a key takes longer names along',
    'om/methods/imports.ts',
    '(args.key ?? key) !== key',
    'false',
  ],
  [
    'guarantee, event queues: a delivered event confirms the earlier ones of other keys',
    'om/leader/event-delivery.ts',
    'this.#delivered.push(sequence)',
    'this.#delivered.push(...[...Array(sequence + 1).keys()].slice(-64))',
  ],
  [
    'guarantee, saved rows: a key that returns after a deletion appears in a snapshot',
    'om/state/saved-rows.ts',
    'last < epoch',
    '(last < epoch && (last === 0 || (await oldRow()) !== undefined))',
  ],
  [
    'guarantee, revisions: only the last change of a bucket outdates a lookup',
    'om/state/buckets.ts',
    'revision === undefined || revision === revisionOf(reader)',
    '(revision === undefined || revision + 1 !== revisionOf(reader))',
  ],
];
