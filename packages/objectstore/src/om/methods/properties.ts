/** Changes the owner and the quotas of a volume, and the owner of a bucket. */
import * as v from 'valibot';
import { StoreError } from '../../model/errors.js';
import { aclEntriesOf, type Quota } from '../../model/namespace.js';
import { count } from '../../rpc/control/parse.js';
import { changeBucket, requireBucketOrLink, requireVolume } from '../state/buckets.js';
import { VOLUMES } from '../state/tables.js';
import { fields, type SomeCommands } from './method-types.js';
import { name, owner } from './schemas.js';

const newOwner = v.pipe(owner, v.minLength(1));
const limit = v.optional(v.nullable(count));

export const propertyCommands: SomeCommands<'updateVolume' | 'setBucketOwner'> = {
  updateVolume: {
    since: 2,
    parse: fields({
      volume: name,
      owner: v.optional(newOwner),
      quota: v.optional(v.object({ bytes: limit, keys: limit })),
    }),
    apply(tx, args, { timeMs }) {
      const before = requireVolume(tx, args.volume);
      const { owner = before.owner } = args;
      const { bytes = before.quota.bytes, keys = before.quota.keys } = args.quota ?? {};
      const quota: Quota = {
        ...(typeof bytes === 'number' && { bytes }),
        ...(typeof keys === 'number' && { keys }),
      };
      const isSame = quota.bytes === before.quota.bytes && quota.keys === before.quota.keys;
      if (isSame && owner === before.owner) return { isChanged: false };
      const kept = { creator: before.creator ?? before.owner, acl: aclEntriesOf(before) };
      tx.put(VOLUMES, before.name, { ...before, ...kept, owner, quota, modifiedMs: timeMs });
      return { isChanged: true };
    },
  },
  setBucketOwner: {
    since: 2,
    parse: fields({ volume: name, bucket: name, owner: newOwner }),
    apply(tx, { owner, ...ref }, { level }) {
      const before = requireBucketOrLink(tx, ref);
      if (before.source !== undefined) {
        const message = `${before.name} is a link: change the owner of the bucket that it names`;
        throw new StoreError('NotSupported', message);
      }
      if (before.owner === owner) return { isChanged: false };
      // S3's ACL lists the rights of the owner too. They must not stay with the former one.
      const grants = before.grants?.map((grant) =>
        grant.user === before.owner ? { ...grant, user: owner } : grant,
      );
      const bucket = { ...before, owner, acl: aclEntriesOf(before), ...(grants && { grants }) };
      changeBucket(tx, bucket, level);
      return { isChanged: true };
    },
  },
};
