/** Writes and reads single keys. */
import * as v from 'valibot';
import { textKey } from '../../db/keys.js';
import { StoreError } from '../../model/errors.js';
import type { KeyAttributes } from '../../model/namespace.js';
import type { WriteIntent } from '../../rpc/om-api.js';
import { count } from '../../rpc/parse.js';
import { commitData, discardData, openKeyOf } from '../state/allocations.js';
import { bucketInfo, findBucket, requireBucket, withinQuota } from '../state/buckets.js';
import { retainContent } from '../state/content.js';
import { checkParent, findSlot, namesDirectory, notAFile } from '../state/entries.js';
import { etagOf, keyInfoOf, storedChecksum, writtenOf } from '../state/key-rows.js';
import { checkConditions, withVersion, writeKey } from '../state/key-writes.js';
import { quoted } from '../state/limits.js';
import { ACCESS_KEYS, type KeyRow } from '../state/tables.js';
import { findVersion, updateVersion, versionIdOf } from '../state/versions.js';
import { makeDirectory } from './directories.js';
import { fields, type SomeCommands, type SomeQueries } from './method-types.js';
import * as schema from './schemas.js';

const { attributes, checksum, conditions, flag, keyRef, optionalName, owner, versionRef } = schema;

export const keyCommands: SomeCommands<'commitKey' | 'copyKey' | 'updateKey'> = {
  commitKey: {
    parse: fields({
      ...keyRef,
      data: schema.writtenData,
      owner,
      etag: v.optional(schema.etag),
      checksum,
      attributes,
      conditions,
    }),
    apply(tx, given, { timeMs, level }) {
      const { intent, parentId } = openKeyOf(tx, given.data) ?? {};
      const args = withIntent(given, intent);
      const { key, data, owner, etag } = args;
      const target = [args.volume, args.bucket, key];
      return commitData(tx, { data, target, timeMs, level }, (claim) => {
        const bucket = requireBucket(tx, args);
        if (parentId !== undefined) checkParent(tx, bucket, key, parentId);
        const content = claim();
        if (data.size === 0 && namesDirectory(bucket, key)) {
          // This is how S3 clients make a folder.
          const { slot, row } = makeDirectory(tx, bucket, key.slice(0, -1), { owner, timeMs });
          checkConditions(slot, args.conditions);
          return writtenOf({ ...row, etag });
        }
        const sum = storedChecksum(args.checksum);
        const attrs = compact(args.attributes);
        const version = { owner, size: data.size, etag, data: content, sum, attrs };
        return withinQuota(tx, bucket, () => writeKey(tx, bucket, args, version, timeMs));
      });
    },
    onRefusal: (tx, { data }) => discardData(tx, data),
  },
  copyKey: {
    parse: fields({
      ...keyRef,
      source: v.object(versionRef),
      sourceObjectId: v.optional(count),
      owner,
      attributes,
      checksum,
      conditions,
    }),
    apply(tx, args, { timeMs }) {
      const bucket = requireBucket(tx, args);
      return withVersion(tx, requireBucket(tx, args.source), args.source, ({ key }, source) => {
        if (source.kind === 'directory') throw notAFile(key);
        if ((args.sourceObjectId ?? source.id) !== source.id) {
          const message = `the source ${quoted(key)} was overwritten meanwhile: copy it again`;
          throw new StoreError('PreconditionFailed', message, { details: { sourceChanged: true } });
        }
        retainContent(tx, source.data);
        const version = {
          owner: args.owner,
          size: source.size,
          etag: etagOf(source),
          data: source.data,
          sum: storedChecksum(args.checksum) ?? source.sum,
          attrs: compact(args.attributes ?? source.attrs),
        };
        return withinQuota(tx, bucket, () => writeKey(tx, bucket, args, version, timeMs));
      });
    },
  },
  updateKey: {
    parse: fields({
      ...versionRef,
      tags: v.optional(schema.pairs),
      isPublic: flag,
      modifiedMs: v.optional(schema.instant),
    }),
    apply: (tx, args) =>
      withVersion(tx, requireBucket(tx, args), args, (slot, row) => {
        const { tags, isPublic, modifiedMs = row.modifiedMs } = args;
        const changes = { ...(tags && { tags }), ...(isPublic !== undefined && { isPublic }) };
        const attrs = compact({ ...row.attrs, ...changes });
        updateVersion(tx, slot, { ...row, attrs, modifiedMs });
        return { versionId: versionIdOf(row) };
      }),
  },
};

export const keyQueries: SomeQueries<'getKey' | 'lookup'> = {
  getKey: {
    parse: fields({ ...versionRef, withBlocks: v.boolean() }),
    run(reader, args) {
      const bucket = requireBucket(reader, args);
      if (args.key === '') {
        const { id, createdMs: ms, owner } = bucket;
        return keyInfoOf(reader, '', { id, ms, owner, size: 0, kind: 'directory' }, false);
      }
      return withVersion(reader, bucket, args, ({ key }, row) =>
        keyInfoOf(reader, key, row, args.withBlocks),
      );
    },
  },
  lookup: {
    parse: fields({
      accessKeyId: optionalName,
      volume: schema.name,
      bucket: optionalName,
      key: optionalName,
      versionId: optionalName,
      withBlocks: flag,
    }),
    run(reader, { accessKeyId, volume, bucket: name, key, versionId, withBlocks = false }) {
      const accessKey =
        accessKeyId === undefined ? undefined : reader.get(ACCESS_KEYS, textKey(accessKeyId));
      const bucket = name === undefined ? undefined : findBucket(reader, volume, name);
      const result = {
        ...(accessKey && { accessKey }),
        ...(bucket && { bucket: bucketInfo(reader, bucket) }),
      };
      const slot = bucket && key !== undefined ? findSlot(reader, bucket, key) : undefined;
      // For S3 a directory exists only under its name with a slash.
      if (slot === undefined || (slot.row?.kind === 'directory' && slot.key === key)) return result;
      const withKey = (row: KeyRow | undefined) =>
        row ? { ...result, key: keyInfoOf(reader, slot.key, row, withBlocks) } : result;
      const found = findVersion(reader, slot, versionId);
      return found instanceof Promise ? found.then(withKey) : withKey(found);
    },
  },
};

function withIntent<Args extends WriteIntent>(args: Args, intent: WriteIntent | undefined): Args {
  if (intent === undefined) return args;
  const [early, late] = [compact(intent.attributes), compact(args.attributes)];
  const metadata = [...new Map([...(early?.metadata ?? []), ...(late?.metadata ?? [])])];
  return { ...intent, ...args, owner: intent.owner, attributes: { ...early, ...late, metadata } };
}

/** Leaves out what is empty, to keep the row small. */
export function compact(attributes: KeyAttributes = {}): KeyAttributes | undefined {
  const kept = Object.entries(attributes).filter(([, value]) => value === true || value.length > 0);
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}
