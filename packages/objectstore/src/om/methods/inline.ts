/** Commits the blocks to which inline bytes were written. */
import * as v from 'valibot';
import { numberKey } from '../../db/keys.js';
import { assertRule } from '../../model/rules.js';
import { count } from '../../rpc/control/parse.js';
import { useLeased } from '../state/allocations.js';
import { freeBlocks } from '../state/content.js';
import { replaceInline } from '../state/inline.js';
import { MAX_BLOCKS_PER_CALL } from '../state/limits.js';
import { BLOCKS, INLINE, pairKey } from '../state/tables.js';
import { fields, type SomeCommands } from './method-types.js';
import { block, listOf } from './schemas.js';

export const inlineCommands: SomeCommands<'commitInline'> = {
  commitInline: {
    since: 2,
    parse: fields({
      moves: listOf(v.object({ id: count, leaseId: count, block }), MAX_BLOCKS_PER_CALL),
    }),
    apply(tx, { moves }, { timeMs }) {
      const results = moves.map(({ id, leaseId, block }) => {
        const { containerId, localId, length, commitSequenceId, digest } = block;
        if (!useLeased(tx, leaseId, block)) return 'expired';
        const row = tx.get(INLINE, numberKey(id));
        if (row === undefined) {
          // A reader may be given this block, so it gets the grace period.
          freeBlocks(tx, [[containerId, localId]], timeMs);
          return 'spare';
        }
        const isSame = length === row.length && digest === row.digest;
        assertRule(isSame, 'O-34b', `the inline bytes ${id} would be replaced by other bytes`);
        tx.put(BLOCKS, pairKey(containerId, localId), [length, 1]);
        replaceInline(tx, id, row, [containerId, localId, length, commitSequenceId, row.digest]);
        return 'used';
      });
      return { results };
    },
  },
};
