/** Reads and changes Ozone's ACLs of volumes, buckets, keys and prefixes. */

import * as v from 'valibot';
import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { type AclEntry, aclEntriesOf } from '../../model/namespace.js';
import type { AclHolder } from '../../rpc/api/ozone-api.js';
import { targetOf } from '../snapshots/paths.js';
import { checkAclLength, hasDefaults, withoutRights, withRights } from '../state/acls.js';
import { requireBucket, requireVolume } from '../state/buckets.js';
import { checkWritable, findSlot } from '../state/entries.js';
import { noSuchKey } from '../state/key-writes.js';
import { MAX_ACL_ENTRIES, MAX_PREFIX_ACLS, quoted } from '../state/limits.js';
import { setKeyRow } from '../state/saved-rows.js';
import { BUCKETS, type Bucket, childKey, PREFIX_ACLS, VOLUMES } from '../state/tables.js';
import { fields, type SomeCommands, type SomeQueries } from './method-types.js';
import { between, flag, listOf, name, optionalName, owner } from './schemas.js';

type Acl = readonly AclEntry[];

/** An ACL, and how to replace it. */
interface Place {
  readonly acl: Acl;
  store(tx: Transaction, acl: Acl): Promise<void> | void;
}

const holder = { volume: name, bucket: optionalName, key: optionalName, isPrefix: flag };
const entry = v.object({
  type: v.picklist(['user', 'group', 'world', 'anonymous', 'ip']),
  name: owner,
  rights: between(0, 2 ** 16 - 1),
  isDefault: v.optional(v.literal(true)),
});

export const aclCommands: SomeCommands<'changeAcl'> = {
  changeAcl: {
    since: 2,
    parse: fields({
      ...holder,
      how: v.picklist(['add', 'remove', 'set']),
      entries: listOf(entry, MAX_ACL_ENTRIES),
    }),
    async apply(tx, { how, entries, ...holder }) {
      const { acl: before, store } = await placeOf(tx, holder);
      const acl = entries.reduce(
        how === 'remove' ? withoutRights : withRights,
        how === 'set' ? [] : before,
      );
      if (acl.length > before.length) checkAclLength(acl);
      const isChanged = JSON.stringify(acl) !== JSON.stringify(before);
      if (isChanged) await store(tx, acl);
      return { isChanged };
    },
  },
};

export const aclQueries: SomeQueries<'getAcl'> = {
  getAcl: {
    parse: fields(holder),
    run: async (reader, args) => ({ entries: (await placeOf(reader, args)).acl }),
  },
};

async function placeOf(
  reader: Reader,
  { volume, bucket: name, key, isPrefix }: AclHolder,
): Promise<Place> {
  if (name === undefined) {
    const row = requireVolume(reader, volume);
    return {
      acl: aclEntriesOf(row),
      store: (tx, acl) => tx.put(VOLUMES, row.name, { ...row, acl }),
    };
  }
  const bucket = requireBucket(reader, { volume, bucket: name });
  if (key === undefined) {
    // Directories keep the default entries that the bucket has passed on and now loses.
    const passed = hasDefaults(bucket.acl) && ({ hasDirectoryDefaults: true } as const);
    const store: Place['store'] = (tx, acl) => putBucket(tx, { ...bucket, ...passed, acl });
    return { acl: aclEntriesOf(bucket), store };
  }
  return isPrefix ? await prefixPlace(reader, bucket, key) : await keyPlace(reader, bucket, key);
}

async function keyPlace(reader: Reader, bucket: Bucket, key: string): Promise<Place> {
  const target = await targetOf(reader, bucket, key);
  const slot = await findSlot(target.reader, target.bucket, target.key);
  const row = slot?.row;
  if (slot === undefined || row === undefined) throw noSuchKey(key);
  return {
    acl: aclEntriesOf(row),
    async store(tx, acl) {
      checkWritable(bucket, key);
      await setKeyRow(tx, slot, { ...row, acl });
      if (row.kind === 'directory' && hasDefaults(acl)) {
        putBucket(tx, { ...bucket, hasDirectoryDefaults: true });
      }
    },
  };
}

async function prefixPlace(reader: Reader, bucket: Bucket, prefix: string): Promise<Place> {
  if (!prefix.endsWith('/')) {
    throw new StoreError('InvalidName', `${quoted(prefix)} is no prefix: end it with a slash`);
  }
  const rowKey = childKey(bucket.id, prefix);
  const before = await reader.load(PREFIX_ACLS, rowKey);
  return {
    acl: before ?? [],
    store(tx, acl) {
      const prefixAcls = (bucket.prefixAcls ?? 0) + (acl.length > 0 ? 1 : 0) - (before ? 1 : 0);
      if (prefixAcls > MAX_PREFIX_ACLS) {
        const what = `${MAX_PREFIX_ACLS} prefixes of the bucket ${bucket.name} have an ACL`;
        throw new StoreError('LimitExceeded', `${what}: remove the entries of one`);
      }
      if (acl.length > 0) tx.put(PREFIX_ACLS, rowKey, acl);
      else tx.delete(PREFIX_ACLS, rowKey);
      putBucket(tx, { ...bucket, prefixAcls });
    },
  };
}

/** No gateway goes by these fields, so the revision stays. */
function putBucket(tx: Transaction, bucket: Bucket): void {
  tx.put(BUCKETS, childKey(bucket.volumeId, bucket.name), bucket);
}
