import * as v from 'valibot';
import { cursor, name, prefix } from '../server/call.js';
import { offered, type Routes, requirePermission, withAccount, withBody } from './session.js';

const flag = v.optional(v.boolean());
const offByDefault = v.optional(v.boolean(), false);
const optionalName = v.optional(name);
const names = v.optional(v.pipe(v.array(name), v.maxLength(100)));
const holder = { name, isNew: flag, policies: names, disabled: flag };
const PAGE = { search: prefix, cursor };
const CHANGE = v.variant('action', [
  v.strictObject({ action: v.literal('setUser'), ...holder, groups: names, secret: optionalName }),
  v.strictObject({ action: v.literal('setGroup'), ...holder }),
  v.strictObject({ action: v.literal('setPolicy'), name, isNew: flag, text: v.string() }),
  v.strictObject({ action: v.literal('setAccount'), name, disabled: v.boolean() }),
  v.strictObject({
    action: v.picklist(['removeUser', 'removeGroup', 'removePolicy', 'removeAccount']),
    name,
  }),
]);
const NEW_ACCOUNT = v.strictObject({
  user: optionalName,
  name: optionalName,
  policy: v.optional(v.pipe(v.string(), v.minLength(1))),
  days: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(36_500))),
});
const NEW_KEY = v.strictObject({
  user: name,
  isAdmin: offByDefault,
  isReadOnly: offByDefault,
  buckets: v.optional(v.nullable(v.pipe(v.array(name), v.minLength(1))), null),
  grantsBuckets: offByDefault,
});
const QUESTION = v.strictObject({
  accessKeyId: optionalName,
  action: name,
  bucket: optionalName,
  key: optionalName,
  context: v.optional(v.record(name, v.string())),
});

const kinds = v.optional(v.picklist(['deletions', 'changes', 'all']), 'changes');

export const USER_ROUTES: Routes = {
  'GET /api/store/audit': withAccount((account, call) => {
    const query = call.query({ bucket: optionalName, prefix, user: optionalName, kinds });
    return offered(requirePermission(account, 'manageKeys').searchAudit?.(query));
  }),
  'GET /api/store/keys': withAccount((account, call) =>
    requirePermission(account, 'manageKeys').listAccessKeys(call.query({ cursor }).cursor),
  ),
  'POST /api/store/keys': withBody(NEW_KEY, (account, key) =>
    requirePermission(account, 'manageKeys').createAccessKey(key),
  ),
  'DELETE /api/store/keys': withAccount((account, call) =>
    requirePermission(account, 'manageKeys').revokeAccessKey(call.query({ id: name }).id),
  ),
  'GET /api/store/users': withAccount(({ users }, call) =>
    offered(users).listUsers(call.query({ ...PAGE, group: optionalName })),
  ),
  'GET /api/store/groups': withAccount(({ users }, call) =>
    offered(users).listGroups(call.query(PAGE)),
  ),
  'GET /api/store/policies': withAccount(({ users }, call) =>
    offered(users).listPolicies(call.query(PAGE)),
  ),
  'GET /api/store/accounts': withAccount(({ users }, call) =>
    offered(users).listAccounts(call.query({ ...PAGE, user: optionalName })),
  ),
  'GET /api/store/policy': withAccount(async ({ users }, call) => ({
    text: await offered(users).getPolicy(call.query({ name }).name),
  })),
  'POST /api/store/policy-checks': withBody(
    v.strictObject({ text: v.string() }),
    async ({ users }, { text }) => ({ remarks: await offered(users).checkPolicy(text) }),
  ),
  'POST /api/store/explanations': withBody(QUESTION, ({ users }, question) =>
    offered(users).explain(question),
  ),
  'POST /api/store/users': withBody(CHANGE, ({ users }, change) => offered(users).change(change)),
  'POST /api/store/accounts': withBody(NEW_ACCOUNT, ({ users }, account) =>
    offered(users).createAccount(account),
  ),
};
