/** What the store remembers about imports that are unverified or incomplete (spec: O-100i). */
import * as v from 'valibot';
import { textOfKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { type ImportRecord, isBucketOf, type OpenImport } from '../../rpc/om/imports.js';
import { findBucket } from '../state/buckets.js';
import { gapKey, recordKey, requireBucketOrImport } from '../state/imports.js';
import { IMPORT_GAPS, IMPORT_RECORDS } from '../state/tables.js';
import { importRef, lostVersions, REPAIR_LEVEL, source } from './imported-versions.js';
import { fields, type SomeCommands, type SomeQueries } from './method-types.js';
import { name, pageLimit } from './schemas.js';

const versionRef = { ...importRef, key: name, versionId: name };

export const importReviewCommands: SomeCommands<'reviewImport' | 'recordImportGap'> = {
  reviewImport: {
    since: REPAIR_LEVEL,
    parse: fields({
      source,
      subject: name,
      review: v.variant('state', [
        v.object({ state: v.picklist(['complete', 'accepted']) }),
        v.object({ state: v.literal('incomplete'), lost: lostVersions }),
      ]),
    }),
    async apply(tx, { source, subject, review }, { timeMs }) {
      const key = recordKey(source, subject);
      const record = (await tx.load(IMPORT_RECORDS, key)) ?? { finishedMs: timeMs };
      tx.put(IMPORT_RECORDS, key, { ...record, review });
      return {};
    },
  },
  recordImportGap: {
    since: REPAIR_LEVEL,
    parse: fields({ ...versionRef, state: v.picklist(['open', 'closed']) }),
    async apply(tx, args) {
      const key = gapKey(requireBucketOrImport(tx, args).id, args.key, args.versionId);
      if ((await tx.load(IMPORT_GAPS, key)) !== 'closed') tx.put(IMPORT_GAPS, key, args.state);
      return {};
    },
  },
};

function openImportOf(reader: Reader, rowKey: string, record: ImportRecord): OpenImport[] {
  const { review, fingerprint } = record;
  const isOpen = review === undefined ? fingerprint !== undefined : review.state === 'incomplete';
  if (!isOpen) return [];
  const [source = '', subject = ''] = textOfKey(rowKey).split('\0');
  if (fingerprint !== undefined) {
    const bucket = findBucket(reader, S3_VOLUME, subject);
    if (bucket === undefined || !isBucketOf(record, bucket)) return [];
  }
  const { lost } = review?.state === 'incomplete' ? review : record;
  return [{ source, subject, ...(lost && { lost: { ...lost, names: lost.names.slice(0, 1) } }) }];
}

export const importReviewQueries: SomeQueries<'getImportGap' | 'listOpenImports'> = {
  getImportGap: {
    parse: fields(versionRef),
    async run(reader, { bucketId, key, versionId }) {
      const state = await reader.load(IMPORT_GAPS, gapKey(bucketId, key, versionId));
      return state === undefined ? {} : { state };
    },
  },
  listOpenImports: {
    parse: fields({ after: v.optional(v.object({ source, subject: name })), limit: pageLimit }),
    async run(reader, { after, limit }) {
      const items: OpenImport[] = [];
      const range = after ? { from: `${recordKey(after.source, after.subject)}\0` } : {};
      const cursor = reader.scan(IMPORT_RECORDS, range);
      for (let row = await cursor.next(); row && items.length <= limit; row = await cursor.next()) {
        items.push(...openImportOf(reader, ...row));
      }
      return { items: items.slice(0, limit), isTruncated: items.length > limit };
    },
  },
};
