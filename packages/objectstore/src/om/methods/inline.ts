/** Commits the blocks to which inline bytes were written. */

import * as v from 'valibot';
import { numberKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import { assertRule } from '../../model/rules.js';
import { count } from '../../rpc/control/parse.js';
import { useLeased } from '../state/allocations.js';
import { freeBlocks } from '../state/content.js';
import { replaceInline } from '../state/inline.js';
import { MAX_BLOCKS_PER_CALL } from '../state/limits.js';
import { prefetchContent } from '../state/prefetch.js';
import { BLOCKS, INLINE, pairKey } from '../state/tables.js';
import { fields, type SomeCommands } from './method-types.js';
import { block, listOf } from './schemas.js';

export const inlineCommands: SomeCommands<'commitInline'> = {
  commitInline: {
    since: 2,
    parse: fields({
      moves: listOf(v.object({ id: count, leaseId: count, block }), MAX_BLOCKS_PER_CALL),
    }),
    prefetch: (reader, { moves }) => readEach(moves, ({ id }) => prefetchContent(reader, id)),
    async apply(tx, { moves }, { timeMs }) {
      const commit = async ({ id, leaseId, block }: (typeof moves)[number]) => {
        const { containerId, localId, length, commitSequenceId, digest } = block;
        if (!(await useLeased(tx, leaseId, block))) return 'expired';
        const row = await tx.load(INLINE, numberKey(id));
        if (row === undefined) {
          // A reader may be given this block, so it gets the grace period.
          freeBlocks(tx, [[containerId, localId]], timeMs);
          return 'spare';
        }
        const isSame = length === row.length && digest === row.digest;
        assertRule(isSame, 'O-34b', `the inline bytes ${id} would be replaced by other bytes`);
        tx.put(BLOCKS, pairKey(containerId, localId), [length, 1]);
        await replaceInline(tx, id, row, [
          containerId,
          localId,
          length,
          commitSequenceId,
          row.digest,
        ]);
        return 'used';
      };
      const results: Awaited<ReturnType<typeof commit>>[] = [];
      for (const move of moves) results.push(await commit(move));
      return { results };
    },
  },
};
