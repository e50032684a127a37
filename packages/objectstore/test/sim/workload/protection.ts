/**
 * Object lock and events (O-32, O-33). The versions are empty, so that they can stay for good
 * without holding space.
 */
import type { SimProcess } from 'kontiki/internal/simulator';
import { sleep } from '#src/common/time.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import type { PostJson } from '#src/om/index.js';
import type { Run } from '../run.js';
import { DAY_MS } from '../settings.js';
import type { Client } from './client.js';
import type { Operation, OperationContext } from './operations.js';

const REF = { volume: S3_VOLUME, bucket: 'locked' };
const LOST_POST_PERCENT = 20;

interface Version {
  readonly key: string;
  readonly versionId: string;
  readonly untilMs: number;
}

/** What the clients were told, and what the webhook has received. */
export class Protections {
  readonly versions: Version[] = [];
  /** The events that acknowledged changes owe, as `NAME VERSION`. */
  readonly owed = new Set<string>();
  readonly received = new Set<string>();
  /** By key: the greatest sequencer so far. */
  readonly latest = new Map<string, string>();
}

/** After a return to an earlier state, changes are undone and ids are given out again. */
const isExcused = ({ tolerance }: Run): boolean =>
  tolerance.isExceeded || tolerance.isRolledBack || tolerance.wasRestored;

export async function createLockedBucket({ store }: Client): Promise<void> {
  const events = ['s3:ObjectCreated:*', 's3:ObjectRemoved:*'];
  await store.admin.declare({
    webhooks: [{ name: 'sink', url: 'http://sink.invalid/', maxBacklog: 4 }],
    buckets: [{ name: REF.bucket, objectLock: {}, notifications: [{ webhook: 'sink', events }] }],
  });
}

/** The long retention ends within a run only if a wrong clock is believed. */
function putLocked({ run, random, client }: OperationContext): Promise<unknown> {
  const { om, runtime } = client.cluster;
  const untilMs = Math.floor(runtime.clock.wallTimeMs()) + (random.chance(50) ? 1 : 3000 * DAY_MS);
  const [key, data] = [`${random.below(2)}`, { size: 0, blocks: [] }];
  const lock = { retention: { mode: 'COMPLIANCE', untilMs } } as const;
  return run.history.call(client.process.host, [], async () => {
    const { versionId } = await om.call('commitKey', { ...REF, key, data, owner: 'admin', lock });
    run.protections.versions.push({ key, versionId, untilMs });
    run.protections.owed.add(`ObjectCreated:Put ${versionId}`);
    return undefined;
  });
}

function deleteLocked({ run, random, client }: OperationContext): Promise<unknown> {
  const version = random.pick(run.protections.versions);
  if (version === undefined) return Promise.resolve();
  const { key, versionId, untilMs } = version;
  return run.history.call(client.process.host, [], async () => {
    if (!(await client.store.delete(REF.bucket, key, { versionId, bypassGovernance: true })))
      return;
    run.protections.owed.add(`ObjectRemoved:Delete ${versionId}`);
    const leftMs = untilMs - client.cluster.runtime.clock.wallTimeMs();
    if (leftMs > 1000 * DAY_MS && !isExcused(run)) {
      run.fail('object lock', `the version ${versionId} is deleted before its retention has ended`);
    }
    return undefined;
  });
}

export const PROTECTION_OPERATIONS: readonly Operation[] = [
  { name: 'put a locked version', weight: 5, run: putLocked },
  { name: 'delete a locked version', weight: 4, run: deleteLocked },
];

/** The webhook. Until the faults end, it loses some requests and some answers. */
export function webhookOf(run: Run, process: SimProcess): PostJson {
  return async ({ body }, signal) => {
    const isLost = (): boolean => !run.isHealing && process.random.chance(LOST_POST_PERCENT);
    await sleep(process, 1 + process.random.below(40), signal);
    if (isLost()) throw new Error('the request is lost');
    const [{ eventName, s3 }] = JSON.parse(body).Records;
    const { key, versionId, sequencer } = s3.object;
    const { received, latest } = run.protections;
    const [name, before] = [`${eventName} ${versionId}`, latest.get(key) ?? ''];
    if (!received.has(name) && sequencer < before && !isExcused(run)) {
      run.fail('events', `${name} arrives for the first time after a later event of its key`);
    }
    run.reach(received.has(name) ? 'event repeated' : 'event delivered');
    received.add(name);
    if (sequencer > before) latest.set(key, sequencer);
    if (isLost()) throw new Error('the answer is lost');
  };
}

export function undeliveredEvent(run: Run): string | undefined {
  const { owed, received } = run.protections;
  const missing = isExcused(run) ? undefined : [...owed].find((name) => !received.has(name));
  return missing && `the webhook has not received ${missing}`;
}
