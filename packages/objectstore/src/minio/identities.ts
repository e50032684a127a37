/**
 * Reads MinIO's users, groups, policies and service accounts. A user is left out if
 * anything is unreadable that could have denied it something.
 */
import { BUILT_IN_POLICIES } from '../model/access/identities.js';
import { parseMinioPolicy } from '../model/access/minio-policy.js';
import { minioRoleOf } from '../model/access/providers.js';
import { isStoreError } from '../model/errors.js';
import { MINIO_FOLDER } from '../model/minio-volume.js';
import type { KeyChanges } from '../rpc/api/om-api.js';
import type { Webhook } from '../rpc/api/protection-api.js';
import type { ArgsOf } from '../rpc/control/service.js';
import type { OmSignIn } from '../rpc/om/sign-ins.js';
import type { Source } from './drives/source.js';
import {
  anyTimeOf,
  type Fields,
  fieldsOf,
  listOf,
  millisecondsOf,
  parseJson,
  textOf,
} from './drives/values.js';
import { withoutIdleActions } from './idle-actions.js';
import { isUnreadable, type Report, unreadable } from './report.js';
import type { ServerSettings } from './server-settings.js';
import { keysOf } from './survey.js';
import { type MinioSecrets, readSystemJson } from './system-files.js';

export interface MinioGroup {
  readonly name: string;
  readonly isDisabled: boolean;
  readonly policyNames: readonly string[];
}

export interface MinioKey extends KeyChanges {
  readonly id: string;
  readonly secret: string;
}

export interface MinioUser extends MinioKey {
  readonly policyNames: readonly string[];
  readonly groups: readonly MinioGroup[];
}

export interface MinioAccount extends MinioKey {
  readonly parentId: string;
  /** Set if its user has signed in through OpenID. */
  readonly signIn?: ArgsOf<OmSignIn, 'importSignIn'>;
}

export interface Identities {
  /** The texts by name, without the built-in ones. */
  readonly policies: ReadonlyMap<string, string>;
  readonly groups: readonly MinioGroup[];
  readonly users: readonly MinioUser[];
  readonly accounts: readonly MinioAccount[];
  readonly webhooks: readonly Webhook[];
  readonly providers: ServerSettings['providers'];
}

const IAM = 'config/iam';
const FILE =
  /^iam\/(policies|groups|users|service-accounts)\/(.+)\/(?:policy|members|identity)\.json$/s;
/** The other files below `config` that are read elsewhere, or that are about the past. */
const OTHER_FILE =
  /^(config\.json|history\/|iam\/(format\.json$|policydb\/(users|groups|service-accounts)\/))/;
const OF_SESSIONS = /^iam\/(sts|policydb\/sts-users)\//;
/** Of each kind. The store has no more access keys. */
const MAX_NAMES = 10_000;

export class IdentityReader {
  readonly #source: Source;
  readonly #secrets: MinioSecrets;
  readonly #server: ServerSettings;
  readonly #report: Report;
  readonly #policies = new Map<string, string>();
  readonly #brokenPolicies = new Set<string>();
  /** By member. An undefined group is one that was left out. */
  readonly #memberships = new Map<string, [name: string, group: MinioGroup | undefined][]>();
  /** Why no user's rights are known. */
  #doubt: string | undefined;

  constructor(source: Source, secrets: MinioSecrets, server: ServerSettings, report: Report) {
    this.#server = server;
    this.#doubt = server.doubt;
    this.#source = source;
    this.#secrets = secrets;
    this.#report = report;
  }

