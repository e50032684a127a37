/** The parts from which the arguments of the OM's methods are checked. */

import * as v from 'valibot';
import { MAX_POLICY_BYTES } from '../../model/access/policy.js';
import { MAX_BLOCK_BYTES } from '../../model/blocks.js';
import { EVENT_NAMES, namesEvent } from '../../model/events.js';
import { decodeInline, MAX_INLINE_BYTES } from '../../model/inline.js';
import { ALGORITHMS, CHECKSUM_BYTES } from '../../model/multipart-checksums.js';
import { MAX_SCHEDULED_SNAPSHOTS, MIN_SNAPSHOT_INTERVAL_MS } from '../../model/snapshots.js';
import type { WrittenData } from '../../rpc/api/om-api.js';
import { count, redundancy } from '../../rpc/control/parse.js';
import {
  MAX_BLOCKS_PER_KEY,
  MAX_GRANTS,
  MAX_PAGE_ITEMS,
  MAX_PAIRS_CHARACTERS,
  MAX_RULES_CHARACTERS,
} from '../state/limits.js';

const LONE_SURROGATE = /\p{Surrogate}/u;

export const between = (least: number, most: number) =>
  v.pipe(v.number(), v.safeInteger(), v.minValue(least), v.maxValue(most));
export const listOf = <Item extends v.GenericSchema>(item: Item, most: number) =>
  v.pipe(v.array(item), v.maxLength(most));
export const text = (most: number) =>
  v.pipe(
    v.string(),
    v.maxLength(most),
    v.check((value) => !LONE_SURROGATE.test(value), 'expected well-formed Unicode'),
  );

export const flag = v.optional(v.boolean());
/** Generous: a name that breaks the rules is `InvalidName` in a write, and not found in a read. */
export const name = text(4096);
export const optionalName = v.optional(name);
export const owner = text(256);
export const etag = text(256);
export const etags = v.optional(listOf(text(1024), 100));
export const pageLimit = between(0, MAX_PAGE_ITEMS);
/** Up to the last instant that a `Date` can show. */
export const instant = between(0, 8.64e15);

export const pairs = v.pipe(
  listOf(v.strictTuple([v.string(), v.string()]), 2048),
  v.check(
    (list) => list.reduce((sum, [a, b]) => sum + a.length + b.length, 0) <= MAX_PAIRS_CHARACTERS,
    `expected at most ${MAX_PAIRS_CHARACTERS} characters of names and values`,
  ),
);

export const caller = { accessKeyId: optionalName, accessKeySerial: v.optional(count) };
export const bucketRef = {
  volume: name,
  bucket: name,
  bucketId: v.optional(count),
  ...caller,
  sourceIp: v.optional(text(64)),
};
export const keyRef = { ...bucketRef, key: name };
export const versionRef = { ...keyRef, versionId: optionalName };
export const uploadRef = { ...keyRef, uploadId: name };
export const pageArgs = { prefix: optionalName, after: optionalName, limit: pageLimit };
export const listArgs = { ...bucketRef, ...pageArgs, delimiter: optionalName };

export const conditions = v.optional(
  v.object({ ifMatch: etags, ifNoneMatch: etags, ifObjectId: v.optional(count) }),
);

const permission = v.picklist(['READ', 'WRITE', 'READ_ACP', 'WRITE_ACP', 'FULL_CONTROL']);
const group = v.picklist(['AllUsers', 'AuthenticatedUsers', 'LogDelivery']);
export const grants = v.optional(
  listOf(
    v.union([v.strictObject({ user: owner, permission }), v.strictObject({ group, permission })]),
    MAX_GRANTS,
  ),
);
export const policy = v.optional(text(MAX_POLICY_BYTES));

const retentionMode = v.picklist(['GOVERNANCE', 'COMPLIANCE']);
export const retention = v.object({ mode: retentionMode, untilMs: instant });
export const kms = v.object({ keyId: text(2048), hasBucketKey: flag });
export const protection = {
  lock: v.optional(v.object({ retention: v.optional(retention), hasLegalHold: flag })),
  cipher: v.optional(
    v.object({ kind: v.picklist(['store', 'customer']), key: text(256), kms: v.optional(kms) }),
  ),
};

export const attributes = v.optional(
  v.object({
    headers: v.optional(pairs),
    metadata: v.optional(pairs),
    tags: v.optional(pairs),
    isPublic: flag,
    grants,
  }),
);

export const algorithm = v.picklist(ALGORITHMS);
export const checksumType = v.picklist(['FULL_OBJECT', 'COMPOSITE']);
export const checksum = v.optional(
  v.pipe(
    v.object({ algorithm, type: checksumType, value: text(96) }),
    v.check(({ algorithm, value }) => {
      const digits = /^([A-Za-z0-9+/]+)={0,2}(?:-\d{1,5})?$/.exec(value)?.[1]?.length;
      return digits === Math.ceil((CHECKSUM_BYTES[algorithm] * 4) / 3);
    }, 'expected the base64 of a checksum of that algorithm'),
  ),
);

export const block = v.object({
  containerId: count,
  localId: count,
  length: between(0, MAX_BLOCK_BYTES),
  commitSequenceId: count,
  digest: v.optional(between(1, 2 ** 32 - 1)),
});

