import * as v from 'valibot';
import { StoreError } from '../../model/errors.js';
import { count } from '../../rpc/parse.js';
import { requireBucket } from '../state/buckets.js';
import { blocksOf } from '../state/content.js';
import { findSlot, isReadOnly } from '../state/entries.js';
import { noteChange } from '../state/events.js';
import { protectionOf, safeTimeOf } from '../state/locks.js';
import { FROZEN } from '../state/tables.js';
import { findVersion, removeVersion } from '../state/versions.js';
import { fields, type SomeCommands } from './method-types.js';
import { bucketRef, name } from './schemas.js';

export const recoveryCommands: SomeCommands<'setFrozen' | 'dismissKey'> = {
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
      block: v.object({ containerId: count, localId: count }),
    }),
    async apply(tx, args, { timeMs }) {
      if (tx.get(FROZEN, '') === true) {
        const next = 'Run `kontiki-objectstore unfreeze` first';
        throw new StoreError('PreconditionFailed', `deletion is frozen. ${next}`);
      }
      const bucket = requireBucket(tx, args);
      // A snapshot never changes. It keeps its lost keys until it is deleted.
      if (isReadOnly(bucket, args.key)) return { isDeleted: false, isLocked: true };
      const slot = findSlot(tx, bucket, args.key);
      const row = slot && (await findVersion(tx, slot, args.versionId));
      const { containerId, localId } = args.block;
      const hasBlock = blocksOf(tx, row?.data).some(
        (block) => block[0] === containerId && block[1] === localId,
      );
      if (slot === undefined || row === undefined || !hasBlock) return { isDeleted: false };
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
};
