import * as v from 'valibot';
import { ConfirmationRequired, ConsoleError } from '../errors.js';
import type { Backend } from '../server/app.js';
import { name, prefix } from '../server/call.js';
import type { StoreSession } from './session.js';

/** The store checks the ranges, and says what they are. */
const whole = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const maybe = v.optional(v.nullable(whole), null);
const mode = v.picklist(['GOVERNANCE', 'COMPLIANCE']);
const rule = v.strictObject({
  id: name,
  isEnabled: v.boolean(),
  // It has no default: a rule that has lost its prefix must not expire the whole bucket.
  prefix: v.pipe(v.string(), v.maxLength(4096)),
  expireAfterDays: maybe,
  expiresDeleteMarkers: v.optional(v.boolean(), false),
  noncurrentDays: maybe,
  keptVersions: maybe,
  abortUploadsAfterDays: maybe,
});
const block = v.strictObject({
  blockPublicAcls: v.boolean(),
  ignorePublicAcls: v.boolean(),
  blockPublicPolicy: v.boolean(),
  restrictPublicBuckets: v.boolean(),
});
const defaultRetention = v.nullable(
  v.union([v.strictObject({ mode, days: whole }), v.strictObject({ mode, years: whole })]),
);
const quota = v.strictObject({ bytes: v.nullable(whole), objects: v.nullable(whole) });
const versioning = v.picklist(['enabled', 'suspended']);

const words = v.array(name);
const corsRule = v.strictObject({
  id: v.exactOptional(v.pipe(v.string(), v.maxLength(255))),
  allowedOrigins: words,
  allowedMethods: words,
  allowedHeaders: words,
  exposeHeaders: words,
  maxAgeSeconds: v.exactOptional(v.pipe(whole, v.maxValue(2 ** 31 - 1))),
});
const eventRule = v.strictObject({ webhook: name, events: words, prefix, suffix: prefix });
const tags = v.array(v.strictTuple([v.string(), v.string()]));

const REQUEST = v.strictObject({
  bucket: name,
  revision: name,
  confirm: v.optional(v.boolean(), false),
  change: v.variant('action', [
    v.strictObject({ action: v.literal('setPolicy'), policy: v.nullable(v.string()) }),
    v.strictObject({ action: v.literal('removePublicGrants') }),
    v.strictObject({ action: v.literal('setPublicAccessBlock'), block }),
    v.strictObject({ action: v.literal('setVersioning'), versioning }),
    v.strictObject({ action: v.picklist(['addRule', 'editRule']), rule }),
    v.strictObject({
      action: v.picklist(['enableRule', 'disableRule', 'deleteRule']),
      id: v.string(),
    }),
    v.strictObject({ action: v.literal('setLock'), defaultRetention }),
    v.strictObject({ action: v.literal('setEncryption'), isEncrypted: v.boolean() }),
    v.strictObject({ action: v.literal('setRedundancy'), policy: v.nullable(name) }),
    v.strictObject({ action: v.literal('setCors'), rules: v.array(corsRule) }),
    v.strictObject({ action: v.literal('addEventRule'), rule: eventRule }),
    v.strictObject({ action: v.literal('deleteEventRule'), index: whole }),
    v.strictObject({ action: v.literal('setTags'), tags }),
    v.strictObject({ action: v.literal('setQuota'), quota }),
  ]),
});

const unsupported = (): ConsoleError =>
  new ConsoleError('NotFound', 'This store does not offer its settings here. Use an S3 client.');

export function settingsRoutes(): Backend<StoreSession>['routes'] {
  /** The changes of a bucket run one at a time, so that each sees the revision of the last. */
  const lastChanges = new Map<string, Promise<unknown>>();
  async function serially<Result>(bucket: string, run: () => Promise<Result>): Promise<Result> {
    // The request of the earlier change reports its failure.
    const result = (lastChanges.get(bucket) ?? Promise.resolve()).then(run, run);
    lastChanges.set(bucket, result);
    try {
      return await result;
    } finally {
      if (lastChanges.get(bucket) === result) lastChanges.delete(bucket);
    }
  }
  return {
    'GET /api/store/settings': async (call, session) => {
      const account = await session.account(call.connection);
      if (account.readSettings === undefined) throw unsupported();
      return await account.readSettings(call.query({ bucket: name }).bucket);
    },
    'POST /api/store/settings': async (call, session) => {
      const request = await call.json(REQUEST);
      const { bucket } = request;
      const account = await session.account(call.connection);
      const { warning } = await serially(
        bucket,
        () => account.changeSetting?.(request) ?? Promise.reject(unsupported()),
      );
      if (warning !== undefined) throw new ConfirmationRequired(warning);
    },
  };
}