  async read(signal: AbortSignal): Promise<Identities> {
    const names = await this.#names(signal);
    const all = async <Item>(
      folder: string,
      what: string,
      read: (name: string) => Promise<Item>,
    ) => {
      const items: Item[] = [];
      for (const name of (names.get(folder) ?? []).sort()) {
        signal.throwIfAborted();
        const item = await this.#attempt(`the ${what} ${name}`, () => read(name));
        if (item !== undefined) items.push(item);
      }
      return items;
    };
    await all('policies', 'policy', (name) => this.#policy(name));
    const groups = await all('groups', 'group', (name) => this.#group(name));
    const users = await all('users', 'user', (name) => this.#user(name));
    const missing = names.get('users')?.filter((name) => !users.some(({ id }) => id === name));
    const accounts = await all('service-accounts', 'service account', (name) =>
      this.#account(name, missing ?? []),
    );
    const { webhooks } = this.#server;
    const usable = accounts.filter((account) => !this.#isOfDisabledRoot(account, users));
    return {
      policies: this.#policies,
      groups,
      users,
      accounts: usable,
      webhooks,
      providers: this.#providers(),
    };
  }

  /** A claim can name any policy, and a missing one would be skipped with its `Deny`. */
  #providers(): Identities['providers'] {
    const [broken] = this.#brokenPolicies;
    const doubt = this.#doubt ?? (broken && `the policy ${broken} was left out`);
    if (!doubt) return this.#server.providers;
    for (const { name } of this.#server.providers) {
      this.#report({
        kind: 'left-out',
        subject: `the provider ${name}`,
        text: `${doubt}. Declare it in a file`,
      });
    }
    return [];
  }

  #isOfDisabledRoot({ id, parentId, signIn }: MinioAccount, users: readonly MinioUser[]) {
    if (signIn !== undefined) return false;
    if (this.#server.rootAccess === 'on' || users.some((one) => one.id === parentId)) return false;
    const text = `it is not imported, because root_access is off and it belongs to ${parentId}`;
    this.#report({ kind: 'note', subject: `the service account ${id}`, text });
    return true;
  }

  async #names(signal: AbortSignal): Promise<Map<string, string[]>> {
    const names = new Map<string, string[]>();
    const report: Report = (remark) => {
      if (remark.kind === 'left-out') this.#doubt = `${remark.subject} is unreadable`;
      if (!remark.subject.includes('/sts')) this.#report(remark);
    };
    let hasSessions = false;
    for await (const { key } of keysOf(this.#source, `${MINIO_FOLDER}/config`, report, signal)) {
      const [, folder, name] = FILE.exec(key) ?? [];
      if (folder === undefined || name === undefined) {
        if (OF_SESSIONS.test(key)) hasSessions = true;
        else if (!OTHER_FILE.test(key)) {
          const text = 'this store has nothing in the place of these settings';
          this.#report({ kind: 'note', subject: `${MINIO_FOLDER}/config/${key}`, text });
        }
        continue;
      }
      const list = names.get(folder) ?? [];
      names.set(folder, list);
      if (list.length < MAX_NAMES) list.push(name);
      else report({ kind: 'left-out', subject: key, text: `at most ${MAX_NAMES} are imported` });
    }
    if (hasSessions) {
      const text =
        'they are not imported, so their users must sign in again (only OpenID is served)';
      this.#report({ kind: 'note', subject: 'temporary credentials', text });
    }
    return names;
  }

  async #attempt<Item>(subject: string, read: () => Promise<Item>): Promise<Item | undefined> {
    try {
      return await read();
    } catch (error) {
      if (!isUnreadable(error) && !isStoreError(error, 'InvalidArgument')) throw error;
      this.#report({ kind: 'left-out', subject, text: error.message });
      return undefined;
    }
  }

  async #json(path: string): Promise<Fields> {
    return (await readSystemJson(this.#source, path, this.#secrets)) ?? {};
  }

  async #policy(name: string): Promise<void> {
    this.#brokenPolicies.add(name);
    const stored = await this.#json(`${IAM}/policies/${name}/policy.json`);
    const text = JSON.stringify(stored['Policy'] ?? stored);
    this.#policies.set(name, this.#checked(`the policy ${name}`, text));
    this.#brokenPolicies.delete(name);
  }

