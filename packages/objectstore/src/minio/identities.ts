/**
 * Reads MinIO's users, groups, policies, service accounts and webhooks. A user is left out if
 * anything is unreadable that could have denied it something.
 */
import { BUILT_IN_POLICIES } from '../model/access/identities.js';
import { parseMinioPolicy } from '../model/access/minio-policy.js';
import { isStoreError } from '../model/errors.js';
import { MINIO_FOLDER } from '../model/minio-volume.js';
import type { KeyChanges } from '../rpc/api/om-api.js';
import type { Webhook } from '../rpc/api/protection-api.js';
import type { Source } from './drives/source.js';
import {
  anyTimeOf,
  type Fields,
  fieldsOf,
  listOf,
  millisecondsOf,
  parseJson,
} from './drives/values.js';
import { isUnreadable, type Report, unreadable } from './report.js';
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

export interface Identities {
  /** The texts by name, without the built-in ones. */
  readonly policies: ReadonlyMap<string, string>;
  readonly groups: readonly MinioGroup[];
  readonly users: readonly MinioUser[];
  readonly accounts: readonly (MinioKey & { readonly parentId: string })[];
  readonly webhooks: readonly Webhook[];
}

const IAM = 'config/iam';
const FILE = /^(policies|groups|users|service-accounts)\/(.+)\/(?:policy|members|identity)\.json$/s;
/** Of each kind. The store has no more access keys. */
const MAX_NAMES = 10_000;

export class IdentityReader {
  readonly #source: Source;
  readonly #secrets: MinioSecrets;
  readonly #report: Report;
  readonly #policies = new Map<string, string>();
  readonly #brokenPolicies = new Set<string>();
  /** By member. An undefined group is one that was left out. */
  readonly #memberships = new Map<string, [name: string, group: MinioGroup | undefined][]>();
  /** Why no user's rights are known. */
  #doubt: string | undefined;

  constructor(source: Source, secrets: MinioSecrets, report: Report) {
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
    const webhooks = await this.#attempt("MinIO's settings", () => this.#webhooks());
    await all('policies', 'policy', (name) => this.#policy(name));
    const groups = await all('groups', 'group', (name) => this.#group(name));
    const users = await all('users', 'user', (name) => this.#user(name));
    const missing = names.get('users')?.filter((name) => !users.some(({ id }) => id === name));
    const accounts = await all('service-accounts', 'service account', (name) =>
      this.#account(name, missing ?? []),
    );
    return { policies: this.#policies, groups, users, accounts, webhooks: webhooks ?? [] };
  }

  async #names(signal: AbortSignal): Promise<Map<string, string[]>> {
    const names = new Map<string, string[]>();
    const report: Report = (remark) => {
      if (remark.kind === 'left-out') this.#doubt = `${remark.subject} is unreadable`;
      if (!remark.subject.includes('/sts')) this.#report(remark);
    };
    for await (const { key } of keysOf(this.#source, `${MINIO_FOLDER}/${IAM}`, report, signal)) {
      const [, folder, name] = FILE.exec(key) ?? [];
      if (folder === undefined || name === undefined) continue;
      const list = names.get(folder) ?? [];
      names.set(folder, list);
      if (list.length < MAX_NAMES) list.push(name);
      else report({ kind: 'left-out', subject: key, text: `at most ${MAX_NAMES} are imported` });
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

  /** The settings are lists of keys and values, by subsystem and target. */
  async #webhooks(): Promise<Webhook[]> {
    const settings = await this.#json('config/config.json');
    const targetsOf = (subsystem: string) =>
      Object.entries(fieldsOf(settings[subsystem] ?? {}, subsystem)).flatMap(([name, list]) => {
        const pairs = listOf(list, subsystem).map((one) => fieldsOf(one, subsystem));
        const values = new Map(pairs.map(({ key, value }) => [key, textOf(value)]));
        return values.get('enable') === 'off' ? [] : [{ name, values }];
      });
    if (
      ['policy_plugin', 'policy_opa'].flatMap(targetsOf).some(({ values }) => values.get('url'))
    ) {
      this.#doubt = 'a plugin decided about its rights';
    }
    return targetsOf('notify_webhook').flatMap(({ name, values }) => {
      const url = values.get('endpoint');
      const token = values.get('auth_token');
      return url ? [{ name, url, ...(token && { token }) }] : [];
    });
  }

  async #policy(name: string): Promise<void> {
    this.#brokenPolicies.add(name);
    const stored = await this.#json(`${IAM}/policies/${name}/policy.json`);
    const text = JSON.stringify(stored['Policy'] ?? stored);
    parseMinioPolicy(text);
    this.#policies.set(name, text);
    this.#brokenPolicies.delete(name);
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
    return { ...key, groups, policyNames: await this.#attached(`users/${id}`) };
  }

  async #account(id: string, missingUsers: readonly string[]) {
    const { key, ...fields } = await this.#credentials('service-accounts', id);
    const parentId = textOf(fields['parentUser']);
    if (missingUsers.includes(parentId)) throw unreadable(`its user ${parentId} was left out`);
    // Its own policy is a claim of its token.
    const [, payload = ''] = textOf(fields['sessionToken']).split('.');
    const claims = fieldsOf(parseJson(Buffer.from(payload, 'base64url')), 'its token');
    const limitPolicy = Buffer.from(textOf(claims['sessionPolicy']), 'base64').toString();
    if (limitPolicy !== '') parseMinioPolicy(limitPolicy);
    else if (claims['sa-policy'] !== 'inherited-policy') throw unreadable('its policy is missing');
    const expiresNs = anyTimeOf(fields['expiration'] ?? 0);
    if (expiresNs === undefined) throw unreadable('its expiry is invalid');
    return {
      ...key,
      parentId,
      limitPolicy,
      expiresMs: Math.max(0, millisecondsOf(expiresNs)),
      name: textOf(fields['name']),
      description: textOf(fields['description'] ?? fields['comment']),
    };
  }
}

function textOf(value: unknown): string {
  if (value === undefined || value === null || typeof value === 'string') return value ?? '';
  throw unreadable('it has a field that is not text');
}
