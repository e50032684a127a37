/** Writes single keys. */

import * as v from 'valibot';
import { numberKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import { isPublicGrant, withGrants } from '../../model/access/acl.js';
import { StoreError } from '../../model/errors.js';
import { levelOfAlgorithm } from '../../model/multipart-checksums.js';
import type { KeyAttributes, ObjectChecksum } from '../../model/namespace.js';
import type { Protection, WriteIntent, WrittenData } from '../../rpc/api/om-api.js';
import { count } from '../../rpc/control/parse.js';
import { targetOf } from '../snapshots/paths.js';
import { commitData, discardData } from '../state/allocations.js';
import { requireBucket, requireRevision, withinQuota } from '../state/buckets.js';
import { checkDefaultEncryption, cipherOfCopy, concealCipher, sizeOf } from '../state/ciphers.js';
import { retainContent } from '../state/content.js';
import { checkParent, findSlot, namesDirectory, notAFile } from '../state/entries.js';
import { noteChange } from '../state/events.js';
import { storeInline } from '../state/inline.js';
import { etagOf, storedChecksum, writtenOf } from '../state/key-rows.js';
import {
  blocksPublicAcls,
  checkConditions,
  checkNotPublic,
  checkSourceTags,
  withVersion,
  writeKey,
} from '../state/key-writes.js';
import type { Keyring } from '../state/keyring.js';
import { quoted } from '../state/limits.js';
import { lockedError, protectionOf } from '../state/locks.js';
import { noteRights } from '../state/noted-rights.js';
import { prefetchCommit, prefetchVersions } from '../state/prefetch.js';
import { OPEN_KEYS } from '../state/tables.js';
import { updateVersion, versionIdOf } from '../state/versions.js';
import { compact } from './attributes.js';
import { makeDirectory } from './directories.js';
import { groupOf, parseGroup } from './key-groups.js';
import { fields, type PreparedCommand, type SomeCommands } from './method-types.js';
import * as schema from './schemas.js';
import { closeByWriter } from './synced-files.js';

const { attributes, checksum, conditions, flag, keyRef, owner, protection, versionRef } = schema;

export function levelOfWrite(
  args: Protection & { readonly attributes?: KeyAttributes; readonly checksum?: ObjectChecksum },
): number {
  const ofChecksum = levelOfAlgorithm(args.checksum?.algorithm);
  if (ofChecksum > 1) return ofChecksum;
  if (args.cipher?.kms !== undefined) return 3;
  return (args.lock ?? args.cipher ?? args.attributes?.grants) ? 2 : 1;
}

/** `admitInline` runs on the leader, and returns `accepted` or why inline bytes are declined. */
export function keyCommands(
  keyring: Keyring,
  admitInline: () => string,
): SomeCommands<'commitKey' | 'commitKeys' | 'copyKey' | 'updateKey'> {
  const prepare = ({ data }: { readonly data: WrittenData }): undefined => {
    const admission = data.inline === undefined ? 'accepted' : admitInline();
    if (admission === 'accepted') return;
    const message = `the OM takes no inline bytes now (${admission}): write a block`;
    throw new StoreError('NotSupported', message, { details: { needsBlock: true } });
  };
  const conceal = concealCipher(keyring);
  return {
    commitKey: { ...commitKey, prepare, conceal },
    commitKeys: groupOf(commitKey, (args, rows) => {
      prepare(args);
      return conceal(args, rows);
    }),
    copyKey,
    updateKey,
  };
}

const commitKey: PreparedCommand<'commitKey', undefined> = {
  since: (args) =>
    Math.max(args.data.inline || args.ifRevision !== undefined ? 2 : 1, levelOfWrite(args)),
  parse: fields({
    ...keyRef,
    ...protection,
    owner,
    checksum,
    attributes,
    conditions,
    data: schema.keyData,
    etag: v.optional(schema.etag),
    isForm: flag,
    isCopy: flag,
    sourceTags: v.optional(schema.pairs),
    ifRevision: v.optional(count),
  }),
  prefetch: prefetchCommit,
  async apply(tx, given, { timeMs, level }) {
    const { openId } = given.data;
    const open = openId === undefined ? undefined : await tx.load(OPEN_KEYS, numberKey(openId));
    const { intent, parentId, synced } = open ?? {};
    const args = withIntent(given, intent);
    const { key, data, owner, etag, lock, cipher, conditions } = args;
    const target = [args.volume, args.bucket, key];
    return await commitData(tx, { data, target, timeMs, level }, async (claim) => {
      const bucket = requireBucket(tx, args);
      if (parentId !== undefined) await checkParent(tx, bucket, key, parentId);
      requireRevision(tx, args.ifRevision);
      if (synced !== undefined) {
        const attrs = compact(args.attributes);
        return writtenOf(await closeByWriter(tx, bucket, args, { etag, attrs, timeMs }));
      }
      const place = async () => (await findSlot(tx, bucket, key))?.rowKey ?? '';
      const content = data.inline
        ? storeInline(tx, data.inline, data.size, await place())
        : await claim();
      if (data.size === 0 && namesDirectory(bucket, key)) {
        // This is how S3 clients make a folder.
        const { slot, row } = await makeDirectory(tx, bucket, key.slice(0, -1), { owner, timeMs });
        checkConditions(slot, conditions);
        return writtenOf({ ...row, etag });
      }
      checkDefaultEncryption(bucket, cipher !== undefined);
      const source = args.sourceTags && (await findSlot(tx, bucket, key))?.row;
      if (source && source.id === conditions?.ifObjectId) {
        checkSourceTags(tx, key, source, args.sourceTags);
      }
      const size = sizeOf(data.size, cipher !== undefined);
      const sum = storedChecksum(args.checksum);
      const attrs = compact(args.attributes);
      const version = { owner, size, etag, data: content, sum, attrs, lock, cipher };
      const how = args.isForm ? 'Post' : args.isCopy ? 'Copy' : 'Put';
      const write = { key, conditions, event: `ObjectCreated:${how}`, by: args } as const;
      return await withinQuota(tx, bucket, () => writeKey(tx, bucket, write, version, timeMs));
    });
  },
  onRefusal: (tx, { data }) => discardData(tx, data),
};

export const parseKeyGroup = (args: unknown): unknown => parseGroup(args, commitKey.parse);

const copyKey: PreparedCommand<'copyKey', undefined> = {
  since: (args) => Math.max(levelOfWrite(args), args.kms === undefined ? 1 : 3),
  parse: fields({
    ...keyRef,
    ...protection,
    owner,
    attributes,
    checksum,
    conditions,
    source: v.object(versionRef),
    sourceObjectId: v.optional(count),
    sourceTags: v.optional(schema.pairs),
    kms: v.nullish(schema.kms),
  }),
  prefetch: (reader, args) =>
    readEach([args, args.source], (ref) => prefetchVersions(reader, ref, [ref])),
  async apply(tx, args, { timeMs, level }) {
    const bucket = requireBucket(tx, args);
    const from = await targetOf(tx, requireBucket(tx, args.source), args.source.key);
    const sourceRef = { ...args.source, key: from.key };
    return await withVersion(from.reader, from.bucket, sourceRef, async ({ key }, source) => {
      if (source.kind === 'directory') throw notAFile(key);
      if ((args.sourceObjectId ?? source.id) !== source.id) {
        const message = `the source ${quoted(key)} was overwritten meanwhile: copy it again`;
        throw new StoreError('PreconditionFailed', message, { details: { sourceChanged: true } });
      }
      checkSourceTags(tx, key, source, args.sourceTags);
      const isCustomers = source.cipher?.kind === 'customer';
      if (
        args.cipher === undefined ? isCustomers : !isCustomers || args.cipher.kind !== 'customer'
      ) {
        const message = "a copy needs a client's key exactly if its source has one: use current S3";
        throw new StoreError('InvalidArgument', message);
      }
      checkDefaultEncryption(bucket, source.cipher !== undefined);
      await retainContent(tx, source.data);
      // An ACL in a snapshot may have been withdrawn since.
      const isOld = from.prefix !== '' && level >= 3;
      const inherited = withGrants(source.attrs ?? {}, (grant) =>
        isOld
          ? grant.user === source.owner
          : !(isPublicGrant(grant) && blocksPublicAcls(tx, bucket)),
      );
      const version = {
        owner: args.owner,
        size: source.size,
        etag: etagOf(source),
        data: source.data,
        sum: storedChecksum(args.checksum) ?? source.sum,
        attrs: compact(args.attributes ?? inherited),
        lock: args.lock,
        cipher: args.cipher ?? cipherOfCopy(source.cipher, args.kms),
      };
      const write = { ...args, event: 'ObjectCreated:Copy', by: args } as const;
      return await withinQuota(tx, bucket, () => writeKey(tx, bucket, write, version, timeMs));
    });
  },
};

const updateKey: PreparedCommand<'updateKey', undefined> = {
  since: ({ grants }) => (grants ? 2 : 1),
  parse: fields({
    ...versionRef,
    tags: v.optional(schema.pairs),
    isPublic: flag,
    grants: schema.grants,
    modifiedMs: v.optional(schema.instant),
    ifObjectId: v.optional(count),
  }),
  prefetch: (reader, args) => prefetchVersions(reader, args, [args]),
  apply: (tx, args, { timeMs, level }) =>
    withVersion(tx, requireBucket(tx, args), args, async (slot, row) => {
      const { tags, isPublic, grants, modifiedMs = row.modifiedMs } = args;
      if (level >= 2 && (args.ifObjectId ?? row.id) !== row.id) {
        const message = `${quoted(slot.key)} was overwritten meanwhile: try again`;
        throw new StoreError('PreconditionFailed', message, { details: { s3Code: 'SlowDown' } });
      }
      const why = args.modifiedMs === undefined ? undefined : protectionOf(row, timeMs);
      if (why !== undefined) throw lockedError(why);
      const acl = isPublic !== undefined && { isPublic, grants };
      const attrs = compact({ ...row.attrs, ...(tags && { tags }), ...acl });
      if (acl) checkNotPublic(tx, slot.bucket, attrs);
      await updateVersion(tx, slot, { ...row, attrs, modifiedMs });
      if (tags || acl) await noteRights(tx, slot, { ...row, attrs });
      const change = { key: slot.key, row, by: args, timeMs };
      const tagging = `ObjectTagging:${tags?.length ? 'Put' : 'Delete'}` as const;
      if (tags) noteChange(tx, slot.bucket, { ...change, name: tagging });
      if (acl) noteChange(tx, slot.bucket, { ...change, name: 'ObjectAcl:Put' });
      return { versionId: versionIdOf(row) };
    }),
};

function withIntent<Args extends WriteIntent>(args: Args, intent: WriteIntent | undefined): Args {
  if (intent === undefined) return args;
  const early = compact(intent.attributes);
  const late = compact(args.attributes);
  const metadata = [...new Map([...(early?.metadata ?? []), ...(late?.metadata ?? [])])];
  return { ...intent, ...args, owner: intent.owner, attributes: { ...early, ...late, metadata } };
}
