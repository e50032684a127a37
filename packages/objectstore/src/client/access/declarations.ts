/**
 * Makes the store have what is declared. It creates and changes, and never deletes. A setting of a
 * bucket or a limit of a key ends only if the declaration says so, and not because it is left out.
 */
import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import { checkOptions, filledText, flag, whole } from '../../common/options.js';
import { flawsOf } from '../../model/access/flaws.js';
import {
  adviceOnPolicyName,
  bucketPolicyText,
  KEY_POLICY_NAMES,
  keyPolicyText,
} from '../../model/access/named-policies.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { parsePolicy } from '../../model/access/policy.js';
import { cleanCredential } from '../../model/credentials.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { WEBHOOK_FORMATS } from '../../model/events.js';
import { type BucketSettings, type RetentionMode, S3_VOLUME } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import type { ClusterClient } from '../cluster-client.js';
import { requireCurrentOm } from '../keys/protection.js';
import { allAccessKeys } from './access-keys.js';
import { applyWebhook, type DeclaredWebhook } from './declared-webhooks.js';
import { checkKeyCanWork } from './explain.js';
import { checkBucketPolicy, findUnknownUsers } from './policy-checks.js';
import {
  findStoredKey,
  keptAttachments,
  omittedLimits,
  type Warn,
  warnOfNewUser,
} from './replaced-keys.js';

/** A policy is a document, or the name of one in `policies` or of one that the store has. */
export interface Declarations {
  readonly policies?: Readonly<Record<string, object>> | undefined;
  readonly webhooks?: readonly DeclaredWebhook[] | undefined;
  readonly buckets?: readonly DeclaredBucket[] | undefined;
  readonly keys?: readonly DeclaredKey[] | undefined;
}

/** A limit that is left out stays as it is. `false` and `all` remove one. */
export interface DeclaredKey {
  readonly id: string;
  readonly secret: string;
  /** Default: the id. */
  readonly user?: string | undefined;
  readonly admin?: boolean | undefined;
  readonly readOnly?: boolean | undefined;
  readonly buckets?: readonly string[] | 'all' | undefined;
  readonly policy?: string | object | false | undefined;
}

/** A setting that is left out stays as it is, and so does a part of one. `false` removes a part. */
export interface DeclaredBucket {
  readonly name: string;
  /** Default: `admin`. */
  readonly owner?: string | undefined;
  readonly versioning?: boolean | undefined;
  readonly encrypted?: boolean | undefined;
  readonly objectLock?: {
    readonly defaultRetention?:
      | { readonly mode: RetentionMode; readonly days?: number; readonly years?: number }
      | false;
  };
  readonly quota?: { readonly bytes?: number | false; readonly keys?: number | false };
  readonly policy?: string | object | undefined;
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
const retention = mappingOf(
  {
    mode: v.picklist(['GOVERNANCE', 'COMPLIANCE']),
    days: whole,
    years: whole,
  },
  RETENTION,
);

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
};

/** Throws `InvalidArgument` for what is wrong whatever the store holds. */
export function checkDeclarations(declared: Declarations): void {
  checkOptions('the declarations', declared, SHAPE);
  const { keys = [], buckets = [], webhooks = [] } = declared;
  const lists = [
    keys.map(({ id }) => id),
    ...[buckets, webhooks].map((list) => list.map(({ name }) => name)),
  ];
  for (const names of lists) {
    const seen = new Set<string>();
    const twice = names.find((name) => seen.size === seen.add(name).size);
    if (twice === undefined) continue;
    throw new StoreError('InvalidArgument', `${twice} is declared twice: merge the two`);
  }
  for (const key of keys) about(`the key ${key.id}`, () => keyOf(declared, key));
  for (const bucket of buckets)
    about(`the bucket ${bucket.name}`, () => settingsOf(declared, bucket));
}

function named(subject: string, error: unknown): unknown {
  return isStoreError(error)
    ? new StoreError(error.reason, `${subject}: ${error.message}`, { cause: error })
    : error;
}

