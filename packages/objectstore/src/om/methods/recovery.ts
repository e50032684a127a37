import * as v from 'valibot';
import { readEach } from '../../db/load-many.js';
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { count } from '../../rpc/control/parse.js';
import { requireBucket } from '../state/buckets.js';
import { blocksOf } from '../state/content.js';
import { findSlot, isReadOnly } from '../state/entries.js';
import { noteChange } from '../state/events.js';
import { protectionOf, safeTimeOf } from '../state/locks.js';
import { BLOCKS, FROZEN, PARTS, type PartRow, pairKey, UPLOADS } from '../state/tables.js';
import { removePart, uploadKey } from '../state/uploads.js';
import { findVersion, removeVersion } from '../state/versions.js';
import { fields, type SomeCommands } from './method-types.js';
import { bucketRef, listOf, name } from './schemas.js';

const MAX_RECORDED_BLOCKS = 1000;
const blockId = v.object({ containerId: count, localId: count });

function refuseIfFrozen(reader: Pick<Reader, 'get'>): void {
  if (reader.get(FROZEN, '') !== true) return;
  const next = 'Run `kontiki-objectstore unfreeze` first';
  throw new StoreError('PreconditionFailed', `deletion is frozen. ${next}`);
}

export const recoveryCommands: SomeCommands<'setFrozen' | 'dismissKey' | 'recordLostBlocks'> = {
  setFrozen: {
    since: 2,
    parse: fields({ isFrozen: v.boolean() }),
    apply(tx, { isFrozen }) {
      if (isFrozen) tx.put(FROZEN, '', true);
      else tx.delete(FROZEN, '');
      return {};
    },
  },
  dismissKey: {
    since: 2,
    parse: fields({
      ...bucketRef,
      key: name,
      versionId: name,
      part: v.optional(v.object({ uploadId: name, partNumber: count })),
      block: blockId,
    }),
    async apply(tx, args, { timeMs }) {
      refuseIfFrozen(tx);
      const bucket = requireBucket(tx, args);
      const { containerId, localId } = args.block;
      const hasBlock = async (data: PartRow['data']): Promise<boolean> =>
        (await blocksOf(tx, data)).some(
          (block) => block[0] === containerId && block[1] === localId,
        );
      if (args.part !== undefined) {
        const upload = await tx.load(UPLOADS, uploadKey(bucket, { key: args.key, ...args.part }));
        const part = upload && (await tx.load(PARTS, pairKey(upload.id, args.part.partNumber)));
        if (!upload || !part || !(await hasBlock(part.data))) return { isDeleted: false };
        await removePart(tx, bucket, [upload, part], timeMs);
        return { isDeleted: true };
      }
      // A snapshot never changes. It keeps its lost keys until it is deleted.
      if (isReadOnly(bucket, args.key)) return { isDeleted: false, isLocked: true };
      const slot = await findSlot(tx, bucket, args.key);
      const row = slot && (await findVersion(tx, slot, args.versionId));
      if (slot === undefined || row === undefined || !(await hasBlock(row.data)))
        return { isDeleted: false };
      if (protectionOf(row, safeTimeOf(tx, timeMs, { isTimeInDoubt: true }))) {
        return { isDeleted: false, isLocked: true };
      }
      await removeVersion(tx, slot, row, timeMs);
      noteChange(tx, slot.bucket, {
        name: 'ObjectRemoved:Delete',
        key: slot.key,
        row,
        by: {},
        timeMs,
      });
      return { isDeleted: true };
    },
  },
  recordLostBlocks: {
    since: 3,
    parse: fields({ blocks: listOf(blockId, MAX_RECORDED_BLOCKS) }),
    async apply(tx, { blocks }) {
      refuseIfFrozen(tx);
      const rows = await readEach(blocks, (id) =>
        tx.load(BLOCKS, pairKey(id.containerId, id.localId)),
      );
      const used = blocks.filter(({ containerId, localId }, n) => {
        const key = pairKey(containerId, localId);
        const row = rows[n];
        if (typeof row !== 'object' || 'openId' in row) return false;
        tx.put(BLOCKS, key, [row[0], row[1], true]);
        return true;
      });
      return { blocks: used };
    },
  },
};
