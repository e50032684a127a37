/**
 * Imports buckets from another store (spec: O-100 to O-100b). These commands choose ids, times and
 * locks freely, and remove locked versions. That is safe because they reach only buckets that no
 * client has ever seen.
 */

import * as v from 'valibot';
import { loopSize } from '../../common/loop-size.js';
import { numberKey, textKey, textOfKey } from '../../db/keys.js';
import type { Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { NULL_VERSION, S3_VOLUME } from '../../model/namespace.js';
import { count } from '../../rpc/control/parse.js';
import { usageOf } from '../state/buckets.js';
import { concealCipher } from '../state/ciphers.js';
import { addCount } from '../state/counters.js';
import { makeSlot } from '../state/entries.js';
import { gapKey, recordKey, requireImport } from '../state/imports.js';
import type { Keyring } from '../state/keyring.js';
import { quoted } from '../state/limits.js';
import { versionSource } from '../state/sources.js';
import {
  BUCKETS,
  type Bucket,
  childKey,
  IMPORT_GAPS,
  IMPORT_RECORDS,
  IMPORTS,
  type KeyRow,
  UPLOADS,
} from '../state/tables.js';
import { addVersion, findVersion, removeVersion } from '../state/versions.js';
import { checkSettings, type PreparedSettings, prepareSettings } from './bucket-settings.js';
import { admitBucket } from './buckets.js';
import {
  discardContent,
  importedVersion,
  importRef,
  lostVersions,
  REPAIR_LEVEL,
  source,
  takeVersion,
} from './imported-versions.js';
import {
  fields,
  type PreparedCommand,
  pageOf,
  type SomeCommands,
  type SomeQueries,
} from './method-types.js';
import { abortUpload } from './multipart.js';
import * as schema from './schemas.js';

const { flag, name, optionalName } = schema;
const LEVEL = 3;
const VERSIONS_PER_STEP = loopSize(500, 2);
/** An importer has far fewer at a time, and each of its starts aborts those that are left. */
const MAX_OPEN_UPLOADS = 10_000;

const beginImport: PreparedCommand<'beginImport', undefined> = {
  since: LEVEL,
  parse: fields({
    source,
    bucket: name,
    fingerprint: schema.text(128),
    owner: schema.owner,
    createdMs: schema.instant,
    hasVersions: v.boolean(),
    isAgain: flag,
  }),
  async apply(tx, args, { level }) {
    const { source, fingerprint, bucket: name, owner, createdMs, hasVersions } = args;
    const begun = tx.get(IMPORTS, textKey(name));
    if (begun?.source === source && begun.fingerprint === fingerprint) {
      await abortUploads(tx, begun.bucket);
      const bucketId = begun.bucket.id;
      return { bucketId, usedBytes: (await usageOf(tx, bucketId)).bytes, isNew: false };
    }
    const ids = await admitBucket(tx, { volume: S3_VOLUME, bucket: name }, level);
    if (!args.isAgain && (await tx.load(IMPORT_RECORDS, recordKey(source, name))) !== undefined) {
      const message = `the bucket ${name} was imported before: name it with --again if it is meant`;
      throw new StoreError('PreconditionFailed', message);
    }
    const bucket: Bucket = {
      ...ids,
      volume: S3_VOLUME,
      name,
      layout: 'flat',
      owner,
      createdMs,
      metadata: [],
      ...(hasVersions && { versioning: 'suspended', hasImportedIds: true }),
    };
    tx.put(IMPORTS, textKey(name), { source, fingerprint, bucket });
    return { bucketId: bucket.id, usedBytes: 0, isNew: true };
  },
};

const importVersion: PreparedCommand<'importVersion', undefined> = {
  since: ({ cipher }) => (cipher === undefined ? LEVEL : REPAIR_LEVEL),
  parse: fields(importedVersion),
  async apply(tx, args, { timeMs, level }) {
    const { key, versionId, modifiedMs, content } = args;
    const { bucket } = requireImport(tx, args);
    const { owner } = bucket;
    const slot = await makeSlot(tx, bucket, key, { owner, timeMs });
    if (versionId !== undefined && (await findVersion(tx, slot, versionId)) !== undefined) {
      await discardContent(tx, args);
      return {};
    }
    const isNull = versionId === NULL_VERSION;
    if (bucket.versioning === undefined && (!isNull || content.kind === 'marker')) {
      const message = `the import of ${bucket.name} has begun without versions: begin it again`;
      throw new StoreError('InvalidArgument', message);
    }
    if (((await findVersion(tx, slot))?.ms ?? 0) > modifiedMs) {
      const message = `${quoted(key)} has a later version already: run one import at a time`;
      throw new StoreError('PreconditionFailed', message);
    }
    const version = await takeVersion(tx, slot, args, { timeMs, level });
    // An earlier attempt may have left it out.
    const gap = gapKey(bucket.id, key, versionId ?? '');
    if (await tx.load(IMPORT_GAPS, gap)) tx.delete(IMPORT_GAPS, gap);
    const target = isNull ? bucket : { ...bucket, versioning: 'enabled' as const };
    await addVersion(tx, { ...slot, bucket: target }, version, modifiedMs);
    return {};
  },
  onRefusal: discardContent,
};

const discardImport: PreparedCommand<'discardImport', undefined> = {
  since: LEVEL,
  parse: fields({ ...importRef, key: optionalName }),
  async apply(tx, args, { timeMs }) {
    const { bucket } = requireImport(tx, args);
    const versions = await versionSource(tx, bucket, textKey(args.key ?? ''), undefined);
    const page: { key: string; row: KeyRow }[] = [];
    while (page.length < VERSIONS_PER_STEP) {
      const entry = await versions.next();
      const key = entry && textOfKey(entry.name);
      if (entry === undefined || key === undefined || (args.key ?? key) !== key) break;
      page.push({ key, row: entry.row });
    }
    for (const { key, row } of page) {
      const slot = await makeSlot(tx, bucket, key, { owner: bucket.owner, timeMs });
      await removeVersion(tx, slot, { ...row, lock: undefined }, timeMs);
    }
    const isDone = page.length < VERSIONS_PER_STEP;
    if (isDone && args.key === undefined) {
      await abortUploads(tx, bucket);
      tx.delete(IMPORTS, textKey(bucket.name));
      addCount(tx, 'buckets', -1);
    }
    return { isDone };
  },
};

const finishImport: PreparedCommand<'finishImport', PreparedSettings> = {
  since: LEVEL,
  parse: fields({
    ...importRef,
    settings: v.omit(schema.bucketSettings, ['snapshotSchedule']),
    objects: count,
    lost: v.optional(lostVersions),
    isCheck: flag,
  }),
  prepare: ({ bucket, settings }) => prepareSettings(bucket, settings),
  async apply(tx, args, { timeMs, level, prepared }) {
    const { settings, objects, lost } = args;
    const { source, fingerprint, bucket: hidden } = requireImport(tx, args);
    const bucket = { ...hidden, ...settings };
    checkSettings(tx, bucket, settings, prepared);
    if (args.isCheck) return {};
    const { keys } = await usageOf(tx, bucket.id);
    if (keys !== objects) {
      const what = `the import of ${bucket.name} has ${keys} objects and not ${objects}`;
      throw new StoreError('PreconditionFailed', `${what}: repeat it, one import at a time`);
    }
    await abortUploads(tx, bucket);
    tx.delete(IMPORTS, textKey(bucket.name));
    tx.put(BUCKETS, childKey(bucket.volumeId, bucket.name), bucket);
    const id = level >= REPAIR_LEVEL && { bucketId: bucket.id };
    const record = { finishedMs: timeMs, fingerprint, ...(lost && { lost }), ...id };
    tx.put(IMPORT_RECORDS, recordKey(source, bucket.name), record);
    return {};
  },
};

async function abortUploads(tx: Transaction, bucket: Bucket): Promise<void> {
  const uploads = await tx.scan(UPLOADS, { prefix: numberKey(bucket.id) }).take(MAX_OPEN_UPLOADS);
  for (const [, upload] of uploads) await abortUpload(tx, bucket, upload);
}

export const importCommands = (
  keyring: Keyring,
): SomeCommands<
  'beginImport' | 'importVersion' | 'discardImport' | 'finishImport' | 'recordImport'
> => ({
  beginImport,
  importVersion: { ...importVersion, conceal: concealCipher(keyring) },
  discardImport,
  finishImport,
  recordImport: {
    since: LEVEL,
    parse: fields({ source, subject: name }),
    async apply(tx, { source, subject }, { timeMs }) {
      const key = recordKey(source, subject);
      tx.put(IMPORT_RECORDS, key, (await tx.load(IMPORT_RECORDS, key)) ?? { finishedMs: timeMs });
      return {};
    },
  },
});

export const importQueries: SomeQueries<'listImports' | 'getImportRecord'> = {
  listImports: {
    parse: fields({ after: optionalName, limit: schema.pageLimit }),
    run: (reader, { after = '', limit }) =>
      pageOf(reader.scan(IMPORTS, { from: `${textKey(after)}\0` }), limit, (row) => ({
        bucket: row.bucket.name,
        bucketId: row.bucket.id,
        source: row.source,
        fingerprint: row.fingerprint,
      })),
  },
  getImportRecord: {
    parse: fields({ source, subject: name }),
    async run(reader, { source, subject }) {
      const record = await reader.load(IMPORT_RECORDS, recordKey(source, subject));
      return record === undefined ? {} : { record };
    },
  },
};
