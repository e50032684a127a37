/** Draws the settings of a bucket, and writes each document as the store would return it. */

import { WEBHOOK } from '../../model/events.js';
import { isoDate, xml } from '../../model/formats.js';
import type { LifecycleRule, NotificationRule, Settings, Statement } from '../../model/state.js';
import type { Draws } from './draws.js';

export interface DrawnSetting {
  readonly meaning: unknown;
  readonly body: string;
}

/** Without a bucket, it is the policy of an access key, and names every bucket. */
export function policyText(statements: readonly Statement[], bucket: string | undefined): string {
  const arn = `arn:aws:s3:::${bucket ?? '*'}`;
  const Statement = statements.map(({ effect, user, actions, prefix, color, listed }) => ({
    Effect: effect,
    Principal: bucket && (user === '*' ? '*' : { AWS: `arn:aws:iam:::user/${user}` }),
    Action: actions.map((action) => `s3:${action}`),
    Resource: [...(bucket || prefix === '' ? [arn] : []), `${arn}/${prefix}*`],
    ...(color && { Condition: { StringEquals: { 's3:ExistingObjectTag/color': color } } }),
    ...(listed && { Condition: { StringLike: { 's3:prefix': `${listed}*` } } }),
  }));
  return JSON.stringify({ Version: '2012-10-17', Statement });
}

const ACTIONS = [
  ['*'],
  ['Get*', 'List*'],
  ['GetObject', 'ListBucket'],
  ['GetObject', 'PutObject', 'DeleteObject'],
  ['GetObjectVersion', 'DeleteObjectVersion', 'ListBucketVersions'],
  ['PutObject*', 'AbortMultipartUpload'],
  ['GetObjectTagging', 'PutObjectTagging', 'BypassGovernanceRetention'],
];

function drawStatement(draw: Draws): Statement {
  const effect = draw.chance(70) ? 'Allow' : 'Deny';
  const user = draw.one(effect === 'Allow' ? ['*', 'bob', 'bob'] : ['*', 'bob', 'ann']);
  const base = { effect, user, prefix: draw.one(['', '', 'a', 'a/', 'b']) } as const;
  if (draw.chance(15)) return { ...base, actions: ['GetObject'], color: draw.color() };
  if (draw.chance(15)) return { ...base, actions: ['ListBucket'], listed: 'a' };
  // A denial of everything to everyone would leave little to check.
  return { ...base, actions: draw.one(ACTIONS.slice(effect === 'Deny' && user === '*' ? 4 : 0)) };
}

function drawLifecycleRule(draw: Draws, id: string): LifecycleRule {
  const base = { id, isEnabled: draw.chance(85), prefix: draw.one(['', 'a', 'a/', 'b']) };
  const filter = draw.one([{}, { color: draw.color() }, { largerThan: 40 }, { smallerThan: 40 }]);
  return draw.one([
    { ...base, ...filter, days: draw.one([1, 2, 400]) },
    { ...base, ...filter, dateMs: Date.UTC(draw.one([1990, 2150]), 0) },
    { ...base, ...filter, noncurrentDays: 1, newerVersions: draw.maybe(50, 1 + draw.below(2)) },
    { ...base, prefix: '', noncurrentDays: 1, newerVersions: 1 + draw.below(3) },
    { ...base, removesMarkers: true, noncurrentDays: draw.maybe(50, 1) },
    { ...base, uploadDays: draw.one([1, 30]) },
  ]);
}

function lifecycleFields(rule: LifecycleRule): object {
  const { color, days, dateMs, removesMarkers, noncurrentDays, uploadDays } = rule;
  const And = {
    Prefix: rule.prefix,
    Tag: color && { Key: 'color', Value: color },
    ObjectSizeGreaterThan: rule.largerThan,
    ObjectSizeLessThan: rule.smallerThan,
  };
  const date = dateMs && isoDate(dateMs);
  return {
    ID: rule.id,
    Filter: { And },
    Status: rule.isEnabled ? 'Enabled' : 'Disabled',
    Expiration: (days ?? date ?? removesMarkers) && {
      Days: days,
      Date: date,
      ExpiredObjectDeleteMarker: removesMarkers,
    },
    NoncurrentVersionExpiration: noncurrentDays && {
      NoncurrentDays: noncurrentDays,
      NewerNoncurrentVersions: rule.newerVersions,
    },
    AbortIncompleteMultipartUpload: uploadDays && { DaysAfterInitiation: uploadDays },
  };
}

const EVENTS = [
  ['ObjectCreated:*', 'ObjectRemoved:*', 'LifecycleExpiration:*'],
  ['ObjectCreated:Put', 'ObjectRemoved:DeleteMarkerCreated'],
  ['ObjectCreated:Copy', 'ObjectCreated:CompleteMultipartUpload', 'ObjectRemoved:Delete'],
  ['ObjectTagging:*', 'ObjectAcl:Put', 'ObjectCreated:Post'],
];

