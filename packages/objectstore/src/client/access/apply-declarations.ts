/**
 * Makes the store have what is declared. It creates and changes, and never deletes. A setting of a
 * bucket or a limit of a key ends only if the declaration says so, and not because it is left out.
 */
import { isDeepStrictEqual } from 'node:util';
import { flawsOf } from '../../model/access/flaws.js';
import { minioFlawsOf } from '../../model/access/minio-policy.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { parsePolicy } from '../../model/access/policy.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { type BucketSettings, S3_VOLUME } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import type { ClusterClient } from '../cluster-client.js';
import { requireCurrentOm } from '../keys/protection.js';
import { allAccessKeys } from './access-keys.js';
import {
  about,
  checkDeclarations,
  type Declarations,
  type DeclaredBucket,
  type DeclaredKey,
  keyOf,
  named,
  namedPoliciesOf,
  settingsOf,
} from './declarations.js';
import { applyProvider } from './declared-providers.js';
import { applyGroup, applyUser } from './declared-users.js';
import { applyWebhook } from './declared-webhooks.js';
import { checkKeyCanWork } from './explain.js';
import { allPolicies } from './identities.js';
import { checkNamedPolicy, IdentityAdmin } from './identity-admin.js';
import { checkBucketPolicy, findUnknownUsers } from './policy-checks.js';
import {
  findStoredKey,
  keptAttachments,
  omittedLimits,
  type Warn,
  warnOfNewUser,
} from './replaced-keys.js';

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
  const policies = await changedPolicies(om, declared, warn);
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
  const admin = new IdentityAdmin(om, 'operator');
  for (const [name, text] of policies) {
    await step(
      `the policy ${name}`,
      admin.putPolicy(name, text).then(() => true),
    );
  }
  for (const one of declared.groups ?? [])
    await step(`the group ${one.name}`, applyGroup(admin, one));
  for (const one of declared.users ?? []) await step(`the user ${one.name}`, applyUser(admin, one));
  for (const one of declared.providers ?? [])
    await step(`the provider ${one.name}`, applyProvider(om, one, warn));
  for (const key of declared.keys ?? [])
    await step(`the key ${key.id}`, applyKey(om, declared, key, warn));
  if (warn !== undefined) await warnOfUnknownOwners(om, declared, warn);
  return changed;
}

async function changedPolicies(
  om: Om,
  declared: Declarations,
  warn: Warn,
): Promise<[string, string][]> {
  const wanted = namedPoliciesOf(declared);
  const { policies = {}, keys = [], buckets = [] } = declared;
  const used = new Set([...keys, ...buckets].map(({ policy }) => policy));
  for (const [name] of wanted) used.add(name);
  for (const name of Object.keys(policies).filter((one) => !used.has(one))) {
    const next = 'To store one without a Principal under its name, add `users: []`';
    warn?.(`the policy ${name} has no effect, since no declared key or bucket has it. ${next}`);
  }
  if (wanted.length === 0) return [];
  const stored = new Map((await allPolicies(om)).map(({ name, text }) => [name, text]));
  const changed = wanted.filter(([name, text]) => stored.get(name) !== text);
  for (const [name, text] of changed) {
    about(`the policy ${name}`, () => checkNamedPolicy(text));
    for (const flaw of minioFlawsOf(text)) warn?.(`In the policy ${name}, ${flaw.text}.`);
  }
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
  const users = [
    ...keys.map(({ user }) => user),
    ...(declared.users ?? []).map(({ name }) => name),
  ];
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
      // Without an owner, an unfinished import has the name. `status` shows that.
      if (error.details['owner'] === undefined) return false;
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
  const { createdMs: _ms, serial: _serial, parentId: _parent, ...stored } = found ?? {};
  if (isDeepStrictEqual(stored, { ...key, ...keptAttachments(found, key, warn) })) return false;
  // A key whose secret cannot be read is of no use, so it may be replaced.
  if (found?.isAdmin && found.secret !== undefined && !key.isAdmin && key.user !== found.user) {
    const next = 'Declare it with `admin: true`, choose another id, or revoke the key first';
    const what = `it is an administrator's key of the user ${found.user}`;
    throw new StoreError('AccessKeyExists', `${what}. ${next}`);
  }
  await checkKeyCanWork(om, key);
  try {
    await om.call('createAccessKey', { key, replaces: true });
  } catch (error) {
    // The removal of a user must not stop the next start.
    if (!isStoreError(error) || error.details['conflict'] !== 'NotAUser') throw error;
    warn?.(`${error.message}, or take it out of the file`);
    return false;
  }
  if (given.user === undefined) warnOfNewUser(found, key, warn);
  return true;
}
