/** What can be declared, the checks that need no store, and the keys and settings that it means. */

import * as v from 'valibot';
import { checkOptions, filledText, flag, whole } from '../../common/options.js';
import {
  adviceOnPolicyName,
  bucketPolicyText,
  KEY_POLICY_NAMES,
  keyPolicyText,
} from '../../model/access/named-policies.js';
import { parsePolicy } from '../../model/access/policy.js';
import { PROVIDER_FIELDS, type Provider } from '../../model/access/providers.js';
import { cleanCredential } from '../../model/credentials.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { WEBHOOK_FORMATS } from '../../model/events.js';
import type { BucketSettings, RetentionMode } from '../../model/namespace.js';
import { type DeclaredSite, SITE_FIELDS } from '../admin/site.js';
import { checkProvider } from './declared-providers.js';
import type { DeclaredGroup, DeclaredUser } from './declared-users.js';
import type { DeclaredWebhook } from './declared-webhooks.js';

/** A policy is a document, or the name of one in `policies` or of one that the store has. */
export interface Declarations {
  /** Documents in Amazon's language, by the names that the other parts use. */
  readonly policies?: Readonly<Record<string, object>> | undefined;
  /** Receivers of events, which the buckets' `notifications` name. */
  readonly webhooks?: readonly DeclaredWebhook[] | undefined;
  /** Buckets of S3, with their settings. */
  readonly buckets?: readonly DeclaredBucket[] | undefined;
  /** Access keys, with their limits. */
  readonly keys?: readonly DeclaredKey[] | undefined;
  /** With any of these three, the `policies` that are not for buckets become named policies. */
  readonly users?: readonly DeclaredUser[] | undefined;
  /** Groups of users, with their named policies. */
  readonly groups?: readonly DeclaredGroup[] | undefined;
  /** Each replaces the stored one of its name as a whole. */
  readonly providers?: readonly Provider[] | undefined;
  /** The copy at another site. A read-only store ignores it, and so does one for a drill. */
  readonly site?: DeclaredSite | undefined;
}

/** A limit that is left out stays as it is. `false` and `all` remove one. */
export interface DeclaredKey {
  /** What S3 clients call the access key id. */
  readonly id: string;
  /** What S3 clients call the secret access key. */
  readonly secret: string;
  /** Default: the id. */
  readonly user?: string | undefined;
  /** It may use every user's buckets, and administer the store in the console. */
  readonly admin?: boolean | undefined;
  /** Limits it to reading. `false` removes that limit. */
  readonly readOnly?: boolean | undefined;
  /** The only buckets that it may use. `all` removes that limit. */
  readonly buckets?: readonly string[] | 'all' | undefined;
  /** A document or the name of one. `false` removes it. */
  readonly policy?: string | object | false | undefined;
}

/** A setting that is left out stays as it is, and so does a part of one. `false` removes a part. */
export interface DeclaredBucket {
  /** It is created if it is missing. */
  readonly name: string;
  /** Default: `admin`. */
  readonly owner?: string | undefined;
  /** Whether overwritten and deleted objects are kept as versions. */
  readonly versioning?: boolean | undefined;
  /** Encrypts every new object. It needs a master key. */
  readonly encrypted?: boolean | undefined;
  /** Enables object lock, which cannot be undone. */
  readonly objectLock?: {
    /** The retention of new versions that are written without one. `false` removes it. */
    readonly defaultRetention?:
      | { readonly mode: RetentionMode; readonly days?: number; readonly years?: number }
      | false;
  };
  /** Limits its bytes and its keys. `false` removes a limit. */
  readonly quota?: { readonly bytes?: number | false; readonly keys?: number | false };
  /** A document, a name in `policies`, or `download`. */
  readonly policy?: string | object | undefined;
  /** Which of its events go to which webhooks. */
  readonly notifications?:
    | readonly { webhook: string; events: readonly string[]; prefix?: string; suffix?: string }[]
    | undefined;
}

