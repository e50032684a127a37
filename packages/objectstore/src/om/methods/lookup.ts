/** Reads single keys, and what a request needs besides. */

import * as v from 'valibot';
import { textKey } from '../../db/keys.js';
import { levelOf } from '../../db/levels.js';
import type { Reader } from '../../db/types.js';
import type { AccessKey } from '../../model/access/access-key.js';
import type { EffectiveKey } from '../../model/access/identities.js';
import { StoreError } from '../../model/errors.js';
import { isSnapshotPath } from '../../model/snapshots.js';
import type { FoundKey, ReadOptions, Selection } from '../../rpc/api/om-api.js';
import { count } from '../../rpc/control/parse.js';
import { laterRightsOf, laterTagsOf } from '../snapshots/later-rights.js';
import { inPresent, namesMissingSnapshot, targetOf, virtualDirectory } from '../snapshots/paths.js';
import { bucketInfo, endOfLinks, findBucket, requireBucket, revisionOf } from '../state/buckets.js';
import { cannotDecrypt, revealCipher } from '../state/ciphers.js';
import { findSlot } from '../state/entries.js';
import { extentOf } from '../state/extents.js';
import { effectiveKey, levelOfKey } from '../state/identities.js';
import { describeKey, etagOf, keyInfoOf, openingOf } from '../state/key-rows.js';
import { withVersion } from '../state/key-writes.js';
import type { Keyring } from '../state/keyring.js';
import { quoted } from '../state/limits.js';
import { ACCESS_KEYS, type Bucket, type KeyRow, UPLOADS } from '../state/tables.js';
import { uploadKey } from '../state/uploads.js';
import { findVersion } from '../state/versions.js';
import { restrictsAccess } from './bucket-settings.js';
import { fields, type SomeQueries } from './method-types.js';
import { flag, name, optionalName, versionRef } from './schemas.js';

const number = v.optional(count);
const readOptions = {
  knownLevel: number,
  select: v.optional(
    v.object({
      start: number,
      end: number,
      suffix: number,
      partNumber: number,
      ifEtag: optionalName,
      ifModifiedSeconds: number,
    }),
  ),
};

export const parseLookup: SomeQueries<'lookup'>['lookup']['parse'] = fields({
  volume: name,
  accessKeyId: optionalName,
  isAsStored: flag,
  bucket: optionalName,
  key: optionalName,
  versionId: optionalName,
  uploadId: optionalName,
  withBlocks: flag,
  withoutUsage: flag,
  withoutBucket: flag,
  ...readOptions,
});

export function lookupQueries(keyring: Keyring): SomeQueries<'getKey' | 'lookup'> {
  return {
    getKey: {
      parse: fields({ ...versionRef, ...readOptions, withBlocks: v.boolean() }),
      async run(reader, args) {
        const bucket = requireBucket(reader, args);
        if (args.key === '') {
          const { id, createdMs: ms, owner } = bucket;
          return await keyInfoOf(reader, '', { id, ms, owner, size: 0, kind: 'directory' }, false);
        }
        const directory = await virtualDirectory(reader, bucket, args.key);
        if (directory !== undefined) return directory;
        const target = await targetOf(reader, bucket, args.key);
        const version = target.prefix === '' ? args : { ...args, key: target.key };
        return await withVersion(target.reader, target.bucket, version, ({ key }, row) =>
          foundKey(reader, keyring, target.prefix + key, row, args),
        );
      },
    },
    lookup: {
      parse: parseLookup,
      async run(reader, args) {
        const { key, uploadId } = args;
        const accessKey = findAccessKey(reader, keyring, args);
        const named =
          args.bucket === undefined ? undefined : findBucket(reader, args.volume, args.bucket);
        if (!args.knownLevel) checkFirstRelease(accessKey, named);
        const end = named?.source && endOfLinks(reader, named);
        const bucket = end === undefined ? named : end.kind === 'bucket' ? end.real : undefined;
        if (!args.knownLevel && bucket && isSnapshotPath(bucket, key ?? '')) {
          // It would grant a read by the ACL that the object had when the snapshot was taken.
          throw new StoreError('NotSupported', 'this gateway does not know snapshots: upgrade it');
        }
        const level = levelOf(reader);
        const shown = bucket && !args.withoutBucket ? named : undefined;
        const result = {
          level,
          ...(level >= 2 && args.knownLevel && { revision: revisionOf(reader) }),
          ...(accessKey && { accessKey }),
          ...(shown && { bucket: await bucketInfo(reader, shown, !args.withoutUsage) }),
        };
        if (bucket === undefined || key === undefined) return result;
        if (uploadId !== undefined) {
          const row = await reader.load(UPLOADS, uploadKey(bucket, { key, uploadId }));
          if (row === undefined) return result;
          const cipher = row.cipher && { cipher: revealCipher(keyring, reader, row.cipher) };
          const values = row.values && { values: row.values };
          return { ...result, upload: { ...row.info, ...cipher, ...values } };
        }
        const found = await findObject(reader, keyring, bucket, { key, args });
        // A spread with a further field would give each result a hidden class of its own.
        return found ? Object.assign(result, { key: found }) : result;
      },
    },
  };
}

