import * as v from 'valibot';
import { ConfirmationRequired } from '../errors.js';
import { count, cursor, name, prefix } from '../server/call.js';
import { offered, type Routes, withAccount, withBody } from './session.js';

const flag = v.optional(v.boolean(), false);
const queryFlag = v.pipe(
  v.optional(v.picklist(['true', 'false']), 'false'),
  v.transform((text) => text === 'true'),
);
const key = { bucket: name, key: name };
const seen = { ...key, revision: name };
export const object = { ...key, versionId: v.optional(name) };

const LIST = {
  bucket: name,
  prefix,
  cursor,
  limit: count(1, 1000, 100),
  versions: queryFlag,
  deleted: queryFlag,
  search: prefix,
  order: v.optional(
    v.picklist(['name', 'nameDescending', 'newest', 'oldest', 'largest', 'smallest']),
    'name',
  ),
};
const NEW_BUCKET = v.strictObject({ name, isVersioned: flag, redundancy: v.optional(name) });
const RETENTION = v.strictObject({
  mode: v.picklist(['GOVERNANCE', 'COMPLIANCE']),
  untilMs: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(Date.UTC(9999, 0))),
});
const CHANGE = v.variant('action', [
  v.strictObject({ action: v.literal('restore'), ...key, versionId: name }),
  v.strictObject({ action: v.literal('rename'), ...key, to: name }),
  v.strictObject({
    action: v.literal('setTags'),
    ...seen,
    tags: v.array(v.strictTuple([v.string(), v.string()])),
  }),
  v.strictObject({ action: v.literal('setLegalHold'), ...seen, isOn: v.boolean() }),
  v.strictObject({
    action: v.literal('setRetention'),
    ...seen,
    retention: v.nullable(RETENTION),
    bypass: flag,
    confirm: flag,
  }),
]);
const BATCH = v.variant('action', [
  // The path cannot be empty: a request that has lost it must not delete the whole bucket.
  v.strictObject({
    action: v.picklist(['delete', 'hide', 'undelete', 'purge']),
    bucket: name,
    path: name,
    cursor,
  }),
  v.strictObject({ action: v.literal('empty'), bucket: name, cursor }),
]);

export const OBJECT_ROUTES: Routes = {
  'GET /api/store/buckets': withAccount((account, call) => {
    const query = call.query({ prefix, cursor });
    return account.listBuckets(query.prefix, query.cursor);
  }),
  'POST /api/store/buckets': withBody(NEW_BUCKET, (account, bucket) =>
    account.createBucket(bucket.name, bucket.isVersioned, bucket.redundancy),
  ),
  'DELETE /api/store/buckets': withAccount((account, call) =>
    account.deleteBucket(call.query({ name }).name),
  ),
  'GET /api/store/objects': withAccount((account, call) => account.listObjects(call.query(LIST))),
  'POST /api/store/objects': withBody(BATCH, (account, batch) =>
    offered(account.changeBatch?.({ path: '', ...batch })),
  ),
  'GET /api/store/object': withAccount((account, call) => account.describeObject(call.query(key))),
  'POST /api/store/object': withBody(CHANGE, (account, change) => {
    if (
      change.action === 'setRetention' &&
      change.retention?.mode === 'COMPLIANCE' &&
      !change.confirm
    ) {
      const until = new Date(change.retention.untilMs).toUTCString();
      throw new ConfirmationRequired(
        `Until ${until}, not even an administrator can delete this version or undo this.`,
      );
    }
    return offered(account.changeObject?.(change));
  }),
  'DELETE /api/store/object': withAccount((account, call) =>
    account.deleteObject(call.query(object)),
  ),
  'GET /api/store/replicas': withAccount((account, call) =>
    account.locateObject(call.query(object)),
  ),
};