const required = v.pipe(v.string(), v.regex(/\S/, 'not be empty'));
const policyOr = (removal: string) =>
  v.optional(v.union([required, v.looseObject({})], `be a name or a document. ${removal}`));
/** The word that removes a setting, or else the setting, whose own errors are then reported. */
const removable = (word: false | 'all', setting: v.GenericSchema) =>
  v.optional(v.lazy((given) => (given === word ? v.literal(word) : setting)));
const listOf = (entries: v.ObjectEntries) => {
  const item = mappingOf(entries, `{ ${Object.keys(entries)[0]}: ... }`);
  const list = v.array(item, 'be a list. If it has no items, write [] or leave it out');
  return v.optional(v.pipe(list, v.maxLength(10_000)));
};
/** A missing or unknown entry keeps its own message. */
const mappingOf = (entries: v.ObjectEntries, example: string) =>
  v.strictObject(entries, ({ expected }) =>
    expected === 'Object' ? `be a mapping, such as ${example}` : '',
  );
const RETENTION = '{ mode: GOVERNANCE, days: 30 }';
const retention = v.pipe(
  mappingOf(
    {
      mode: v.picklist(['GOVERNANCE', 'COMPLIANCE']),
      days: whole,
      years: whole,
    },
    RETENTION,
  ),
  v.check(
    ({ days, years }) => (days === undefined) !== (years === undefined),
    `have either days or years, as in ${RETENTION}`,
  ),
);

const names = v.optional(v.array(required, 'be a list of names, such as [readwrite]'));
const holder = { name: required, policies: names, disabled: flag };

const SHAPE = {
  policies: v.optional(
    v.record(v.string(), v.looseObject({}), 'be a mapping of names to documents, or be left out'),
  ),
  webhooks: listOf({
    name: required,
    url: required,
    token: removable(false, filledText),
    maxBacklog: whole,
    dropsWhenFull: flag,
    format: v.optional(v.picklist(WEBHOOK_FORMATS)),
  }),
  buckets: listOf({
    name: required,
    owner: filledText,
    versioning: flag,
    encrypted: flag,
    policy: policyOr(
      'To remove one, leave it out and run `kontiki-objectstore policy remove BUCKET`',
    ),
    objectLock: v.optional(
      mappingOf(
        { defaultRetention: removable(false, retention) },
        `{} or { defaultRetention: ${RETENTION} }`,
      ),
    ),
    quota: v.optional(
      mappingOf(
        { bytes: removable(false, whole), keys: removable(false, whole) },
        '{ bytes: 1000000000 }',
      ),
    ),
    notifications: listOf({
      webhook: required,
      events: v.array(required, 'be a list, such as ["s3:ObjectCreated:*"]'),
      prefix: filledText,
      suffix: filledText,
    }),
  }),
  keys: listOf({
    id: required,
    secret: required,
    user: filledText,
    admin: flag,
    readOnly: flag,
    buckets: removable(
      'all',
      v.optional(v.array(v.string(), 'be a list, such as [photos], or all')),
    ),
    policy: removable(false, policyOr('To remove one, write false')),
  }),
  users: listOf({ ...holder, secret: filledText, groups: names }),
  groups: listOf(holder),
  providers: listOf(PROVIDER_FIELDS),
  site: v.optional(mappingOf(SITE_FIELDS, '{ url: ..., key: ... }')),
};

/** Throws `InvalidArgument` for what is wrong whatever the store holds. */
export function checkDeclarations(declared: Declarations): void {
  checkOptions('the declarations', declared, SHAPE);
  const {
    keys = [],
    buckets = [],
    webhooks = [],
    users = [],
    groups = [],
    providers = [],
  } = declared;
  const lists = [
    [...keys.map(({ id }) => id), ...users.map(({ name }) => name)],
    ...[buckets, webhooks, groups, providers].map((list) => list.map(({ name }) => name)),
  ];
  for (const names of lists) {
    const seen = new Set<string>();
    const twice = names.find((name) => seen.size === seen.add(name).size);
    if (twice === undefined) continue;
    throw new StoreError('InvalidArgument', `${twice} is declared twice: merge the two`);
  }
  for (const provider of providers) checkProvider(provider);
  for (const key of keys) about(`the key ${key.id}`, () => keyOf(declared, key));
  for (const bucket of buckets)
    about(`the bucket ${bucket.name}`, () => settingsOf(declared, bucket));
}

