/**
 * The changes of users, groups, named policies and service accounts. `mc admin`, the console, the
 * commands and the declared file all make them here.
 */

import type { AccessKey } from '../../model/access/access-key.js';
import type { AdminOperation } from '../../model/access/admin-operations.js';
import { conflict, isUserKey } from '../../model/access/identities.js';
import { checkNewMinioPolicy, parseMinioPolicy } from '../../model/access/minio-policy.js';
import { shown } from '../../model/access/policy-errors.js';
import { cleanCredential, ID_CHARACTERS, isAccessKeyId } from '../../model/credentials.js';
import { StoreError } from '../../model/errors.js';
import {
  type Attachment,
  type Caller,
  callerOf,
  type KeyChanges,
  type OmClient,
} from '../../rpc/api/om-api.js';
import { allAccessKeys, type Credentials } from './access-keys.js';
import type { AdminAccess } from './admin-access.js';
import { putManagedKey } from './identities.js';
import { findStoredKey } from './replaced-keys.js';

/** Of a user who makes them without an `Allow`, and could otherwise use up the store's keys. */
const MAX_OWN_ACCOUNTS = 100;

/** The lower limits are MinIO's. */
function checkId(id: string): void {
  if (id.length >= 3 && isAccessKeyId(id)) return;
  throw conflict('InvalidAccessKey', `${shown(id)}: use 3 to 128 ${ID_CHARACTERS}`);
}

export function checkedSecret(given: string): string {
  const secret = given && cleanCredential('the secret key', given);
  if (secret.length >= 8 && secret.length <= 256) return secret;
  throw conflict('InvalidSecretKey', 'secret key length should be between 8 and 256');
}

export function checkNamedPolicy(text: string): void {
  if (parseMinioPolicy(text).isEmpty)
    throw new StoreError('InvalidArgument', 'the policy has no Statement: add one');
  checkNewMinioPolicy(text);
}

export class IdentityAdmin {
  readonly om: OmClient;
  readonly #access: AdminAccess | undefined;
  readonly #caller: Caller;

  /** `operator` is whoever reaches the cluster's own ports, and has full control. */
  constructor(om: OmClient, access: AdminAccess | 'operator') {
    this.om = om;
    this.#access = access === 'operator' ? undefined : access;
    this.#caller = this.#access ? callerOf(this.#access.key) : {};
  }

  authorize(operation: AdminOperation, subject?: string): void {
    this.#access?.authorize(operation, subject);
  }

  /** It authorizes nothing. */
  async requireUser(id: string): Promise<Partial<AccessKey>> {
    const key = await findStoredKey(this.om, id);
    if (key !== undefined && isUserKey(key)) return key;
    if (key?.parentId !== undefined)
      throw conflict('NotAUser', `${id} is a service account: name its user`);
    const why = key
      ? "is an administrator's key: use kontiki-objectstore key"
      : 'is unknown: list the users';
    throw conflict('NoSuchUser', `${shown(id)} ${why}`);
  }

