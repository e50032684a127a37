/** A write-off ends the wait for a disk, and with it the log that could complete its containers. */
import { CONTAINERS } from '#src/datanode/storage/rows.js';
import type { HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { copiesOf, describeBlock, partIn } from '../workload/copies.js';
import type { Block } from '../workload/ledger.js';
import { isRecoverable } from '../workload/pieces.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow } from './index-rows.js';

/**
 * A node confirms a write-off only after it has handed that to its database. The SCM orders none
 * for a holder without which a block of a key could not be read.
 */
export function writeOffs(run: Run): Observer {
  let storedAtMs = -1;
  const checkOrders = (from: Machine | undefined, reply: unknown): void => {
    for (const command of (reply as HeartbeatReply).commands) {
      if (command.kind !== 'writeOffContainer' || run.tolerance.isInDoubt(command.containerId))
        continue;
      const id = command.containerId;
      const needsIt = (one: Block): boolean => {
        const others = copiesOf(one, run.volumes).filter(
          ({ volume, shardId = one.containerId }) => volume.owner !== from || shardId !== id,
        );
        return !isRecoverable(one, others);
      };
      const block = run.ledger.needed.find(
        (one) => one.isCommitted && !one.mayBeLost && partIn(one, id) && needsIt(one),
      );
      if (block === undefined) continue;
      run.fail('safe removals', `the SCM writes off a replica with ${describeBlock(block)}`);
    }
  };
  return {
    onBatch(machine, database, batch) {
      const rows = database === 'datanode' ? changesOf(batch, CONTAINERS) : [];
      for (const [key, row] of rows) {
        const before = durableRow(machine, ['datanode', CONTAINERS], key);
        const hasSpare =
          row?.scrubbedAtMs === 0 && before?.state === 'closed' && before.diskId !== row.diskId;
        if (row?.isWrittenOff || hasSpare) storedAtMs = run.nowMs;
      }
    },
    onWrittenOff(sinceMs) {
      run.reach('disk written off');
      if (storedAtMs >= sinceMs) return;
      run.fail('durable promises', 'a write-off is confirmed before it is stored');
    },
    onCall(from, { method }, reply) {
      // The datanode gets the failure.
      if (method !== 'heartbeat') return;
      reply.then(
        (answer) => checkOrders(from, answer),
        () => undefined,
      );
    },
  };
}