  /** A policy's text as the store gets it. Throws if the store cannot read it. */
  #checked(subject: string, policy: string): string {
    parseMinioPolicy(policy);
    const document = fieldsOf(JSON.parse(policy), 'the policy');
    const given = [document['Statement'] ?? []].flat();
    const Statement = withoutIdleActions(given, 'key');
    if (given.every((one, at) => one === Statement[at])) return policy;
    const text = 'it comes without the actions for versions that allowed nothing at MinIO';
    this.#report({ kind: 'note', subject, text });
    return JSON.stringify({ ...document, Statement });
  }

  /** MinIO passes over the name of a policy that does not exist. */
  async #attached(path: string): Promise<string[]> {
    const { policy } = await this.#json(`${IAM}/policydb/${path}.json`);
    const names = textOf(policy)
      .split(',')
      .map((name) => name.trim());
    const broken = names.find((name) => this.#brokenPolicies.has(name));
    if (broken !== undefined) throw unreadable(`its policy ${broken} was left out`);
    return names.filter((name) => this.#policies.has(name) || BUILT_IN_POLICIES.has(name));
  }

  async #group(name: string): Promise<MinioGroup> {
    const doubt = this.#doubt;
    this.#doubt = `the members of the group ${name} are unknown`;
    const { members, status } = await this.#json(`${IAM}/groups/${name}/members.json`);
    const ids = listOf(members, 'its members').map(textOf);
    this.#doubt = doubt;
    let group: MinioGroup | undefined;
    try {
      const policyNames = await this.#attached(`groups/${name}`);
      group = { name, isDisabled: status !== 'enabled', policyNames };
      return group;
    } finally {
      for (const id of ids) {
        this.#memberships.set(id, [...(this.#memberships.get(id) ?? []), [name, group]]);
      }
    }
  }

  async #credentials(folder: string, id: string): Promise<Fields & { key: MinioKey }> {
    const stored = await this.#json(`${IAM}/${folder}/${id}/identity.json`);
    const fields = fieldsOf(stored['credentials'] ?? stored, 'its credentials');
    const secret = textOf(fields['secretKey']);
    if (secret === '') throw unreadable('it has no secret key');
    const isDisabled = !['', 'on', 'enabled'].includes(textOf(fields['status']));
    return { ...fields, key: { id, secret, isDisabled } };
  }

  async #user(id: string): Promise<MinioUser> {
    const { key } = await this.#credentials('users', id);
    if (this.#doubt !== undefined) throw unreadable(`${this.#doubt}. Add it with \`mc admin\``);
    const groups = (this.#memberships.get(id) ?? []).map(([name, group]) => {
      if (group === undefined) throw unreadable(`its group ${name} was left out`);
      return group;
    });
    const disabled = groups.find(({ isDisabled }) => isDisabled);
    if (disabled !== undefined) {
      const text = `it can do nothing while its group ${disabled.name} is disabled`;
      this.#report({ kind: 'note', subject: `the user ${id}`, text });
    }
    return { ...key, groups, policyNames: await this.#attached(`users/${id}`) };
  }

  /** MinIO copies the claims of a user's token into each of that user's service accounts. */
  async #signInOf(parentId: string, claims: Fields): Promise<MinioAccount['signIn']> {
    const role = textOf(claims['roleArn']).split('/').at(-1);
    const audiences = [claims['aud'], claims['azp']].flat();
    const provider = this.#server.providers.find((one) =>
      role ? minioRoleOf(one) === role : one.claim && audiences.includes(one.clientId),
    );
    if (provider === undefined)
      throw unreadable('its user is of an OpenID provider that MinIO no longer has');
    const given = { provider: provider.name, claims };
    if (role) return given;
    const policyNames = await this.#attached(`sts-users/${parentId}`);
    return policyNames.length > 0 ? { ...given, policyNames } : given;
  }

  async #account(id: string, missingUsers: readonly string[]) {
    const { key, ...fields } = await this.#credentials('service-accounts', id);
    const parentId = textOf(fields['parentUser']);
    if (missingUsers.includes(parentId)) throw unreadable(`its user ${parentId} was left out`);
    const { doubt } = this.#server;
    if (doubt !== undefined) throw unreadable(`${doubt}. Add it with \`mc admin\``);
    // Its own policy is a claim of its token.
    const [, payload = ''] = textOf(fields['sessionToken']).split('.');
    const claims = fieldsOf(parseJson(Buffer.from(payload, 'base64url')), 'its token');
    const isOfProvider = claims['sub'] !== undefined && claims['iss'] !== undefined;
    const signIn = isOfProvider && (await this.#signInOf(parentId, claims));
    const own = Buffer.from(textOf(claims['sessionPolicy']), 'base64').toString();
    if (own === '' && claims['sa-policy'] !== 'inherited-policy') {
      throw unreadable('its policy is missing');
    }
    const limitPolicy = own === '' || isBlank(own) ? '' : this.#checked(`the policy of ${id}`, own);
    const expiresNs = anyTimeOf(fields['expiration'] ?? 0);
    if (expiresNs === undefined) throw unreadable('its expiry is invalid');
    return {
      ...key,
      parentId,
      ...(signIn && { signIn }),
      limitPolicy,
      expiresMs: Math.max(0, millisecondsOf(expiresNs)),
      name: textOf(fields['name']),
      description: textOf(fields['description'] ?? fields['comment']),
    };
  }
}

/** MinIO's console stores this for a key that has its user's rights. */
function isBlank(policy: string): boolean {
  const members = Object.values(fieldsOf(parseJson(Buffer.from(policy)), 'its policy'));
  return members.every((value) => value === '' || value === null);
}
