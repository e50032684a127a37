/** A repair gives up no block because the files that have it cannot be read now (O-29g). */
import type { BlockId } from '#src/index.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { copiesOf, describeBlock } from '../workload/copies.js';
import { isRecoverable } from '../workload/pieces.js';

export function readErrors(run: Run): Observer {
  return {
    onCall(_from, { method, args }) {
      if (method !== 'dismissKey' && method !== 'recordLostBlocks') return;
      const given = args as { block: BlockId; blocks?: BlockId[] };
      for (const block of (given.blocks ?? [given.block]).flatMap(
        (id) => run.ledger.find(id) ?? [],
      )) {
        const copies = copiesOf(block, run.volumes).filter(({ volume, file }) =>
          volume.unreadable.has(file),
        );
        if (!isRecoverable(block, copies) || run.tolerance.isInDoubt(block.containerId)) continue;
        run.fail(
          'read errors',
          `a repair gives up ${describeBlock(block)}, whose files are intact`,
        );
      }
    },
  };
}
