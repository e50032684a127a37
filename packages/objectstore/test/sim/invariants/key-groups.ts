/** Each key of a group has the effect that it would have alone (O-38). */
import type { Database } from '#src/db/database.js';
import { numberKey } from '#src/db/keys.js';
import type { Table } from '#src/db/types.js';
import { unusedBlocks } from '#src/om/state/allocations.js';
import { BLOCKS, LEASES, pairKey } from '#src/om/state/tables.js';
import type { CommitResult, KeyCommit } from '#src/rpc/api/om-api.js';
import { keysOf } from '../key-groups.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import { durableRow } from './index-rows.js';

const NAME = 'groups of keys';

function rowOf<Row>(machine: Machine, database: Database, table: Table<Row>, key: string) {
  return (database.peek(table, key) ?? { row: durableRow(machine, ['om', table], key) }).row;
}

export function keyGroups(run: Run): Observer {
  /** By request id: the keys of the first attempt, and the groups that await a reply. */
  const sent = new Map<string, string>();
  const awaited = new Set<string>();
  const applied = new Set<string>();
  const gatewayOf = (requestId: string): string => requestId.slice(0, 16);
  return {
    onCall(_from, request, reply) {
      const { requestId } = request;
      const keys = keysOf(request);
      if (keys.length === 0) return;
      const text = JSON.stringify(keys);
      if (keys.length > 1) run.reach(sent.has(requestId) ? 'group repeated' : 'group of keys');
      if ((sent.get(requestId) ?? text) !== text) run.fail(NAME, `${requestId} has changed`);
      sent.set(requestId, text);
      if ([...awaited].some((id) => id !== requestId && gatewayOf(id) === gatewayOf(requestId))) {
        run.reach('group beside another');
      }
      awaited.add(requestId);
      const end = () => awaited.delete(requestId);
      reply.then(end, end);
    },
    onCommand(machine, _service, logged, database) {
      const keys = keysOf(logged);
      if (keys.length === 0) return undefined;
      // A retry may be logged again, and then gets the stored result.
      if (applied.has(logged.requestId)) return undefined;
      applied.add(logged.requestId);
      const isInUse = ({ data }: KeyCommit): boolean[] =>
        (data?.blocks ?? []).map(({ containerId, localId }) =>
          Array.isArray(rowOf(machine, database, BLOCKS, pairKey(containerId, localId))),
        );
      // After a restore, the id of a block may be given out a second time.
      const wasInUse = keys.map((key) => isInUse(key).includes(true));
      const wasLeased = keys.map(({ data }) => {
        const lease = data?.leaseId && rowOf(machine, database, LEASES, numberKey(data.leaseId));
        const isOwn = ([containerId, localId]: readonly number[]): boolean =>
          containerId === data.blocks[0]?.containerId && localId === data.blocks[0]?.localId;
        return lease && unusedBlocks(lease).some(isOwn);
      });
      return (outcome) => {
        if ('error' in outcome) {
          // Only a store that is read-only refuses all keys at once.
          const { message, details } = outcome.error;
          return details?.['isReadOnlySite'] ? undefined : run.fail(NAME, `it fails: ${message}`);
        }
        const { results } = outcome.result as { results: CommitResult[] };
        for (const [n, key] of keys.entries()) {
          const result = results[n]!;
          const isRefused = 'error' in result;
          if (isRefused && wasLeased[n] && /was not allocated/.test(result.error.message)) {
            run.fail(NAME, `another key of its group has cost ${key.key} its block`);
          }
          if (isRefused && keys.length > 1) run.reach('refusal within a group');
          // A later key of the group may have replaced it.
          const isReplaced = keys.slice(n + 1).some((later) => later.key === key.key);
          if (wasInUse[n] || (isReplaced && !isRefused)) continue;
          if (!isInUse(key).includes(isRefused)) continue;
          const what = isRefused ? 'keeps the block of the refused' : 'lacks a block of';
          run.fail(NAME, `the OM on ${machine.host} ${what} ${key.key}`);
        }
      };
    },
  };
}
