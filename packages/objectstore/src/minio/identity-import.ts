/**
 * Creates MinIO's users, groups, policies, service accounts and webhooks. It changes none that the
 * store has, and never creates one twice, so that what was revoked since stays revoked (O-100c).
 */

import { allAccessKeys } from '../client/access/access-keys.js';
import { allGroups, allPolicies } from '../client/access/identities.js';
import { findStoredKey } from '../client/access/replaced-keys.js';
import type { ClusterClient } from '../client/cluster-client.js';
import { DEFAULT_USER } from '../client/object-store.js';
import type { AccessKey } from '../model/access/access-key.js';
import { BUILT_IN_POLICIES, type Group, isUserKey } from '../model/access/identities.js';
import { parseMinioPolicy } from '../model/access/minio-policy.js';
import { matches, mayBeginWith, widened } from '../model/access/patterns.js';
import { isStoreError } from '../model/errors.js';
import type { Webhook } from '../rpc/api/protection-api.js';
import type { Identities, MinioAccount, MinioGroup, MinioKey, MinioUser } from './identities.js';
import { isUnreadable, type Report, unreadable } from './report.js';

export interface IdentityContext {
  readonly om: ClusterClient['om'];
  readonly source: string;
  readonly report: Report;
  /** `withdrawIdentities` has removed what earlier runs have created. */
  readonly isAfresh: boolean;
}

type StoredKey = Omit<AccessKey, 'secret'>;

interface Steps {
  /** Throws if it would change or reach what the store has. */
  check(): void;
  /** May be repeated after an interruption. */
  create(): Promise<unknown>;
  /** Whether the store has something with this name. */
  readonly exists: boolean;
}

async function hasRecord({ om, source }: IdentityContext, subject: string): Promise<boolean> {
  return (await om.call('getImportRecord', { source, subject })).record !== undefined;
}

/**
 * Removes what earlier runs have created in a store that has never served. MinIO may have run since
 * then, and a user or a right that it has withdrawn would otherwise be back (spec: O-100e).
 */
export async function withdrawIdentities(context: IdentityContext): Promise<void> {
  const { om } = context;
  const isImported = (subject: string): Promise<boolean> => hasRecord(context, `begun: ${subject}`);
  // Each kind goes before those that it refers to.
  for (const { name } of (await om.call('listProviders', {})).items) {
    if (await isImported(`the provider ${name}`)) await om.call('removeProvider', { name });
  }
  const keys = await allAccessKeys(om);
  for (const { id } of keys.filter(({ parentId }) => parentId !== undefined)) {
    if (await isImported(`the service account ${id}`)) await om.call('revokeAccessKey', { id });
  }
  for (const { id } of keys.filter(isUserKey)) {
    if (await isImported(`the user ${id}`)) await om.call('revokeAccessKey', { id });
  }
  for (const { name } of await allGroups(om)) {
    if (await isImported(`the group ${name}`)) await om.call('removeGroup', { name });
  }
  for (const { name, createdMs } of await allPolicies(om)) {
    if (createdMs === undefined) continue;
    if (await isImported(`the policy ${name}`)) await om.call('removePolicy', { name });
  }
  for (const { name } of (await om.call('listWebhooks', {})).items) {
    if (await isImported(`the webhook ${name}`)) await om.call('removeWebhook', { name });
  }
}

/** Resolves to whether it was imported, now or earlier. */
async function importOnce(context: IdentityContext, subject: string, steps: Steps) {
  const { om, source, report } = context;
  if (!context.isAfresh && (await hasRecord(context, subject))) return true;
  try {
    if (steps.exists && !(await hasRecord(context, `begun: ${subject}`))) {
      throw unreadable('the store has one with this name, which stays as it is');
    }
    steps.check();
    await om.call('recordImport', { source, subject: `begun: ${subject}` });
    await steps.create();
    await om.call('recordImport', { source, subject });
    return true;
  } catch (error) {
    const isRefusal = isStoreError(error, 'InvalidArgument', 'LimitExceeded', 'AccessKeyExists');
    if (!isRefusal && !isUnreadable(error)) throw error;
    report({ kind: 'left-out', subject, text: error.message });
    return false;
  }
}

/** One that the store has takes the place of MinIO's, as a variable does at MinIO. */
export async function importWebhooks(context: IdentityContext, webhooks: readonly Webhook[]) {
  const { om } = context;
  const { items } = await om.call('listWebhooks', {});
  for (const webhook of webhooks.filter(({ name }) => !items.some((one) => one.name === name))) {
    const create = () => om.call('putWebhook', { webhook });
    const steps = { exists: false, check: () => undefined, create };
    await importOnce(context, `the webhook ${webhook.name}`, steps);
  }
}

