/** A node confirms an order of the operator only after it has handed that to its database. */
import { EMPTYING, SCRUB } from '#src/datanode/storage/rows.js';
import type { DiskReport } from '#src/rpc/api/heartbeat-api.js';
import type { DiskOrder, ScrubAction, ScrubStatus } from '#src/rpc/api/node-api.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { changesOf } from './index-rows.js';

/** What a reply confirms, in the words that `orders` has for what is stored. */
function confirmedBy(method: string, args: unknown, result: unknown): string | undefined {
  if (method === 'manageDisk') {
    const { id, isEmptying } = result as DiskReport;
    return (args as DiskOrder).isEmptying && isEmptying ? `the emptying of ${id}` : undefined;
  }
  const { action } = args as { action: ScrubAction };
  const { running, last } = result as ScrubStatus;
  const started = running ?? last;
  if (action === 'start') return started && `the scrub of ${started.startedMs}`;
  return action === 'cancel' ? last && `the end of the scrub of ${last.startedMs}` : undefined;
}

export function orders(run: Run): Observer {
  const stored = new Set<string>();
  /** A later order may have changed what the reply to an earlier one shows. */
  let latestMs = 0;
  return {
    onBatch(_machine, database, batch) {
      if (database !== 'datanode') return;
      for (const [id] of changesOf(batch, EMPTYING)) stored.add(`the emptying of ${id}`);
      for (const [, { pass, last } = {}] of changesOf(batch, SCRUB)) {
        stored.add(`the scrub of ${pass?.startedMs}`).add(`the scrub of ${last?.startedMs}`);
        stored.add(`the end of the scrub of ${last?.startedMs}`);
      }
    },
    onCall(_from, { method, args }, reply) {
      if (method !== 'manageDisk' && method !== 'scrub') return;
      const sentMs = run.nowMs;
      latestMs = sentMs;
      const check = (result: unknown): void => {
        const what = confirmedBy(method, args, result);
        if (what === undefined || stored.has(what) || latestMs !== sentMs) return;
        run.fail('durable promises', `${what} is confirmed before it is stored`);
      };
      // The caller gets the failure.
      reply.then(check, () => undefined);
    },
  };
}