  /** Creates a user, or changes its secret. */
  async putUser({
    id,
    secret,
    ...state
  }: Credentials & Pick<KeyChanges, 'isDisabled'>): Promise<void> {
    this.authorize('putUser', id);
    checkId(id);
    const known = await findStoredKey(this.om, id);
    if (known !== undefined && !isUserKey(known)) {
      const what = known.isAdmin ? "an administrator's key" : 'a service account';
      throw conflict('ReservedKey', `${id} is ${what}: choose another name`);
    }
    await this.#access?.authorizeSecretOf(this.om, known);
    await putManagedKey(this.om, { ...this.#caller, ...state, id, secret: checkedSecret(secret) });
  }

  async setUserState(id: string, isDisabled: boolean): Promise<void> {
    this.authorize(isDisabled ? 'disableUser' : 'enableUser');
    this.#refuseOwn(id);
    await this.om.call('changeManagedKey', { ...this.#caller, id, isDisabled });
  }

  /** With its service accounts. */
  async removeUser(id: string): Promise<void> {
    this.authorize('removeUser');
    await this.requireUser(id);
    this.#refuseOwn(id);
    await this.om.call('revokeAccessKey', { ...this.#caller, id });
  }

  /** It creates a missing group. */
  async addMembers(name: string, add: readonly string[]): Promise<void> {
    this.authorize('addMembers');
    await this.om.call('changeGroup', { ...this.#caller, name, add });
  }

  async removeMembers(name: string, remove: readonly string[]): Promise<void> {
    this.authorize('removeMembers');
    await this.om.call('changeGroup', { ...this.#caller, name, remove });
  }

  async setGroupState(name: string, isDisabled: boolean): Promise<void> {
    this.authorize(isDisabled ? 'disableGroup' : 'enableGroup');
    await this.om.call('changeGroup', { ...this.#caller, name, isDisabled });
  }

  async removeGroup(name: string): Promise<void> {
    this.authorize('removeMembers');
    await this.om.call('removeGroup', { ...this.#caller, name });
  }

  async putPolicy(name: string, text: string): Promise<void> {
    this.authorize('putPolicy');
    checkNamedPolicy(text);
    await this.om.call('putPolicy', { ...this.#caller, name, text });
  }

  async removePolicy(name: string): Promise<void> {
    this.authorize('removePolicy');
    await this.om.call('removePolicy', { ...this.#caller, name });
  }

  /** Resolves to the names that came or went. */
  async attach(attachment: Attachment): Promise<readonly string[]> {
    this.authorize(attachment.mode === 'set' ? 'setPolicies' : 'attachPolicies');
    return (await this.om.call('attachPolicies', { ...this.#caller, ...attachment })).changed;
  }

  async createAccount(parentId: string, account: Credentials & KeyChanges): Promise<Credentials> {
    this.authorize('createAccount', parentId);
    const { id } = account;
    checkId(id);
    const secret = checkedSecret(account.secret);
    const parent = await findStoredKey(this.om, parentId);
    if (parent?.parentId !== undefined) {
      throw conflict(
        'AccountNotAllowed',
        `${parentId} is itself a service account: name ${parent.parentId}`,
      );
    }
    await this.#access?.authorizeSecretOf(this.om, parent);
    const taken = await findStoredKey(this.om, id);
    if (taken !== undefined) {
      const what = 'the service account access key already taken: choose another, or edit it';
      throw conflict(taken.isAdmin ? 'ReservedKey' : 'AccountNotAllowed', what);
    }
    if (
      this.#access?.may('createAccount') === false &&
      (await this.#accountsOf(parentId)).length >= MAX_OWN_ACCOUNTS
    ) {
      throw conflict(
        'AccountNotAllowed',
        `a user may make ${MAX_OWN_ACCOUNTS} service accounts: remove some`,
      );
    }
    await this.om.call('createManagedKey', { ...this.#caller, ...account, secret, parentId });
    return { id, secret };
  }

  async listAccounts(parentId: string): Promise<Omit<AccessKey, 'secret'>[]> {
    this.authorize('listAccounts', parentId);
    return await this.#accountsOf(parentId);
  }

  /** A caller who may see only its own accounts does not learn which others exist. */
  async requireAccount(
    operation: AdminOperation,
    id: string,
  ): Promise<Partial<AccessKey> & { parentId: string }> {
    const account = await findStoredKey(this.om, id);
    this.authorize(operation, account?.parentId);
    if (account?.parentId !== undefined) return { ...account, parentId: account.parentId };
    throw conflict('NoSuchAccount', `${shown(id)} is no service account: list the access keys`);
  }

  /** With the same secret, its sessions and uploads go on. */
  async changeAccount(id: string, { secret: given, ...changes }: KeyChanges): Promise<void> {
    const { parentId, secret: former } = await this.requireAccount('changeAccount', id);
    await this.#access?.authorizeSecretOf(this.om, await findStoredKey(this.om, parentId));
    const secret = given && checkedSecret(given);
    const ofSecret = secret && secret !== former && { secret };
    await this.om.call('changeManagedKey', { ...this.#caller, ...changes, ...ofSecret, id });
  }

  async removeAccount(id: string): Promise<void> {
    await this.requireAccount('removeAccount', id);
    await this.om.call('revokeAccessKey', { ...this.#caller, id });
  }

  async #accountsOf(parentId: string): Promise<Omit<AccessKey, 'secret'>[]> {
    return (await allAccessKeys(this.om)).filter((key) => key.parentId === parentId);
  }

  #refuseOwn(id: string): void {
    if (id !== this.#access?.key.id && id !== this.#access?.ownUser) return;
    throw new StoreError('InvalidArgument', "that is the caller's own user: use another key");
  }
}