/** A file for an earlier release only copies its policies, and must replace none of `mc admin`. */
export function namedPoliciesOf(declared: Declarations): [name: string, text: string][] {
  const { users, groups, providers, policies = {} } = declared;
  if (!users && !groups && !providers?.some(({ origin }) => !origin)) return [];
  return Object.entries(policies).flatMap(([name, policy]): [string, string][] => {
    const text = JSON.stringify(policy);
    return /"(Not)?Principal":/.test(text) ? [] : [[name, text]];
  });
}

export function named(subject: string, error: unknown): unknown {
  return isStoreError(error)
    ? new StoreError(error.reason, `${subject}: ${error.message}`, { cause: error })
    : error;
}

export function about(subject: string, check: () => unknown): void {
  try {
    check();
  } catch (error) {
    throw named(subject, error);
  }
}

function resolve({ policies = {} }: Declarations, given: string | object, of: 'key' | 'bucket') {
  const builtIn = of === 'key' ? KEY_POLICY_NAMES : ['download'];
  if (typeof given !== 'string' || given.trimStart().startsWith('{')) return given;
  if (Object.hasOwn(policies, given)) return policies[given] as object;
  if (builtIn.includes(given)) return given;
  const known = [...Object.keys(policies), ...builtIn].join(', ');
  const sentences = [
    `there is no policy ${given}; there are: ${known}`,
    adviceOnPolicyName(given, of),
  ];
  throw new StoreError('InvalidArgument', sentences.filter(Boolean).join('. '));
}

export function keyOf(
  declared: Declarations,
  { id, secret, user = id, admin, readOnly, buckets, policy }: DeclaredKey,
) {
  const text = policy && keyPolicyText(resolve(declared, policy, 'key'));
  if (text) parsePolicy(text);
  return {
    id: cleanCredential('its id', id),
    secret: cleanCredential('its secret', secret),
    user,
    ...(admin && { isAdmin: true }),
    ...(readOnly && { isReadOnly: true }),
    ...(buckets && buckets !== 'all' && { buckets }),
    ...(text && { policy: text }),
  };
}

/** `present` supplies the parts that the declaration leaves out. */
export function settingsOf(
  declared: Declarations,
  bucket: DeclaredBucket,
  present: BucketSettings = {},
): BucketSettings {
  const {
    name,
    objectLock,
    versioning = objectLock && true,
    encrypted,
    quota,
    notifications,
  } = bucket;
  const policy =
    bucket.policy && bucketPolicyText(resolve(declared, bucket.policy, 'bucket'), name);
  if (policy) parsePolicy(policy, name);
  return {
    ...(versioning !== undefined && { versioning: versioning ? 'enabled' : 'suspended' }),
    ...(encrypted !== undefined && { isEncrypted: encrypted }),
    ...(objectLock && { objectLock: merged(present.objectLock, objectLock) }),
    ...(quota && { quota: merged(present.quota, quota) }),
    ...(policy && { policy }),
    ...(notifications && {
      notifications: notifications.map((rule, at) => ({ id: `rule-${at + 1}`, ...rule })),
    }),
  };
}

function merged<Setting extends object>(
  present: Setting | undefined,
  given: { readonly [Name in keyof Setting]?: Setting[Name] | false },
): Setting {
  const named = Object.entries(given).filter(([, value]) => value !== undefined);
  const all = Object.entries({ ...present, ...Object.fromEntries(named) });
  return Object.fromEntries(all.filter(([, value]) => value !== false)) as Setting;
}