export class IdentityImport {
  readonly #context: IdentityContext;
  readonly #found: Identities;
  /** The store's own buckets, to which no imported key may get a right. */
  readonly #ownBuckets: readonly string[];
  /** The policies and groups that are here what they were at MinIO, or were changed here since. */
  readonly #policies = new Set<string>();
  readonly #groups = new Set<string>();
  readonly #users = new Set<string>();
  readonly #providers = new Set<string>();
  #keys = new Map<string, StoredKey>();

  constructor(context: IdentityContext, found: Identities, ownBuckets: readonly string[]) {
    this.#context = context;
    this.#found = found;
    this.#ownBuckets = ownBuckets;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { om } = this.#context;
    await this.#noteEarlierRun();
    const keys = await allAccessKeys(om);
    this.#keys = new Map(keys.map((key) => [key.id, key]));
    const groups = await allGroups(om);
    await this.#importPolicies([...keys, ...groups]);
    for (const group of this.#found.groups) await this.#importGroup(group, groups);
    for (const user of this.#found.users) {
      signal.throwIfAborted();
      await this.#importUser(user);
    }
    for (const provider of this.#found.providers) await this.#importProvider(provider);
    for (const account of this.#found.accounts) await this.#importAccount(account);
  }

  async #importProvider(provider: Identities['providers'][number]): Promise<void> {
    const { om } = this.#context;
    const { items } = await om.call('listProviders', {});
    const names = provider.policies ?? [
      ...BUILT_IN_POLICIES.keys(),
      ...this.#found.policies.keys(),
    ];
    const isImported = await importOnce(this.#context, `the provider ${provider.name}`, {
      exists: items.some(({ name }) => name === provider.name),
      check: () => {
        this.#checkPolicies(names);
        this.#checkReach(names.map((name) => this.#textOf(name)));
      },
      create: () => om.call('putProvider', { provider }),
    });
    if (isImported) this.#providers.add(provider.name);
  }

  async #noteEarlierRun(): Promise<void> {
    const { om, source, report, isAfresh } = this.#context;
    const subject = "MinIO's users and their rights";
    if (!isAfresh && (await hasRecord(this.#context, subject))) {
      const text = 'those that were imported before stay as they are here';
      const next =
        'If you have changed or removed some at MinIO since, repeat that with `mc admin`';
      report({ kind: 'note', subject, text: `${text}. ${next}` });
    }
    await om.call('recordImport', { source, subject });
  }

  async #importPolicies(holders: readonly Pick<Group, 'policyNames'>[]): Promise<void> {
    const { om } = this.#context;
    const stored = new Map((await allPolicies(om)).map((one) => [one.name, one]));
    for (const name of BUILT_IN_POLICIES.keys()) {
      const isChanged = stored.get(name)?.createdMs !== undefined || this.#found.policies.has(name);
      if (!isChanged) this.#policies.add(name);
    }
    for (const [name, text] of this.#found.policies) {
      const known = stored.get(name);
      // MinIO's version of a built-in policy would change the rights of those who have that.
      const isUsed = holders.some(({ policyNames }) => policyNames?.includes(name));
      const isSame = known?.text === text;
      const isImported = await importOnce(this.#context, `the policy ${name}`, {
        exists: !isSame && (known?.createdMs !== undefined || isUsed),
        check: () => undefined,
        create: async () => isSame || om.call('putPolicy', { name, text, keepsFlaws: true }),
      });
      if (isImported) this.#policies.add(name);
    }
  }

