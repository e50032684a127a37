/** Bytes that are committed with their key are as safe as a block, and do not stay (O-34b). */
import { INLINE, INLINE_TOTAL } from '#src/om/state/tables.js';
import type { WrittenData } from '#src/rpc/api/om-api.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow } from './index-rows.js';

/** How long the OM may go by pipelines that the SCM no longer offers. */
const PIPELINES_KNOWN_MS = 6000;

/** A log segment may be durable under its former name, so names are left to the library's tests. */
function holdsDurably({ volumes }: Machine, base64: string): boolean {
  return volumes.some(({ tree }) =>
    [...tree.files()].some(
      ([path, file]) => path.includes('/om/') && Buffer.from(file.durable).includes(base64),
    ),
  );
}

export function inlineBytes(run: Run): Observer {
  /** The requests whose first attempt has left. A later one may be answered long after. */
  const seen = new Set<string>();
  const check = (base64: string, startedMs: number): void => {
    const { tolerance, machines, nowMs } = run;
    run.reach('inline bytes committed');
    // A reply that was held up may find the bytes moved, and their entry purged.
    if (nowMs > startedMs + 200) return;
    const needed = (tolerance.replicasSince(startedMs - PIPELINES_KNOWN_MS) >> 1) + 1;
    const { length } = machines.filter(
      (one) => tolerance.wasHarmed(one, startedMs) || holdsDurably(one, base64),
    );
    if (length >= needed) return;
    run.fail(
      'durable promises',
      `inline bytes were acknowledged with ${length} of ${needed} copies`,
    );
  };
  return {
    onCall(_from, { method, args, requestId }, reply) {
      const inline = method === 'commitKey' && (args as { data: WrittenData }).data.inline;
      if (!inline || seen.has(requestId)) return;
      seen.add(requestId);
      const { nowMs } = run;
      reply.then(
        () => check(inline.base64, nowMs),
        // The gateway gets the failure.
        (error) => error?.details?.needsBlock && run.reach('inline bytes declined'),
      );
    },
    onBatch(machine, database, batch) {
      if (database !== 'om') return;
      const total = (own?: typeof batch) => durableRow(machine, ['om', INLINE_TOTAL], '', own) ?? 0;
      const changes = changesOf(batch, INLINE);
      const added = changes.reduce(
        (sum, [key, row]) =>
          sum + (row?.length ?? 0) - (durableRow(machine, ['om', INLINE], key)?.length ?? 0),
        0,
      );
      if (total(batch) === total() + added) return;
      run.fail('order of writes', `${machine.host} miscounts its inline bytes`);
    },
  };
}

/** Once all keys are deleted: a node whose OM still has bytes of one. */
export function leftInlineBytes({ nodes }: Run): string | undefined {
  const members = nodes.filter(({ isMember, isLeftOut }) => isMember && !isLeftOut);
  const holder = members.find((one) => durableRow(one, ['om', INLINE_TOTAL], ''));
  return holder && `the OM of ${holder.host} still has inline bytes`;
}
