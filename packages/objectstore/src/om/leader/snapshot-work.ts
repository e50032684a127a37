/** The leader's work for snapshots of buckets: running restores, and schedules. */
import { numberOfKey } from '../../db/keys.js';
import type { Reader, Table } from '../../db/types.js';
import { parseMinioPolicy } from '../../model/access/minio-policy.js';
import { mayBeginWith } from '../../model/access/patterns.js';
import { parsePolicy, type Statement } from '../../model/access/policy.js';
import { type PolicyTags, policyTagsOf } from '../../model/access/rights.js';
import { isStoreError, type StoreError } from '../../model/errors.js';
import { type BucketName, S3_VOLUME } from '../../model/namespace.js';
import type { FileSettler } from '../file-settler.js';
import { isScheduleDue } from '../snapshots/schedule.js';
import { findBucket, revisionOf } from '../state/buckets.js';
import { countersOf } from '../state/counters.js';
import { allKeys, storedPolicies } from '../state/identities.js';
import { RESTORES, SCHEDULES, snapshotCountsOf } from '../state/snapshot-tables.js';
import type { Maintenance } from './maintenance.js';

/** The restores of all buckets take turns. */
export async function continueRestores(work: Maintenance): Promise<void> {
  // Each restored key changes about ten rows.
  let budget = Math.ceil(work.settings.maintenanceStepRows / 4);
  const tagsOf = policyTagReader(work);
  while (!work.signal.aborted && work.read(snapshotCountsOf).restores > 0) {
    try {
      await forEachBucket(work, RESTORES, async (ref) =>
        work.om.call('continueRestore', { ...ref, budget, policyTags: await tagsOf(ref) }),
      );
    } catch (error) {
      // The events of a whole step may be more than a webhook's backlog can ever hold.
      if (!isStoreError(error, 'LimitExceeded') || budget === 1) throw error;
      budget = Math.ceil(budget / 8);
    }
  }
}

async function statementsWithTags(reader: Reader): Promise<Statement[]> {
  const withTags = (texts: readonly string[]): string[] =>
    [...new Set(texts)].filter((text) => /ExistingObjectTag|\\u/i.test(text));
  const keys = await allKeys(reader);
  const named = (await storedPolicies(reader)).map(({ text }) => text);
  const ofMinio = withTags([...named, ...keys.map(({ limitPolicy = '' }) => limitPolicy)]);
  return [
    ...withTags(keys.map(({ policy = '' }) => policy)).flatMap((text) => parsePolicy(text)),
    ...ofMinio.flatMap((text) => parseMinioPolicy(text).statements),
  ];
}

/** Finds the tags that the policies of a bucket and of the access keys look at in that bucket. */
function policyTagReader(work: Maintenance): (ref: BucketName) => Promise<PolicyTags> {
  let keys: { readonly stamp: string; readonly statements: readonly Statement[] } | undefined;
  return async ({ volume, bucket: name }) => {
    const stamp = work.read(
      (reader) => `${countersOf(reader).accessKeysEver} ${revisionOf(reader)}`,
    );
    if (keys?.stamp !== stamp) keys = { stamp, statements: await work.read(statementsWithTags) };
    // Access keys know a bucket of another volume by the name of a link.
    const ofKeys = keys.statements.filter(
      ({ resources, isNotResource }) =>
        isNotResource ||
        volume !== S3_VOLUME ||
        resources.some((pattern) => mayBeginWith(pattern, `${name}/`)),
    );
    const policy = work.read((reader) => findBucket(reader, volume, name))?.policy;
    return policyTagsOf([...ofKeys, ...(policy === undefined ? [] : parsePolicy(policy, name))]);
  };
}

export async function runSnapshotSchedules(
  work: Maintenance,
  files?: Pick<FileSettler, 'settleBucket'>,
): Promise<void> {
  if (work.read(snapshotCountsOf).schedules === 0) return;
  await forEachBucket(work, SCHEDULES, async (ref, { lastMs }) => {
    const bucket = work.read((reader) => findBucket(reader, ref.volume, ref.bucket));
    const schedule = bucket?.snapshotSchedule;
    if (schedule === undefined || !isScheduleDue(schedule, lastMs, work.now())) return;
    await files?.settleBucket(ref);
    await work.om.call('runSnapshotSchedule', ref);
  });
}

/** A bucket whose command is refused does not hold up the others. The refusal is thrown last. */
async function forEachBucket<Row extends BucketName>(
  work: Maintenance,
  table: Table<Row>,
  act: (ref: BucketName & { bucketId: number }, row: Row) => Promise<unknown>,
): Promise<void> {
  const limit = work.settings.maintenanceStepRows;
  let refusal: StoreError | undefined;
  for (let from = ''; !work.signal.aborted; ) {
    const page = await work.read((reader) => reader.scan(table, { from }).take(limit));
    for (const [key, row] of page) {
      try {
        await act({ volume: row.volume, bucket: row.bucket, bucketId: numberOfKey(key) }, row);
      } catch (error) {
        if (!isStoreError(error, 'LimitExceeded', 'KeyExists', 'Corrupt', 'Internal')) throw error;
        refusal ??= error;
      }
    }
    if (page.length < limit) break;
    from = `${page.at(-1)?.[0]}\0`;
  }
  if (refusal !== undefined) throw refusal;
}