function about(subject: string, check: () => unknown): void {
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

function keyOf(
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
function settingsOf(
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

type Om = ClusterClient['om'];

/**
 * Resolves to what it has created or changed, except for a webhook's token, which cannot be read
 * back. Several nodes may run it at once.
 */
export async function applyDeclarations(
  om: Om,
  declared: Declarations,
  warn?: (text: string) => void,
): Promise<string[]> {
  checkDeclarations(declared);
  await requireCurrentOm(om, 'a declaration');
  await checkNewPolicies(om, declared, warn);
  const changed: string[] = [];
  const step = async (subject: string, change: Promise<unknown>): Promise<void> => {
    const isChanged = await change.catch((error) => Promise.reject(named(subject, error)));
    if (isChanged === true) changed.push(subject);
  };
  for (const webhook of declared.webhooks ?? []) {
    await step(`the webhook ${webhook.name}`, applyWebhook(om, webhook, warn));
  }
  for (const bucket of declared.buckets ?? []) {
    await step(`the bucket ${bucket.name}`, applyBucket(om, declared, bucket));
  }
  for (const key of declared.keys ?? [])
    await step(`the key ${key.id}`, applyKey(om, declared, key, warn));
  if (warn !== undefined) await warnOfUnknownOwners(om, declared, warn);
  return changed;
}

async function warnOfUnknownOwners(om: Om, { buckets = [] }: Declarations, warn: Warn) {
  const owners = new Set(
    buckets.flatMap(({ owner = 'admin' }) => (owner === 'admin' ? [] : owner)),
  );
  for (const user of await findUnknownUsers(om, [...owners])) {
    const { name } = buckets.find(({ owner }) => owner === user) ?? {};
    const what = `the bucket ${name} belongs to ${user}, whom no access key has as its user`;
    warn?.(`${what}. Create such a key, or remove the bucket and correct its owner`);
  }
}

/** A key has a copy of a named policy, so one that the file does not list keeps the former text. */
function warnOfFormerCopies(
  { policies = {}, keys = [] }: Declarations,
  stored: ReadonlyMap<string, string | undefined>,
  warn: Warn,
): void {
  const formerNames = new Map<string | undefined, string>();
  for (const { id, policy } of keys) {
    if (typeof policy !== 'string' || !Object.hasOwn(policies, policy)) continue;
    const former = stored.get(id);
    if (former && former !== JSON.stringify(policies[policy])) formerNames.set(former, policy);
  }
  const listed = new Set(keys.flatMap(({ id, policy }) => (policy === undefined ? [] : id)));
  for (const [id, text] of stored) {
    const name = formerNames.get(text);
    if (name === undefined || listed.has(id)) continue;
    const what = `the key ${id} keeps the policy that other keys now exchange for ${name}`;
    warn?.(`${what}. If it should follow them, declare it with \`policy: ${name}\``);
  }
}

/**
 * Refuses a flawed policy before anything changes. One that is stored already stays, so that a node
 * still starts with the file that it had before an upgrade, or after a user's keys were revoked.
 */
async function checkNewPolicies(
  om: Om,
  declared: Declarations,
  warn?: (text: string) => void,
): Promise<void> {
  const warnOfFlaws = (subject: string, policy: string, bucket?: string): void => {
    for (const { text } of flawsOf(parsePolicy(policy, bucket), bucket)) {
      warn?.(`In the policy of ${subject}, ${text}.`);
    }
  };
  const keys = (declared.keys ?? []).map((key) => keyOf(declared, key));
  const withPolicy = keys.filter(({ policy }) => policy);
  const stored = withPolicy.length === 0 ? [] : await allAccessKeys(om);
  const policies = new Map(stored.map(({ id, policy }) => [id, policy]));
  warnOfFormerCopies(declared, policies, warn);
  for (const { id, policy } of withPolicy) {
    if (!policy || policy === policies.get(id)) continue;
    about(`the key ${id}`, () => parseNewPolicy(policy));
    warnOfFlaws(`the key ${id}`, policy);
  }
  const users = keys.map(({ user }) => user);
  for (const one of declared.buckets ?? []) {
    const { name, owner = 'admin' } = one;
    const { policy } = settingsOf(declared, one);
    if (policy === undefined) continue;
    const { bucket } = await om.call('lookup', { volume: S3_VOLUME, bucket: name, ...CURRENT });
    if (policy === bucket?.policy) continue;
    await checkBucketPolicy(om, policy, bucket ?? { name, owner }, users).catch((error) =>
      Promise.reject(named(`the bucket ${name}`, error)),
    );
    warnOfFlaws(`the bucket ${name}`, policy, name);
  }
}

async function applyBucket(
  om: Om,
  declared: Declarations,
  given: DeclaredBucket,
): Promise<boolean> {
  const { name, owner } = given;
  const ref = { volume: S3_VOLUME, bucket: name };
  if (given.encrypted) await om.call('prepareEncryption', {});
  const { bucket } = await om.call('lookup', { ...ref, ...CURRENT });
  const wanted = settingsOf(declared, given, bucket);
  const { versioning, ...rest } = wanted;
  // A bucket that never had versions keeps none.
  const set = versioning === 'suspended' && !bucket?.versioning ? rest : wanted;
  if (bucket === undefined) {
    try {
      await om.call('createBucket', {
        ...ref,
        owner: owner ?? 'admin',
        layout: 'flat',
        settings: set,
      });
      return true;
    } catch (error) {
      // A link that leads nowhere is not found, and keeps its name.
      if (!isStoreError(error, 'BucketExists') || error.details['isLink'] === true) throw error;
      return await applyBucket(om, declared, given);
    }
  }
  if ((owner ?? bucket.owner) !== bucket.owner) {
    throw new StoreError(
      'BucketExists',
      `it belongs to ${bucket.owner}, which cannot change: name that owner`,
    );
  }
  // Sending only these leaves alone what somebody has changed since the lookup.
  const changes = Object.entries(set).filter(
    ([setting, value]) => !isDeepStrictEqual(value, bucket[setting as keyof BucketSettings]),
  );
  if (changes.length === 0) return false;
  await om.call('updateBucket', { ...ref, bucketId: bucket.id, set: Object.fromEntries(changes) });
  return true;
}

const REMOVALS = {
  isReadOnly: 'readOnly: false',
  buckets: 'buckets: all',
  policy: 'policy: false',
};

async function applyKey(
  om: Om,
  declared: Declarations,
  given: DeclaredKey,
  warn: Warn,
): Promise<boolean> {
  const named = keyOf(declared, given);
  const found = await findStoredKey(om, named.id);
  const kept = omittedLimits(found, { ...given, isReadOnly: given.readOnly }, REMOVALS);
  const key = { ...named, ...kept.limits };
  if (kept.words !== '') {
    const what = `the key ${key.id} keeps a limit that its declaration leaves out`;
    warn?.(`${what}. Declare that limit, or remove it with ${kept.words}`);
  }
  const { createdMs: _ms, serial: _serial, ...stored } = found ?? {};
  if (isDeepStrictEqual(stored, { ...key, ...keptAttachments(found, key, warn) })) return false;
  // A key whose secret cannot be read is of no use, so it may be replaced.
  if (found?.isAdmin && found.secret !== undefined && !key.isAdmin && key.user !== found.user) {
    const next = 'Declare it with `admin: true`, choose another id, or revoke the key first';
    const what = `it is an administrator's key of the user ${found.user}`;
    throw new StoreError('AccessKeyExists', `${what}. ${next}`);
  }
  await checkKeyCanWork(om, key);
  await om.call('createAccessKey', { key, replaces: true });
  if (given.user === undefined) warnOfNewUser(found, key, warn);
  return true;
}
