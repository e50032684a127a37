/** Decides what a caller of `mc admin` or of the console may do to users and their rights. */

import type { AccessKey } from '../../model/access/access-key.js';
import {
  ADMIN_ACTIONS,
  type AdminAction,
  type AdminStatement,
} from '../../model/access/admin-actions.js';
import {
  ADMIN_OPERATIONS,
  type AdminNeed,
  type AdminOperation,
} from '../../model/access/admin-operations.js';
import { decideAdmin } from '../../model/access/admin-rights.js';
import type { RequestValues } from '../../model/access/condition-keys.js';
import type { Decision } from '../../model/access/decide.js';
import type { EffectiveKey } from '../../model/access/identities.js';
import { parseMinioPolicy } from '../../model/access/minio-policy.js';
import { isUnlimited } from '../../model/access/rights.js';
import { StoreError } from '../../model/errors.js';
import type { OmClient } from '../../rpc/api/om-api.js';

const CHANGES = ADMIN_ACTIONS.filter((name) => !/^(Get|List|ServerInfo|Prometheus)/.test(name));

/** The changes that a user's policies allow at best: once it is enabled, and conditions hold. */
async function changesAllowedTo(om: OmClient, user: Partial<AccessKey>): Promise<AdminAction[]> {
  const names = [...(user.policyNames ?? [])];
  for (const name of user.groups ?? []) {
    names.push(...((await om.call('getGroup', { name })).policyNames ?? []));
  }
  const statements: AdminStatement[] = [];
  for (const name of new Set(names)) {
    statements.push(...parseMinioPolicy((await om.call('getPolicy', { name })).text).admin);
  }
  return CHANGES.filter((action) => {
    const own = statements.filter(({ actions }) => actions.has(action));
    const isDenied = own.some(({ isDeny, conditions }) => isDeny && conditions.length === 0);
    return !isDenied && own.some(({ isDeny }) => !isDeny);
  });
}

export class AdminAccess {
  readonly key: EffectiveKey & { readonly isSession?: boolean };
  readonly #values: RequestValues;

  constructor(key: AdminAccess['key'], values: RequestValues) {
    this.key = key;
    this.#values = values;
  }

  /** The user that a call is about if it names none. */
  get ownUser(): string {
    return this.key.parentId ?? this.key.id;
  }

  /** `subject` is the id of the user whom the operation is about. Default: any. */
  may(operation: AdminOperation, subject?: string): boolean {
    return this.#refusalOf(operation, subject) === undefined;
  }

  authorize(operation: AdminOperation, subject?: string): void {
    const refusal = this.#refusalOf(operation, subject);
    if (refusal !== undefined) throw new StoreError('AccessDenied', refusal.reason);
  }

  /** Whoever may manage other users' secrets must not become an administrator by that (S3-93). */
  async authorizeSecretOf(om: OmClient, user: Partial<AccessKey> | undefined): Promise<void> {
    const { key } = this;
    if (user === undefined || (key.isAdmin && isUnlimited(key))) return;
    if (user.isAdmin) {
      const message =
        "Only an administrator's key without limits may do that for an administrator.";
      throw new StoreError('AccessDenied', message);
    }
    if (user.id === key.id) return;
    const gained = (await changesAllowedTo(om, user)).find((one) => !this.#decide(one).isAllowed);
    if (gained === undefined) return;
    const what = `That user has admin:${gained}, which this access key lacks`;
    throw new StoreError('AccessDenied', `${what}. Use an administrator's key.`);
  }

  /**
   * A user with a policy needs no `Allow` for some operations on itself. Its service accounts and
   * its sessions of STS do, or they could outlast their limits.
   */
  #refusalOf(operation: AdminOperation, subject: string | undefined): Decision | undefined {
    const { actions, deniedBy, isOwn }: AdminNeed = ADMIN_OPERATIONS[operation];
    const { id, needsPolicy, attached, parentId, isSession } = this.key;
    const denial = actions
      .concat(deniedBy ?? [])
      .map((one) => this.#decide(one, true))
      .find(({ isAllowed }) => !isAllowed);
    if (denial || (isOwn && subject === id && needsPolicy && attached && !parentId && !isSession))
      return denial;
    const decisions = actions.map((one) => this.#decide(one));
    return decisions.some(({ isAllowed }) => isAllowed) ? undefined : decisions[0];
  }

  #decide(action: AdminAction, isOnlyDeniable = false): Decision {
    return decideAdmin({ principal: this.key, action, values: this.#values, isOnlyDeniable });
  }
}