/** A key as S3 sees it. There a directory exists only under its name with a slash. */
async function findObject(
  reader: Reader,
  keyring: Keyring,
  bucket: Bucket,
  { key, args }: { key: string; args: ReadOptions & { versionId?: string } },
): Promise<FoundKey | undefined> {
  let target = inPresent(reader, bucket, key);
  if (bucket.snapshotCount) {
    const directory = await virtualDirectory(reader, bucket, key);
    if (directory !== undefined) return key.endsWith('/') ? directory : undefined;
    if (await namesMissingSnapshot(reader, bucket, key)) return undefined;
    target = await targetOf(reader, bucket, key);
  }
  const slot = await findSlot(target.reader, target.bucket, target.key);
  if (slot === undefined || (slot.row?.kind === 'directory' && slot.key === target.key)) {
    return undefined;
  }
  const row = await findVersion(target.reader, slot, args.versionId);
  if (row === undefined) return undefined;
  const found = await foundKey(reader, keyring, target.prefix + slot.key, row, args);
  if (target.snapshotId === undefined) return found;
  const later = await laterRightsOf(reader, bucket, target.snapshotId, slot, row);
  return { ...found, laterTags: laterTagsOf(later) };
}

/** A gateway of 0.1.0 would ignore a policy, and judge a link by its own name. */
function checkFirstRelease(accessKey: AccessKey | undefined, bucket: Bucket | undefined): void {
  if (bucket?.source !== undefined) {
    throw new StoreError('NotSupported', 'this gateway does not know bucket links: upgrade it');
  }
  if (accessKey?.policy || (bucket && restrictsAccess(bucket))) {
    const what = 'the bucket or the access key has a policy that this gateway cannot enforce';
    throw new StoreError('NotSupported', `${what}: upgrade it`);
  }
}

function findAccessKey(
  reader: Reader,
  keyring: Keyring,
  args: ReadOptions & { accessKeyId?: string; isAsStored?: boolean },
): EffectiveKey | undefined {
  const { accessKeyId: id, knownLevel = 1, isAsStored } = args;
  const row = id === undefined ? undefined : reader.get(ACCESS_KEYS, textKey(id));
  if (row === undefined) return undefined;
  if (knownLevel < levelOfKey(row)) {
    const what = 'the access key has rights that this gateway cannot enforce';
    throw new StoreError('NotSupported', `${what}: upgrade it`);
  }
  const { sealedSecret, isParent: _, ...key } = row;
  if (sealedSecret !== undefined) key.secret = keyring.unsealSecret(reader, sealedSecret);
  return isAsStored ? key : effectiveKey(reader, key);
}

async function foundKey(
  reader: Reader,
  keyring: Keyring,
  key: string,
  row: KeyRow,
  { knownLevel, select, withBlocks = false }: ReadOptions,
): Promise<FoundKey> {
  const { cipher } = row;
  if (cipher !== undefined && withBlocks && !knownLevel) throw cannotDecrypt(quoted(key));
  const info =
    select === undefined
      ? await keyInfoOf(reader, key, row, withBlocks)
      : Object.assign(
          describeKey(key, row),
          row.openId !== undefined && (await openingOf(reader, row)),
          await extentOf(reader, row, holds(select, row) ? select : {}, withBlocks),
        );
  if (cipher === undefined || (cipher.kind === 'store' && !withBlocks)) return info;
  return { ...info, cipher: revealCipher(keyring, reader, cipher) };
}

function holds({ ifEtag, ifModifiedSeconds }: Selection, row: KeyRow): boolean {
  if (ifEtag !== undefined) return ifEtag === etagOf(row);
  const seconds = Math.floor((row.modifiedMs ?? row.ms) / 1000);
  return (ifModifiedSeconds ?? seconds) === seconds;
}
