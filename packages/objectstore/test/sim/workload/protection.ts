/**
 * Object lock and events (O-32, O-33). The versions are empty, so that they can stay for good
 * without holding space.
 */
import type { SimProcess } from 'kontiki/internal/simulator';
import { sleep } from '#src/common/time.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import type { PostJson } from '#src/om/index.js';
import type { Run } from '../run.js';
import type { Span } from '../setbacks.js';
import { DAY_MS } from '../settings.js';
import type { Client } from './client.js';
import type { Operation, OperationContext } from './operations.js';

const REF = { volume: S3_VOLUME, bucket: 'locked' };
const LOST_POST_PERCENT = 20;

interface Version {
  readonly key: string;
  readonly versionId: string;
  readonly untilMs: number;
  /** If its write is undone, its id may be given out again. */
  readonly made: Span;
}

/** What the clients were told, and what the webhook has received. */
export class Protections {
  readonly versions: Version[] = [];
  /** The events that acknowledged changes owe, as `NAME VERSION`. */
  readonly owed = new Map<string, Span>();
  readonly received = new Set<string>();
  /** By key: the greatest sequencer so far, and when it arrived. */
  readonly latest = new Map<string, { readonly sequencer: string; readonly atMs: number }>();
}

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
  const startedMs = run.nowMs;
  return run.history.call(client.process.host, [], async () => {
    const { versionId } = await om.call('commitKey', { ...REF, key, data, owner: 'admin', lock });
    const made = { startedMs, endedMs: run.nowMs };
    run.protections.versions.push({ key, versionId, untilMs, made });
    run.protections.owed.set(`ObjectCreated:Put ${versionId}`, made);
    return undefined;
  });
}

function deleteLocked({ run, random, client }: OperationContext): Promise<unknown> {
  const version = random.pick(run.protections.versions);
  if (version === undefined) return Promise.resolve();
  const { key, versionId, untilMs, made } = version;
  const startedMs = run.nowMs;
  return run.history.call(client.process.host, [], async () => {
    if (!(await client.store.delete(REF.bucket, key, { versionId, bypassGovernance: true })))
      return;
    run.protections.owed.set(`ObjectRemoved:Delete ${versionId}`, {
      startedMs,
      endedMs: run.nowMs,
    });
    const leftMs = untilMs - client.cluster.runtime.clock.wallTimeMs();
    if (leftMs > 1000 * DAY_MS && !run.tolerance.mayBeUndone(made)) {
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
    const name = `${eventName} ${versionId}`;
    const { sequencer: before = '', atMs = 0 } = latest.get(key) ?? {};
    const isExcused = run.tolerance.mayBeUndone({ startedMs: atMs, endedMs: atMs });
    if (!received.has(name) && sequencer < before && !isExcused) {
      run.fail('events', `${name} arrives for the first time after a later event of its key`);
    }
    run.reach(received.has(name) ? 'event repeated' : 'event delivered');
    received.add(name);
    if (sequencer > before) latest.set(key, { sequencer, atMs: run.nowMs });
    if (isLost()) throw new Error('the answer is lost');
  };
}

export function undeliveredEvent(run: Run): string | undefined {
  const { owed, received } = run.protections;
  const [missing] =
    [...owed].find(([name, change]) => !received.has(name) && !run.tolerance.mayBeUndone(change)) ??
    [];
  return missing && `the webhook has not received ${missing}`;
}
