/** Users, groups, named policies and service accounts: the same as those of `mc admin`. */
import type { AccessKeySummary, Page } from './store.js';

/** What a page may offer. Those with `Own` are about the user who is logged in. */
export type UserRight =
  | 'listUsers'
  | 'putUser'
  | 'enableUser'
  | 'disableUser'
  | 'removeUser'
  | 'listGroups'
  | 'addMembers'
  | 'removeMembers'
  | 'enableGroup'
  | 'disableGroup'
  | 'listPolicies'
  | 'getPolicy'
  | 'putPolicy'
  | 'removePolicy'
  | 'setPolicies'
  | 'listAccounts'
  | 'createAccount'
  | 'changeAccount'
  | 'removeAccount'
  | 'listOwnAccounts'
  | 'createOwnAccount'
  | 'removeOwnAccount'
  | 'changeOwnSecret'
  | 'explain';

export interface GroupSummary {
  readonly name: string;
  readonly policies: readonly string[];
  readonly isDisabled: boolean;
}

export interface UserSummary extends GroupSummary {
  readonly groups: readonly string[];
  /** It is a key of `key create`, and has rights besides its named policies. */
  readonly hasOwnRights: boolean;
  /** Present if it signs in through a provider, which then decides on its policies. */
  readonly signIn?: { readonly provider: string; readonly name: string; readonly atMs: number };
}

export interface PolicySummary {
  readonly name: string;
  /** Null for a built-in policy. */
  readonly updatedMs: number | null;
}

/** A policy with an error is refused. */
export interface PolicyRemark {
  readonly severity: 'error' | 'warning' | 'note';
  readonly text: string;
}

/** What a change leaves out stays as it is. With `isNew`, an existing name is refused. */
export type UserChange =
  | {
      readonly action: 'setUser' | 'setGroup';
      readonly name: string;
      readonly isNew?: boolean | undefined;
      readonly policies?: readonly string[] | undefined;
      readonly disabled?: boolean | undefined;
      /** Only a user has this and the next. */
      readonly groups?: readonly string[] | undefined;
      readonly secret?: string | undefined;
    }
  | {
      readonly action: 'setPolicy';
      readonly name: string;
      readonly isNew?: boolean | undefined;
      readonly text: string;
    }
  | { readonly action: 'setAccount'; readonly name: string; readonly disabled: boolean }
  | {
      readonly action: 'removeUser' | 'removeGroup' | 'removePolicy' | 'removeAccount';
      readonly name: string;
    };

export interface NewAccount {
  /** Default: the user who is logged in. */
  readonly user?: string | undefined;
  readonly name?: string | undefined;
  /** It narrows the user's rights. */
  readonly policy?: string | undefined;
  /** Default: it never expires. */
  readonly days?: number | undefined;
}

export interface AccessQuestion {
  /** A user or an access key. Default: a request without credentials. */
  readonly accessKeyId?: string | undefined;
  readonly action: string;
  readonly bucket?: string | undefined;
  readonly key?: string | undefined;
  readonly context?: Readonly<Record<string, string>> | undefined;
}

export interface AccessAnswer {
  readonly isAllowed: boolean;
  readonly reason: string;
  readonly statements: readonly string[];
  readonly assumptions: readonly string[];
}

export interface NameQuery {
  /** A part of the name, in any case. */
  readonly search: string;
  readonly cursor?: string | undefined;
}

/** Each method checks access itself. */
export interface UserSource {
  rights(): readonly UserRight[];
  listUsers(query: NameQuery & { readonly group?: string | undefined }): Promise<Page<UserSummary>>;
  listGroups(query: NameQuery): Promise<Page<GroupSummary>>;
  listPolicies(query: NameQuery): Promise<Page<PolicySummary>>;
  listAccounts(
    query: NameQuery & { readonly user?: string | undefined },
  ): Promise<Page<AccessKeySummary>>;
  getPolicy(name: string): Promise<string>;
  checkPolicy(text: string): Promise<readonly PolicyRemark[]>;
  explain(question: AccessQuestion): Promise<AccessAnswer>;
  change(change: UserChange): Promise<void>;
  createAccount(account: NewAccount): Promise<{ readonly id: string; readonly secret: string }>;
}
