/** What `mc admin` and the console need for each operation on users and their rights (S3-90). */
import type { AdminAction } from './admin-actions.js';

export interface AdminNeed {
  /** Any of these allows the operation, and a `Deny` of any refuses it. */
  readonly actions: readonly AdminAction[];
  /** MinIO does not ask for this action, and its `Deny` holds all the same. */
  readonly deniedBy?: AdminAction;
  /** A user may do it to itself without an `Allow`. */
  readonly isOwn?: true;
}

export const ADMIN_OPERATIONS = {
  getInfo: { actions: ['ServerInfo'] },
  putUser: { actions: ['CreateUser'], isOwn: true },
  getUser: { actions: ['GetUser'], isOwn: true },
  listUsers: { actions: ['ListUsers'] },
  enableUser: { actions: ['EnableUser'] },
  disableUser: { actions: ['EnableUser'], deniedBy: 'DisableUser' },
  removeUser: { actions: ['DeleteUser'] },
  addMembers: { actions: ['AddUserToGroup'] },
  removeMembers: { actions: ['AddUserToGroup'], deniedBy: 'RemoveUserFromGroup' },
  getGroup: { actions: ['GetGroup'] },
  listGroups: { actions: ['ListGroups'] },
  enableGroup: { actions: ['EnableGroup'] },
  disableGroup: { actions: ['EnableGroup'], deniedBy: 'DisableGroup' },
  putPolicy: { actions: ['CreatePolicy'] },
  getPolicy: { actions: ['GetPolicy'] },
  listPolicies: { actions: ['ListUserPolicies'] },
  removePolicy: { actions: ['DeletePolicy'] },
  setPolicies: { actions: ['AttachUserOrGroupPolicy'] },
  attachPolicies: { actions: ['AttachUserOrGroupPolicy', 'UpdatePolicyAssociation'] },
  listHolders: { actions: ['ListUserPolicies', 'ListUsers', 'ListGroups'] },
  createAccount: { actions: ['CreateServiceAccount'], isOwn: true },
  changeAccount: { actions: ['UpdateServiceAccount'] },
  removeAccount: { actions: ['RemoveServiceAccount'], isOwn: true },
  listAccounts: { actions: ['ListServiceAccounts'], isOwn: true },
  setQuota: { actions: ['SetBucketQuota'] },
  getQuota: { actions: ['GetBucketQuota'] },
} as const satisfies Record<string, AdminNeed>;

export type AdminOperation = keyof typeof ADMIN_OPERATIONS;