export const writtenData = v.pipe(
  v.object({
    size: count,
    blocks: listOf(block, MAX_BLOCKS_PER_KEY),
    openId: v.optional(count),
    leaseId: v.optional(count),
  }),
  v.check(
    ({ size, blocks }) => blocks.reduce((sum, { length }) => sum + length, 0) === size,
    'expected the lengths of the blocks to add up to the size',
  ),
  v.check(
    ({ blocks, openId, leaseId }) =>
      leaseId === undefined
        ? openId !== undefined || blocks.length === 0
        : openId === undefined && blocks.length <= 1,
    'expected the blocks of one open key, or one block of a lease',
  ),
);

const inlineData = v.pipe(
  v.object({
    size: between(1, MAX_INLINE_BYTES),
    blocks: listOf(block, 0),
    inline: v.object({
      base64: v.pipe(v.string(), v.maxLength(2 * MAX_INLINE_BYTES)),
      digest: count,
    }),
  }),
  v.check(
    ({ size, inline }) => decodeInline(inline)?.length === size,
    'expected inline bytes of that size and digest',
  ),
);

export const keyData = v.lazy((data) =>
  (data as Partial<WrittenData> | null | undefined)?.inline === undefined
    ? writtenData
    : inlineData,
);

export const exclusions = v.optional(
  v.object({
    containerIds: v.optional(listOf(count, 1000)),
    pipelineIds: v.optional(listOf(text(64), 1000)),
    nodeIds: v.optional(listOf(text(64), 1000)),
  }),
);

export const quota = v.object({ bytes: v.optional(count), keys: v.optional(count) });

const rulesOf = <Rule extends v.GenericSchema>(rule: Rule, most: number) =>
  v.pipe(
    listOf(rule, most),
    v.check(
      (rules) => JSON.stringify(rules).length <= MAX_RULES_CHARACTERS,
      `expected at most ${MAX_RULES_CHARACTERS} characters of rules`,
    ),
  );

const words = listOf(text(1024), 1000);
const corsRule = v.object({
  id: v.optional(text(255)),
  allowedOrigins: words,
  allowedMethods: words,
  allowedHeaders: words,
  exposeHeaders: words,
  maxAgeSeconds: v.optional(count),
});

const days = between(1, 2 ** 31 - 1);
const lifecycleRule = v.object({
  id: text(255),
  isEnabled: v.boolean(),
  filter: v.object({
    form: v.picklist(['prefix', 'filter', 'and']),
    prefix: optionalName,
    tags: v.optional(pairs),
    sizeGreaterThan: v.optional(count),
    sizeLessThan: v.optional(count),
  }),
  expiration: v.optional(
    v.object({ days: v.optional(days), dateMs: v.optional(instant), expiredDeleteMarker: flag }),
  ),
  noncurrentExpiration: v.optional(
    v.union([
      v.object({ days, newerVersions: v.optional(count) }),
      v.object({ days: v.literal(0), newerVersions: between(1, 2 ** 31 - 1) }),
    ]),
  ),
  abortUploadsAfterDays: v.optional(days),
});

export const webhookName = v.pipe(
  v.string(),
  v.check(
    (one) => /^[\w.-]{1,64}$/.test(one),
    'expected 1 to 64 letters, digits or characters of "_.-"',
  ),
);
const eventPattern = v.pipe(
  v.string(),
  v.check(
    (pattern) => EVENT_NAMES.some((one) => namesEvent(pattern, one)),
    'expected an event that this store has, such as s3:ObjectCreated:*',
  ),
);
const notificationRule = v.object({
  id: text(255),
  webhook: webhookName,
  events: v.pipe(listOf(eventPattern, 32), v.minLength(1)),
  prefix: v.optional(text(1024)),
  suffix: v.optional(text(1024)),
  target: v.optional(v.strictTuple([v.picklist(['Queue', 'Topic', 'CloudFunction']), text(256)])),
});
const defaultRetention = v.union([
  v.strictObject({ mode: retentionMode, days: between(1, 36_500) }),
  v.strictObject({ mode: retentionMode, years: between(1, 100) }),
]);

export const bucketSettings = v.object({
  versioning: v.optional(v.picklist(['enabled', 'suspended'])),
  isPublic: flag,
  tags: v.optional(pairs),
  cors: v.optional(rulesOf(corsRule, 100)),
  lifecycle: v.optional(rulesOf(lifecycleRule, 1000)),
  quota: v.optional(quota),
  objectOwnership: v.optional(
    v.picklist(['ObjectWriter', 'BucketOwnerPreferred', 'BucketOwnerEnforced']),
  ),
  grants,
  policy,
  publicAccessBlock: v.optional(
    v.object({
      blockPublicAcls: v.boolean(),
      ignorePublicAcls: v.boolean(),
      blockPublicPolicy: v.boolean(),
      restrictPublicBuckets: v.boolean(),
    }),
  ),
  objectLock: v.optional(v.object({ defaultRetention: v.optional(defaultRetention) })),
  isEncrypted: flag,
  encryptionRule: v.optional(
    v.object({ isKms: flag, keyId: v.optional(text(2048)), hasBucketKey: flag }),
  ),
  notifications: v.optional(listOf(notificationRule, 100)),
  redundancy: v.optional(redundancy),
  snapshotSchedule: v.optional(
    v.object({
      intervalMs: between(MIN_SNAPSHOT_INTERVAL_MS, Number.MAX_SAFE_INTEGER),
      keep: between(1, MAX_SCHEDULED_SNAPSHOTS),
    }),
  ),
});
