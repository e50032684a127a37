/** The causes of the promises on object lock, events and access (O-32, O-33, O-36). */
import { numberKey, numberOfKey } from '#src/db/keys.js';
import { EVENTS, HISTORY, ID_LENGTH, IMPORTS, KEYS, QUEUES } from '#src/om/state/tables.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Span } from '../setbacks.js';
import { DAY_MS } from '../settings.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow } from './index-rows.js';

/** More than the time by which a member's clock is ever right to differ from the OM's time. */
const CLOCK_MARGIN_MS = 1000 * DAY_MS;

/**
 * No change of the OM's rows drops a version under a compliance retention, or weakens that,
 * whichever command makes it. A later deletion would succeed, and look legitimate. Only a bucket
 * that is being imported may lose one, because no client has seen it (O-100).
 */
export function retentions(run: Run): Observer {
  const imports = new Set<string>();
  const isBeingImported = (machine: Machine, bucketId: number): boolean =>
    [...imports].some((key) => durableRow(machine, ['om', IMPORTS], key)?.bucket.id === bucketId);
  return {
    onBatch(machine, database, batch) {
      const { process, host } = machine;
      if (database !== 'om' || process === undefined) return;
      for (const [key] of changesOf(batch, IMPORTS)) imports.add(key);
      const trueTimeMs = process.clock.wallTimeMs() - process.wallShiftMs;
      const changes = [KEYS, HISTORY].flatMap((table) =>
        changesOf(batch, table).map(([key, row]) => ({ table, key, row })),
      );
      for (const { table, key } of changes) {
        const { id, lock } = durableRow(machine, ['om', table], key) ?? {};
        const { mode, untilMs = 0 } = lock?.retention ?? {};
        if (mode !== 'COMPLIANCE' || untilMs < trueTimeMs + CLOCK_MARGIN_MS) continue;
        const after = changes.find(({ row }) => row?.id === id)?.row?.lock?.retention;
        if (after?.mode === mode && after.untilMs >= untilMs) continue;
        if (isBeingImported(machine, numberOfKey(key))) continue;
        run.fail('retentions', `the OM on ${host} drops or unlocks the retained version ${id}`);
      }
    },
  };
}

/** An event leaves its queue only after its webhook has answered, or together with the webhook. */
export function eventQueues(run: Run): Observer {
  const delivered = new Set<number>();
  return {
    onDelivery(body) {
      const [{ s3 }] = JSON.parse(body).Records;
      delivered.add(Number.parseInt(s3.object.sequencer, 16));
    },
    onBatch(machine, database, batch) {
      for (const [key, row] of database === 'om' ? changesOf(batch, EVENTS) : []) {
        const sequence = numberOfKey(key, ID_LENGTH);
        if (row !== undefined || delivered.has(sequence)) continue;
        const queue = durableRow(machine, ['om', QUEUES], numberKey(numberOfKey(key)), batch);
        if (queue === undefined) continue;
        const what = `forgets the event ${sequence}, which its webhook has not confirmed`;
        run.fail('event queues', `the OM on ${machine.host} ${what}`);
      }
    },
  };
}

/**
 * A gateway may authorize a write by settings that it has looked up earlier. The OM refuses that
 * write if any bucket has changed since, whether or not the change has taken this right away.
 */
export function revisions(run: Run): Observer {
  /** The revision that the latest commit has named, and when, in each cluster. */
  const named = new Map<string | undefined, { revision: number; atMs: number }>();
  /** In each cluster: the latest acknowledged change, and a revision from before it. */
  const outdated = new Map<string | undefined, { revision: number; change: Span }>();
  /** A later attempt of a request may get the result of an earlier one. */
  const seen = new Set<string>();
  return {
    onCall(_from, { clusterId, method, args, requestId }, reply) {
      if (seen.has(requestId)) return;
      const startedMs = run.nowMs;
      if (method === 'updateBucket') {
        seen.add(requestId);
        // After a setback the OM counts anew, also if that came between the commit and the change.
        const { revision = -1, atMs = startedMs } = named.get(clusterId) ?? {};
        const note = () =>
          outdated.set(clusterId, { revision, change: { startedMs: atMs, endedMs: run.nowMs } });
        // The caller gets the failure.
        reply.then(note, () => undefined);
      }
      const { ifRevision } = method === 'commitKey' ? (args as { ifRevision?: number }) : {};
      if (ifRevision === undefined) return;
      seen.add(requestId);
      named.set(clusterId, { revision: ifRevision, atMs: startedMs });
      const { revision = -1, change } = outdated.get(clusterId) ?? {};
      if (change === undefined || ifRevision > revision) return;
      run.reach('commit by outdated settings');
      const fail = (): void => {
        if (run.tolerance.mayBeUndone(change)) return;
        run.fail('revisions', `the OM takes a commit by the outdated revision ${ifRevision}`);
      };
      // The gateway gets the refusal.
      reply.then(fail, () => undefined);
    },
  };
}
