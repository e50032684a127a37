/** The calls of MinIO's admin API that the store serves, and the action that each needs. */
import type { AdminAction } from '../../model/access/admin-actions.js';
import { shown } from '../../model/access/policy-errors.js';
import { accessKeyOf, type Call } from '../call.js';
import { notImplemented, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { AdminCall } from './admin-call.js';
import { adminErrorReply, toAdminError } from './errors.js';
import { getInfo } from './overview.js';
import * as policies from './policies.js';
import { getQuota, setQuota } from './quotas.js';
import * as accounts from './service-accounts.js';
import * as users from './users.js';

/**
 * A user may make some calls about itself without an `Allow`. With `named`, the parameter
 * `accessKey` says whom the call is about. With `found`, the operation learns that later, and
 * authorizes the call again.
 */
type Subject = 'named' | 'found';
type AdminRoute = readonly [
  AdminAction | AdminAction[],
  (call: AdminCall) => Promise<Reply>,
  Subject?,
];

const ATTACHING: AdminAction[] = ['AttachUserOrGroupPolicy', 'UpdatePolicyAssociation'];
const LISTING: AdminAction[] = ['ListUserPolicies', 'ListUsers', 'ListGroups'];
const attach = (call: AdminCall) => policies.associatePolicies(call, 'attach');
const detach = (call: AdminCall) => policies.associatePolicies(call, 'detach');

export const ADMIN_ROUTES = new Map<string, AdminRoute>([
  ['GET info', ['ServerInfo', getInfo]],
  ['PUT add-user', ['CreateUser', users.addUser, 'named']],
  ['GET user-info', ['GetUser', users.getUser, 'named']],
  ['GET list-users', ['ListUsers', users.listUsers]],
  ['PUT set-user-status', ['EnableUser', users.setUserStatus]],
  ['DELETE remove-user', ['DeleteUser', users.removeUser]],
  ['PUT update-group-members', ['AddUserToGroup', users.changeMembers]],
  ['GET group', ['GetGroup', users.getGroup]],
  ['GET groups', ['ListGroups', users.listGroups]],
  ['PUT set-group-status', ['EnableGroup', users.setGroupStatus]],
  ['PUT add-canned-policy', ['CreatePolicy', policies.putPolicy]],
  ['GET info-canned-policy', ['GetPolicy', policies.getPolicy]],
  ['GET list-canned-policies', ['ListUserPolicies', policies.listPolicies]],
  ['DELETE remove-canned-policy', ['DeletePolicy', policies.removePolicy]],
  ['PUT set-user-or-group-policy', ['AttachUserOrGroupPolicy', policies.setPolicies]],
  ['POST idp/builtin/policy/attach', [ATTACHING, attach]],
  ['POST idp/builtin/policy/detach', [ATTACHING, detach]],
  ['GET idp/builtin/policy-entities', [LISTING, policies.listEntities]],
  ['PUT add-service-account', ['CreateServiceAccount', accounts.addAccount, 'found']],
  ['POST update-service-account', ['UpdateServiceAccount', accounts.changeAccount]],
  ['DELETE delete-service-account', ['RemoveServiceAccount', accounts.removeAccount, 'found']],
  ['GET info-service-account', ['ListServiceAccounts', accounts.getAccount, 'found']],
  ['GET info-access-key', ['ListServiceAccounts', accounts.getAccessKey, 'found']],
  ['GET list-service-accounts', ['ListServiceAccounts', accounts.listAccounts, 'found']],
  ['GET list-access-keys-bulk', ['ListServiceAccounts', accounts.listAccountsOfUsers, 'found']],
  ['PUT set-bucket-quota', ['SetBucketQuota', setQuota]],
  ['GET get-bucket-quota', ['GetBucketQuota', getQuota]],
]);

export async function serveAdmin(call: Call): Promise<Reply> {
  const { method, key, rawPath } = call.request;
  // Later clients try their own version first, and go back to this one after a 426.
  if (/^admin\/v[4-9]\//.test(key)) {
    const message = 'This store serves version 3 of the admin API.';
    const error = { status: 426, code: 'XMinioAdminVersionMismatch', message };
    return adminErrorReply(error, rawPath, call.exchange.id);
  }
  const name = key.replace(/^admin\/v3\//, '');
  const route = ADMIN_ROUTES.get(`${method} ${name}`);
  if (route === undefined) {
    const what = `This store does not support the call ${shown(name)} of \`mc admin\`.`;
    const next = 'It serves user, group, policy, accesskey, info, prometheus generate and mc quota';
    throw new S3Error('NotImplemented', `${what} ${next}. See \`kontiki-objectstore --help\`.`);
  }
  const { id } = accessKeyOf(call);
  const { authType, version } = call.signing ?? {};
  if (authType !== 'REST-HEADER' || version === 'AWS') {
    throw notImplemented('calls of the admin API without Signature Version 4 in their headers');
  }
  const [action, run, subject] = route;
  const admin = new AdminCall(call, [action].flat());
  admin.authorize(subject && (subject === 'named' ? admin.parameter('accessKey') : id));
  try {
    return await run(admin);
  } catch (thrown) {
    const error = toAdminError(thrown);
    if (error === undefined) throw thrown;
    return adminErrorReply(error, rawPath, call.exchange.id);
  }
}