function notificationFields({ id, isMinio, events, prefix, suffix }: NotificationRule): object {
  const FilterRule = [
    { Name: 'prefix', Value: prefix },
    { Name: 'suffix', Value: suffix },
  ];
  return {
    Id: id,
    Queue: isMinio ? `arn:minio:sqs::${WEBHOOK.name}:webhook` : `arn:aws:sqs:::${WEBHOOK.name}`,
    Event: events.map((name) => `s3:${name}`),
    Filter: { S3Key: { FilterRule } },
  };
}

const drawn = (meaning: unknown, document: object): DrawnSetting => ({
  meaning,
  body: xml(document),
});

export interface SettingKind {
  readonly subresource: string;
  readonly weight: number;
  /** How many of its changes delete it. */
  readonly deletePercent: number;
  draw(draw: Draws, bucket: string): DrawnSetting;
}

export const SETTING_KINDS: { readonly [Name in keyof Settings]: SettingKind } = {
  versioning: {
    subresource: 'versioning',
    weight: 10,
    deletePercent: 0,
    draw(draw) {
      const Status = draw.chance(55) ? 'Enabled' : 'Suspended';
      return drawn(Status, { VersioningConfiguration: { Status } });
    },
  },
  tags: {
    subresource: 'tagging',
    weight: 3,
    deletePercent: 30,
    draw(draw) {
      const tags = { team: draw.color(), ...draw.tags() };
      return { meaning: tags, body: draw.tagging(tags) };
    },
  },
  cors: {
    subresource: 'cors',
    weight: 4,
    deletePercent: 30,
    draw(draw) {
      const rules = draw.some(2, (at) => ({
        origin: draw.one(['*', 'https://a*', 'https://b.test']),
        methods: draw.one([['GET'], ['PUT', 'HEAD'], ['GET', 'PUT', 'DELETE']]),
        maxAgeSeconds: 10 + at,
      }));
      const CORSRule = rules.map(({ origin, methods, maxAgeSeconds }) => ({
        AllowedOrigin: origin,
        AllowedMethod: methods,
        MaxAgeSeconds: maxAgeSeconds,
      }));
      return drawn(rules, { CORSConfiguration: { CORSRule } });
    },
  },
  lifecycle: {
    subresource: 'lifecycle',
    weight: 6,
    deletePercent: 15,
    draw(draw) {
      const rules = draw.some(4, (at) => drawLifecycleRule(draw, `rule-${at}`));
      return drawn(rules, { LifecycleConfiguration: { Rule: rules.map(lifecycleFields) } });
    },
  },
  ownership: {
    subresource: 'ownershipControls',
    weight: 4,
    deletePercent: 35,
    draw(draw) {
      const ObjectOwnership = draw.one([
        'ObjectWriter',
        'BucketOwnerPreferred',
        'BucketOwnerEnforced',
      ]);
      return drawn(ObjectOwnership, { OwnershipControls: { Rule: { ObjectOwnership } } });
    },
  },
  policy: {
    subresource: 'policy',
    weight: 12,
    deletePercent: 20,
    draw(draw, bucket) {
      const statements = draw.some(3, () => drawStatement(draw));
      return { meaning: statements, body: policyText(statements, bucket) };
    },
  },
  block: {
    subresource: 'publicAccessBlock',
    weight: 4,
    deletePercent: 45,
    draw(draw) {
      const block = {
        BlockPublicAcls: draw.chance(40),
        IgnorePublicAcls: draw.chance(40),
        BlockPublicPolicy: draw.chance(40),
        RestrictPublicBuckets: draw.chance(40),
      };
      return drawn(block, { PublicAccessBlockConfiguration: block });
    },
  },
  lock: {
    subresource: 'object-lock',
    weight: 4,
    deletePercent: 0,
    draw(draw) {
      // A default of whole days in compliance mode would keep the end of the run from deleting all.
      const period = draw.chance(70) ? { days: 1 + draw.below(3) } : { years: 3 };
      const rule: Settings['lock'] = draw.maybe(60, { mode: 'GOVERNANCE', ...period });
      const Rule = rule && {
        DefaultRetention: { Mode: rule.mode, Days: rule.days, Years: rule.years },
      };
      return drawn(rule ?? {}, { ObjectLockConfiguration: { ObjectLockEnabled: 'Enabled', Rule } });
    },
  },
  isEncrypted: {
    subresource: 'encryption',
    weight: 5,
    deletePercent: 60,
    draw(draw) {
      const Rule = {
        ApplyServerSideEncryptionByDefault: { SSEAlgorithm: 'AES256' },
        BucketKeyEnabled: draw.chance(30),
      };
      return drawn(true, { ServerSideEncryptionConfiguration: { Rule } });
    },
  },
  notifications: {
    subresource: 'notification',
    weight: 6,
    deletePercent: 0,
    draw(draw) {
      if (draw.chance(15)) return drawn(undefined, { NotificationConfiguration: {} });
      const rules = draw.some(2, (at) => ({
        id: `rule-${at}`,
        isMinio: draw.chance(40),
        events: draw.one(EVENTS),
        prefix: draw.one(['', '', 'a']),
        suffix: draw.one(['', '', 'b']),
      }));
      const QueueConfiguration = rules.map(notificationFields);
      return drawn(rules, { NotificationConfiguration: { QueueConfiguration } });
    },
  },
};
