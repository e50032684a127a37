/** The calls of MinIO's admin API that the store serves, and the operation that each is. */
import type { AdminOperation } from '../../model/access/admin-operations.js';
import { shown } from '../../model/access/policy-errors.js';
import { accessKeyOf, type Call } from '../call.js';
import { notImplemented, REPLICATION, S3Error } from '../errors.js';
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
type AdminRoute = readonly [AdminOperation, (call: AdminCall) => Promise<Reply>, Subject?];

const attach = (call: AdminCall) => policies.associatePolicies(call, 'attach');
const detach = (call: AdminCall) => policies.associatePolicies(call, 'detach');

export const ADMIN_ROUTES = new Map<string, AdminRoute>([
  ['GET info', ['getInfo', getInfo]],
  ['PUT add-user', ['putUser', users.addUser, 'named']],
  ['GET user-info', ['getUser', users.getUser, 'named']],
  ['GET list-users', ['listUsers', users.listUsers]],
  ['PUT set-user-status', ['enableUser', users.setUserStatus]],
  ['DELETE remove-user', ['removeUser', users.removeUser]],
  ['PUT update-group-members', ['addMembers', users.changeMembers]],
  ['GET group', ['getGroup', users.getGroup]],
  ['GET groups', ['listGroups', users.listGroups]],
  ['PUT set-group-status', ['enableGroup', users.setGroupStatus]],
  ['PUT add-canned-policy', ['putPolicy', policies.putPolicy]],
  ['GET info-canned-policy', ['getPolicy', policies.getPolicy]],
  ['GET list-canned-policies', ['listPolicies', policies.listPolicies]],
  ['DELETE remove-canned-policy', ['removePolicy', policies.removePolicy]],
  ['PUT set-user-or-group-policy', ['setPolicies', policies.setPolicies]],
  ['POST idp/builtin/policy/attach', ['attachPolicies', attach]],
  ['POST idp/builtin/policy/detach', ['attachPolicies', detach]],
  ['GET idp/builtin/policy-entities', ['listHolders', policies.listEntities]],
  ['PUT add-service-account', ['createAccount', accounts.addAccount, 'found']],
  ['POST update-service-account', ['changeAccount', accounts.changeAccount]],
  ['DELETE delete-service-account', ['removeAccount', accounts.removeAccount, 'found']],
  ['GET info-service-account', ['listAccounts', accounts.getAccount, 'found']],
  ['GET info-access-key', ['listAccounts', accounts.getAccessKey, 'found']],
  ['GET list-service-accounts', ['listAccounts', accounts.listAccounts, 'found']],
  ['GET list-access-keys-bulk', ['listAccounts', accounts.listAccountsOfUsers, 'found']],
  ['PUT set-bucket-quota', ['setQuota', setQuota]],
  ['GET get-bucket-quota', ['getQuota', getQuota]],
]);

/** MinIO's names for its calls, where they differ from the words of the paths. */
const ACTIONS: Readonly<Record<string, string>> = {
  info: 'ServerInfo',
  'user-info': 'GetUserInfo',
  group: 'GetGroup',
  groups: 'ListGroups',
  'idp/builtin/policy/attach': 'AttachPolicy',
  'idp/builtin/policy/detach': 'DetachPolicy',
  'idp/builtin/policy-entities': 'ListPolicyMappingEntities',
};

/** The name of a call in the audit log. */
export function adminActionOf({ method, key }: Call['request']): string {
  const path = key.replace(/^admin\/v3\//, '');
  if (!ADMIN_ROUTES.has(`${method} ${path}`)) return 'Unknown';
  return ACTIONS[path] ?? path.replace(/(?:^|-)(.)/g, (_, first) => first.toUpperCase());
}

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
    if (/replication|remote-target/.test(name)) throw notImplemented(REPLICATION);
    const what = `This store does not support the call ${shown(name)} of \`mc admin\`.`;
    const next = 'It serves user, group, policy, accesskey, info, prometheus generate and mc quota';
    throw new S3Error('NotImplemented', `${what} ${next}. See \`kontiki-objectstore --help\`.`);
  }
  const { id } = accessKeyOf(call);
  const { authType, version } = call.signing ?? {};
  if (authType !== 'REST-HEADER' || version === 'AWS') {
    throw notImplemented('calls of the admin API without Signature Version 4 in their headers');
  }
  const [operation, run, subject] = route;
  const admin = new AdminCall(call);
  admin.access.authorize(
    operation,
    subject && (subject === 'named' ? admin.parameter('accessKey') : id),
  );
  try {
    return await run(admin);
  } catch (thrown) {
    const error = toAdminError(thrown);
    if (error === undefined) throw thrown;
    if (call.notes) call.notes.error = error.code;
    return adminErrorReply(error, rawPath, call.exchange.id);
  }
}
