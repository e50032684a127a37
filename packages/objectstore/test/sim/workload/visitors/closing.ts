/** What must hold for the model's buckets once the visitors have left and the faults have ended. */
import { SeededRandom } from 'kontiki/internal/simulator';
import { S3_VOLUME } from '#src/model/namespace.js';
import { overdueIn } from '../../model/lifecycle.js';
import { type Bucket, SNAPSHOTS } from '../../model/state.js';
import type { Run } from '../../run.js';
import { DAY_MS, isCrowded, LIFECYCLE_INTERVAL_MS } from '../../settings.js';
import { type Client, command } from '../client.js';
import { changeSetting } from './buckets.js';
import { readUsage } from './client-calls.js';
import { ADMINISTRATOR } from './crowd.js';
import { customerHeaders, Draws, LOCKED, TREE, VERSIONS } from './draws.js';
import { about } from './objects.js';
import { Visitor } from './visitor.js';

const WITHIN_MS = 70_000;
/** Long enough for the blocks that the last requests have freed to leave the disks. */
const FREED_WITHIN_MS = 2500;
const STEP_MS = 500;

/** Work that the store owes: an event, a restore, or an expiry that was due at `sinceMs`. */
function owedWork({ replies, scenario }: Run, sinceMs: number): string | undefined {
  const buckets = [...replies.state.values()];
  const restoring = buckets.find(({ restore }) => restore?.isFinished === false);
  // Other faults than those of a crowded run may leave the store frozen, or its clock in doubt.
  const swept = isCrowded(scenario) ? buckets : [];
  const missing = replies.webhook.missing ?? replies.listener?.queues.missing;
  return (
    (restoring && `the restore of ${restoring.name} has not finished`) ??
    swept.map((bucket) => overdueIn(bucket, sinceMs, DAY_MS)).find(Boolean) ??
    (missing && `the event ${missing} has not arrived`)
  );
}

async function until(run: Run, problemOf: () => Promise<string | undefined>): Promise<void> {
  const endMs = run.nowMs + WITHIN_MS;
  for (let problem = await problemOf(); problem !== undefined; problem = await problemOf()) {
    if (run.nowMs > endMs) run.fail('right replies', `long after the faults, ${problem}`);
    if (run.violation !== undefined) return;
    await run.sleep(STEP_MS);
  }
}

/** Reads every version, also in the snapshots, so that bytes which were freed too early show. */
async function readAll(reader: Visitor, client: Visitor, bucket: Bucket): Promise<void> {
  const { name, versions, snapshots } = bucket;
  const answered = (visitor: Visitor, request: () => Promise<unknown>): Promise<void> =>
    until(visitor.run, async () => {
      await request();
      return visitor.hasFailed && visitor.run.replies.isActive
        ? `${name} cannot be read`
        : undefined;
    });
  const whole = { bucket: name, query: { policy: '' } };
  await answered(reader, () =>
    reader.send({ ...whole, operation: 'DeleteBucketPolicy', method: 'DELETE' }),
  );
  const listing = { operation: 'ListObjectVersions', method: 'GET', query: { versions: '' } };
  await answered(reader, () => reader.send({ ...whole, ...listing }));
  await answered(client, () => readUsage(client, name));
  const saved = snapshots.flatMap((snapshot) =>
    snapshot.versions
      .filter((version) => !versions.includes(version))
      .map((version) => ({
        key: `${SNAPSHOTS}${snapshot.name}/${version.key}`,
        versionId: undefined,
        version,
      })),
  );
  const present = versions.map((version) => ({ ...version, version }));
  for (const target of [...present, ...saved].filter(({ version }) => version.bytes.length > 0)) {
    const sent = about('GetObject', { ...target, bucket: name });
    const headers = customerHeaders(target.version.customerKey);
    await answered(reader, () => reader.send({ ...sent, headers }));
  }
}

/** Only now are there many versions that are older than a day, on which new rules can act. */
async function expireOldVersions(visitor: Visitor): Promise<void> {
  const { run } = visitor;
  const draw = new Draws(visitor, { bucket: VERSIONS, key: 'a' });
  for (const bucket of [VERSIONS, LOCKED, TREE])
    await changeSetting(visitor, draw, 'lifecycle', bucket);
  const sinceMs = visitor.wallTimeMs;
  // A sweep that removes too much must have its turn, also if nothing is due.
  await run.sleep(LIFECYCLE_INTERVAL_MS);
  await until(run, async () => owedWork(run, sinceMs));
}

export async function checkVisitedBuckets(run: Run): Promise<void> {
  const { replies } = run;
  if (!replies.isActive) return;
  const random = new SeededRandom(run.scenario.seed);
  const reader = new Visitor(run, 'reader', random, ADMINISTRATOR);
  const client = new Visitor(run, 'counter', random, undefined);
  const sinceMs = reader.wallTimeMs;
  if (isCrowded(run.scenario)) await run.sleep(FREED_WITHIN_MS);
  await until(run, async () => (replies.isActive ? owedWork(run, sinceMs) : undefined));
  for (const bucket of replies.state.values()) await readAll(reader, client, bucket);
  for (let round = 0; isCrowded(run.scenario) && round < 2; round++)
    await expireOldVersions(reader);
  reader.leave();
  client.leave();
  replies.stop();
}

/** Rejects while a retention in compliance mode keeps a version. */
async function deleteAllOf({ store, cluster: { om } }: Client, bucket: string): Promise<void> {
  const ref = { volume: S3_VOLUME, bucket };
  for (const { name } of await store.snapshots.list(bucket))
    await store.snapshots.delete(bucket, name);
  const { items } = await om.call('listVersions', { ...ref, limit: 1000 });
  const { objectLock, layout } = await store.getBucket(bucket);
  for (const { key, versionId, isDeleteMarker } of objectLock ? items : []) {
    if (!isDeleteMarker) await om.call('setLock', { ...ref, key, versionId, hasLegalHold: false });
  }
  const page = { ...ref, key: '', limit: 1000, withBlocks: false };
  const doomed = layout === 'flat' ? items : (await om.call('listDirectory', page)).items;
  const keys = doomed.map(({ key, versionId }) => ({
    key,
    versionId,
    recursive: true,
    bypassesGovernance: true,
  }));
  if (keys.length > 0) await om.call('deleteKeys', { ...ref, keys });
  await store.deleteBucket(bucket);
}

/** Lets the end of the run find every block that the requests of the visitors have leaked. */
export async function deleteVisitedBuckets(run: Run): Promise<void> {
  await until(run, async () => {
    const { error } = await command(run, async (client) => {
      for (const { name } of await client.store.listBuckets()) {
        if (run.replies.state.has(name)) await deleteAllOf(client, name);
      }
    });
    return error && `a bucket cannot be deleted: ${error.message}`;
  });
}
