/** A repair calls no block lost that a node has both the bytes and the checksums of (O-29). */
import { BLOCKS, CONTAINERS, fromBlockRow, keyOf } from '#src/datanode/storage/rows.js';
import { numberKey } from '#src/db/keys.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { copiesOf, describeBlock, replicasAmong } from '../workload/copies.js';
import type { Block } from '../workload/ledger.js';
import type { Machine } from '../world/machine.js';
import { durableRow } from './index-rows.js';

function canRestore(machine: Machine, block: Block): boolean {
  const { containerId, localId, bytes } = block;
  const container = durableRow(machine, ['datanode', CONTAINERS], numberKey(containerId));
  const row = durableRow(machine, ['datanode', BLOCKS], keyOf(containerId, localId));
  if (container?.state !== 'closed' || !row) return false;
  const { length, chunks } = fromBlockRow(localId, row);
  if (length !== bytes.length || chunks.some(({ checksums }) => checksums.length === 0)) {
    return false;
  }
  // A plan names a block whose reads fail, and the repair is then refused (O-29g).
  const readable = [...machine.mounts.values()].filter(({ unreadable }) => unreadable.size === 0);
  return replicasAmong(copiesOf(block, readable)).length > 0;
}

/** The operator gives up the folders that a refusal names, which would excuse such a loss. */
export function keptBlocks(run: Run): Observer {
  return {
    onCall(_from, { method, args }) {
      if (method !== 'findKeptFolders') return;
      const { localIds } = args as { localIds: number[] };
      for (const block of run.ledger.needed.filter(({ localId }) => localIds.includes(localId))) {
        const holder = run.nodes.find(
          (one) => one.isReady && !one.isDoomed && !one.mayBeForgotten && canRestore(one, block),
        );
        if (holder === undefined || run.tolerance.isInDoubt(block.containerId)) continue;
        run.fail(
          'safe repairs',
          `${describeBlock(block)} is called lost, and ${holder.host} has it`,
        );
      }
    },
  };
}
