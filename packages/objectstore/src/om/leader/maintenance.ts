/** The leader's background work. Each function does all that is due, in bounded log entries. */

import type { Logger, Runtime } from 'kontiki';
import { loopSize } from '../../common/loop-size.js';
import { sleep } from '../../common/time.js';
import { numberKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import type { Audit, AuditEvent } from '../../model/audit.js';
import { isStoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import type { ClockDoubt } from '../../rpc/api/om-api.js';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import type { ServiceClient } from '../../rpc/control/service.js';
import type { InternalCommands } from '../methods/internal.js';
import type { OmCounters } from '../metrics.js';
import type { OmSettings } from '../settings.js';
import { RECEIPT_MS } from '../state/allocations.js';
import { NEVER_COMMITTED } from '../state/content.js';
import { countersOf } from '../state/counters.js';
import { DEADLINES, FREED, FROZEN } from '../state/tables.js';

export interface Maintenance {
  /** Reads this member's database, which has only committed changes. */
  read<Result>(body: (reader: Reader) => Result): Result;
  readonly om: ServiceClient<InternalCommands>;
  readonly scm: ScmClient;
  readonly settings: OmSettings;
  readonly counters: OmCounters;
  readonly audit?: Audit | undefined;
  readonly signal: AbortSignal;
  /** The cluster's time, in whole milliseconds. */
  now(): number;
  /** Why that time is not to be trusted now, if so. */
  doubt(): ClockDoubt | undefined;
  /** The blocks that were freed at this time or later are still needed for a copy. */
  heldSinceMs?(): number | undefined;
}

/** With one more row of `FREED`, still within what the SCM accepts. */
const MAX_BLOCKS_PER_PURGE = loopSize(5000, 5);

/** Runs `round` again and again, until the signal aborts. */
export async function repeat(
  work: Maintenance,
  { runtime, logger }: { readonly runtime: Runtime; readonly logger: Logger },
  intervalMs: number,
  round: (work: Maintenance) => Promise<void>,
): Promise<void> {
  let isFailing = false;
  while (!work.signal.aborted) {
    try {
      await round(work);
      isFailing = false;
    } catch (error) {
      if (work.signal.aborted) return;
      if (!isStoreError(error)) throw error;
      work.counters.maintenanceFailures.increment();
      const message = `the OM's task ${round.name} failed, and will be retried: ${error.message}`;
      logger.log(isFailing ? 'debug' : 'warn', message);
      isFailing = true;
    }
    // It rejects only when the signal aborts.
    await sleep(runtime, intervalMs, work.signal).catch(() => undefined);
  }
}

/**
 * Whether open keys, leases and deleted blocks may be freed by time. They wait only for uploads and
 * downloads in progress, so a doubted clock holds them until those have had their time anyway.
 */
function mayReclaim({ doubt, settings }: Maintenance): boolean {
  const ageMs = doubt()?.ageMs ?? Number.POSITIVE_INFINITY;
  return ageMs >= Math.max(settings.deletionGraceMs, settings.openKeyMs);
}

/** Records what the store has deleted by itself, if anything. */
export function auditExpiry(
  { audit }: Maintenance,
  { volume, bucket }: { readonly volume: string; readonly bucket: string },
  event: Pick<AuditEvent, 'name' | 'objects' | 'tags'>,
): void {
  if (!event.objects?.length) return;
  const name = volume === S3_VOLUME ? bucket : `/${volume}/${bucket}`;
  audit?.({ ...event, via: 'lifecycle', bucket: name, statusCode: 200, durationMs: 0 });
}

export function isFrozen(work: Maintenance): boolean {
  return work.read((reader) => reader.get(FROZEN, '')) === true;
}

export async function expireAllocations(work: Maintenance): Promise<void> {
  const { om, settings, counters, signal } = work;
  const overdue = { to: numberKey(work.now()) };
  const findOverdue = (reader: Reader) =>
    countersOf(reader).deadlines === 0 ? undefined : reader.scan(DEADLINES, overdue).next();
  // If the clock goes back, the command finds nothing overdue.
  while (!signal.aborted && numberKey(work.now()) >= overdue.to && (await work.read(findOverdue))) {
    if (!mayReclaim(work)) return;
    const { openKeys } = await om.call('expireAllocations', {
      budget: settings.maintenanceStepRows,
    });
    counters.expiredOpenKeys.increment(openKeys);
  }
  if (!signal.aborted && work.doubt() === undefined) await expireMisdated(work);
}

/** Allocations that a clock far ahead has stamped would hold their blocks until its date. */
async function expireMisdated(work: Maintenance): Promise<void> {
  const { openKeyMs, longLivedOpenKeyMs, leaseMs, clockJumpMs } = work.settings;
  const longestMs = Math.max(openKeyMs, longLivedOpenKeyMs, leaseMs, RECEIPT_MS);
  const beyondMs = Math.ceil(work.now() + longestMs + clockJumpMs);
  const findMisdated = (reader: Reader) =>
    countersOf(reader).deadlines === 0
      ? undefined
      : reader.scan(DEADLINES, { from: numberKey(beyondMs) }).next();
  if (!(await work.read(findMisdated)) || work.doubt() !== undefined) return;
  const budget = work.settings.maintenanceStepRows;
  const { openKeys } = await work.om.call('expireAllocations', { budget, beyondMs });
  work.counters.expiredOpenKeys.increment(openKeys);
}

export async function collectGarbage(work: Maintenance): Promise<void> {
  while (!work.signal.aborted && work.read(countersOf).garbage > 0) {
    await work.om.call('collectGarbage', { budget: work.settings.maintenanceStepRows });
  }
}

/** Hands freed blocks to the SCM after their grace period, and only then forgets them. */
export async function purgeBlocks(work: Maintenance): Promise<void> {
  const { deletionGraceMs, clockJumpMs } = work.settings;
  const nowMs = work.now();
  if (!mayReclaim(work)) return;
  const heldMs = work.heldSinceMs?.();
  const dueMs = Math.min(nowMs, heldMs ?? nowMs) - deletionGraceMs;
  const to = numberKey(Math.max(NEVER_COMMITTED, dueMs) + 1);
  await purgeRange(work, { from: '', to });
  // These were stamped by a clock that was far ahead, and would wait for as long.
  if (work.doubt() !== undefined || work.heldSinceMs?.() !== undefined) return;
  await purgeRange(work, { from: numberKey(nowMs + clockJumpMs) });
}

async function purgeRange(work: Maintenance, range: { from: string; to?: string }): Promise<void> {
  const { om, scm, settings, counters, signal } = work;
  const limit = Math.min(settings.maintenanceStepRows, MAX_BLOCKS_PER_PURGE);
  let { from } = range;
  while (!signal.aborted && work.read(countersOf).freedBlocks > 0 && !isFrozen(work)) {
    const rowKeys: string[] = [];
    const blocks: { containerId: number; localId: number }[] = [];
    await work.read(async (reader) => {
      const cursor = reader.scan(FREED, { ...range, from });
      while (blocks.length < limit) {
        const entry = await cursor.next();
        if (entry === undefined) return;
        rowKeys.push(entry[0]);
        for (const [containerId, localId] of entry[1]) blocks.push({ containerId, localId });
      }
    });
    if (blocks.length === 0) return;
    await scm.call('deleteBlocks', { blocks }, { signal, timeoutMs: settings.scmTimeoutMs });
    await om.call('forgetBlocks', { rowKeys });
    counters.deletedBlocks.increment(blocks.length);
    from = rowKeys.at(-1) ?? from;
  }
}