  async #importGroup(group: MinioGroup, stored: readonly Group[]): Promise<void> {
    const { om } = this.#context;
    const { name, isDisabled, policyNames } = group;
    const isImported = await importOnce(this.#context, `the group ${name}`, {
      exists: stored.some((one) => one.name === name),
      check: () => this.#checkPolicies(policyNames),
      async create() {
        await om.call('changeGroup', { name, add: [], isDisabled });
        await om.call('attachPolicies', { to: 'group', name, mode: 'attach', policyNames });
      },
    });
    if (isImported) this.#groups.add(name);
  }

  /** The user stays disabled until it has every policy, since any of them may deny something. */
  async #importUser(user: MinioUser): Promise<void> {
    const { om } = this.#context;
    const { id, secret, isDisabled = false, policyNames, groups } = user;
    // Policies and ACLs name a user, and this one would get the rights of its namesake.
    const isNamed = id !== DEFAULT_USER && [...this.#keys.values()].some((one) => one.user === id);
    const isImported = await importOnce(this.#context, `the user ${id}`, {
      exists: this.#keys.has(id) || isNamed,
      check: () => {
        this.#checkPolicies(policyNames);
        const missing = groups.find(({ name }) => !this.#groups.has(name));
        if (missing !== undefined) throw unreadable(`its group ${missing.name} was left out`);
        const names = [user, ...groups].flatMap((one) => one.policyNames);
        this.#checkReach(names.map((name) => this.#textOf(name)));
      },
      create: async () => {
        await this.#createKey({ id, secret, isDisabled: true });
        await om.call('attachPolicies', { to: 'user', name: id, mode: 'attach', policyNames });
        for (const { name } of groups) await om.call('changeGroup', { name, add: [id] });
        await om.call('changeManagedKey', { id, isDisabled });
      },
    });
    if (isImported) this.#users.add(id);
  }

  async #importAccount({ signIn, ...account }: MinioAccount): Promise<void> {
    const { id, parentId, limitPolicy } = account;
    if (signIn !== undefined) return await this.#importAccountOfProvider(account, signIn);
    await importOnce(this.#context, `the service account ${id}`, {
      exists: this.#keys.has(id),
      check: () => {
        if (this.#users.has(parentId)) return;
        if (this.#found.users.some((one) => one.id === parentId)) {
          throw unreadable(`its user ${parentId} was left out`);
        }
        if (!this.#keys.get(parentId)?.isAdmin) {
          const next =
            "If that is MinIO's root user, give the store that MINIO_ROOT_USER, and repeat";
          throw unreadable(`it belongs to ${parentId}, who is none of MinIO's users. ${next}`);
        }
        this.#checkReach([limitPolicy || this.#textOf('consoleAdmin')]);
      },
      create: () => this.#createKey({ ...account, keepsFlaws: true }),
    });
  }

  async #importAccountOfProvider(
    account: MinioKey,
    signIn: NonNullable<MinioAccount['signIn']>,
  ): Promise<void> {
    const { om, report } = this.#context;
    const subject = `the service account ${account.id}`;
    await importOnce(this.#context, subject, {
      exists: this.#keys.has(account.id),
      check: () => {
        if (this.#providers.has(signIn.provider)) return;
        throw unreadable(`the provider ${signIn.provider} of its user was left out`);
      },
      create: async () => {
        const user = await om.call('importSignIn', signIn).catch((error) => {
          if (!isStoreError(error, 'AccessDenied')) throw error;
          throw unreadable(`its user must sign in and create a new key: ${error.message}`);
        });
        await this.#createKey({ ...account, parentId: user.id, keepsFlaws: true });
        const text = `it pauses when ${user.id} has not signed in for 30 days (om.signInKeysMs)`;
        report({ kind: 'note', subject, text });
      },
    });
  }

  async #createKey(key: MinioKey & { readonly parentId?: string }): Promise<void> {
    const { om } = this.#context;
    const stored = await findStoredKey(om, key.id);
    const isOwn = stored?.secret === key.secret && stored.parentId === key.parentId;
    if (!isOwn) await om.call('createManagedKey', key);
  }

  #textOf(name: string): string {
    return this.#found.policies.get(name) ?? BUILT_IN_POLICIES.get(name)?.text ?? '{}';
  }

  #checkPolicies(names: readonly string[]): void {
    const other = names.find((name) => !this.#policies.has(name));
    if (other !== undefined) throw unreadable(`its policy ${other} is another one in this store`);
  }

  #checkReach(texts: readonly string[]): void {
    const policies = texts.map(parseMinioPolicy);
    const reaches = (bucket: string): boolean =>
      policies.some(
        ({ statements, admin }) =>
          admin.some(({ isDeny }) => !isDeny) ||
          statements.some(
            ({ isDeny, isNotResource, resources }) =>
              !isDeny &&
              (isNotResource ||
                resources
                  .map(widened)
                  .some((one) => matches(one, bucket) || mayBeginWith(one, `${bucket}/`))),
          ),
      );
    const bucket = this.#ownBuckets.find(reaches);
    if (bucket === undefined) return;
    const what = `it would get rights to ${bucket}, which is no bucket of MinIO's`;
    throw unreadable(`${what}. If that is meant, repeat the import with --share-buckets`);
  }
}
