/**
 * The methods of the OM for named policies, groups and service accounts, from level 3. A refusal
 * for a name is `InvalidArgument`, with an `IdentityConflict` in its details.
 */

import type { AccessKey } from '../../model/access/access-key.js';
import type { Group, NamedPolicy } from '../../model/access/identities.js';
import type { Empty } from '../control/service.js';
import type { Caller, Page } from './arguments.js';

interface NewPolicy {
  /** For a policy that was in force elsewhere: a statement that never applies is no refusal. */
  readonly keepsFlaws?: boolean;
}

/** What is left out stays. False, 0 and the empty text remove a field. */
export type KeyChanges = NewPolicy &
  Partial<
    Pick<AccessKey, 'secret' | 'isDisabled' | 'expiresMs' | 'limitPolicy' | 'name' | 'description'>
  >;

export interface Attachment {
  readonly to: 'user' | 'group';
  /** The id of the user's access key, or the name of the group. */
  readonly name: string;
  readonly mode: 'attach' | 'detach' | 'set';
  readonly policyNames: readonly string[];
}

export interface IdentityCommands {
  /** A user, who has only what is attached later, or with `parentId` a service account. */
  createManagedKey(
    args: Caller & KeyChanges & { id: string; secret: string; parentId?: string },
  ): Empty;
  /** Of any key but an administrator's. */
  changeManagedKey(args: Caller & KeyChanges & { id: string }): Empty;
  /** Creates or replaces it, at once for all who have it. */
  putPolicy(args: Caller & NewPolicy & { name: string; text: string }): Empty;
  /** Is refused while it is attached. A missing one is no error. */
  removePolicy(args: Caller & { name: string }): Empty;
  /** Returns the names that came or went. */
  attachPolicies(args: Caller & Attachment): { changed: readonly string[] };
  /** With `add`, even an empty list, it creates a missing group. */
  changeGroup(
    args: Caller & {
      name: string;
      add?: readonly string[];
      remove?: readonly string[];
      isDisabled?: boolean;
    },
  ): Empty;
  /** Is refused while it has members. */
  removeGroup(args: Caller & { name: string }): Empty;
}

export interface IdentityQueries {
  getPolicy(args: { name: string }): NamedPolicy;
  /** Without the built-in ones. */
  listPolicies(args: { after?: string; limit: number }): Page<NamedPolicy>;
  getGroup(args: { name: string }): Group & { members: readonly string[] };
  listGroups(args: { after?: string; limit: number }): Page<Group>;
}
