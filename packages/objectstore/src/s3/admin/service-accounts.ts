/** `mc admin accesskey` and `mc admin user svcacct`. */
import * as v from 'valibot';
import { allAccessKeys, generateCredentials } from '../../client/access/access-keys.js';
import type { AccessKey } from '../../model/access/access-key.js';
import { BUILT_IN_POLICIES } from '../../model/access/identities.js';
import { shown } from '../../model/access/policy-errors.js';
import { parsePolicyJson } from '../../model/access/policy-json.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT, type KeyChanges } from '../../rpc/api/om-api.js';
import { parseIsoDate } from '../http/encoding.js';
import { NO_CONTENT, type Reply } from '../http/reply.js';
import { type AdminCall, optionalText, parseBody, timeText } from './admin-call.js';
import { AdminError } from './errors.js';
import { logReading } from './policies.js';

const policy = v.nullish(v.looseObject({}));
const NEW_ACCOUNT = v.object({
  targetUser: optionalText,
  accessKey: optionalText,
  secretKey: optionalText,
  name: optionalText,
  description: optionalText,
  comment: optionalText,
  status: optionalText,
  expiration: optionalText,
  policy,
});
const CHANGES = v.object({
  newSecretKey: optionalText,
  newName: optionalText,
  newDescription: optionalText,
  newStatus: optionalText,
  newExpiration: optionalText,
  newPolicy: policy,
});

type Given = Record<'name' | 'description' | 'status' | 'expiration', string> & {
  readonly policy?: object | null | undefined;
};

/** What is empty stays as it is. `body` is the text that the policy was in. */
function changesOf(call: AdminCall, given: Given, body: string): KeyChanges {
  const { name, description, status, expiration, policy } = given;
  if (!/^(|on|off|enabled|disabled)$/.test(status)) {
    throw new AdminError('InvalidArgument', `the status is on or off, not ${shown(status)}`);
  }
  // It refuses a member that is there twice, of which `policy` has only the last.
  if (policy) parsePolicyJson(body);
  // A document without any content means the parent's rights. One with a `Version` is a policy.
  const isBlank = Object.values(policy ?? {}).every((value) => !value || value.length === 0);
  return {
    ...(name && { name }),
    ...(description && { description }),
    ...(status && { isDisabled: status === 'off' || status === 'disabled' }),
    ...(expiration && { expiresMs: expiryOf(expiration, call.timeMs) }),
    ...(policy && { limitPolicy: isBlank ? '' : JSON.stringify(policy) }),
  };
}

/** Clients write "never" as the start of 1970 or of the year 1. */
function expiryOf(text: string, nowMs: number): number {
  const expiresMs = text.startsWith('0001-01-01T') ? 0 : parseIsoDate(text);
  if (expiresMs === 0 || (expiresMs ?? 0) > nowMs)
    return 1000 * Math.floor((expiresMs ?? 0) / 1000);
  const form = 'a time in the future, such as 2099-01-31T12:00:00Z';
  throw new AdminError('InvalidArgument', `the expiration must be ${form}, and is ${shown(text)}`);
}

export async function addAccount(call: AdminCall): Promise<Reply> {
  const body = await call.readSecretText();
  const given = parseBody(body, NEW_ACCOUNT);
  const parentId = given.targetUser || call.access.ownUser;
  call.note({ user: parentId });
  const changes = changesOf(
    call,
    { ...given, description: given.description || given.comment },
    body,
  );
  const account = { ...changes, ...credentialsOf(call, given) };
  const { id, secret } = await call.identities.createAccount(parentId, account);
  call.note({ createdKey: id });
  if (changes.limitPolicy) logReading(call, `of ${id}`, changes.limitPolicy);
  const expiration = timeText(changes.expiresMs);
  return await call.secretReply({ credentials: { accessKey: id, secretKey: secret, expiration } });
}

function credentialsOf(call: AdminCall, given: { accessKey: string; secretKey: string }) {
  const { accessKey, secretKey } = given;
  if (accessKey === '' && secretKey === '')
    return generateCredentials(call.services.runtime.random);
  if (accessKey === '' || secretKey === '') {
    throw new AdminError(accessKey ? 'NoSecretKey' : 'NoAccessKey', 'give both keys, or neither');
  }
  return { id: accessKey, secret: secretKey };
}

export async function changeAccount(call: AdminCall): Promise<Reply> {
  const id = call.parameter('accessKey');
  const body = await call.readSecretText();
  const given = parseBody(body, CHANGES);
  const { newName: name, newDescription: description, newStatus: status } = given;
  const named = {
    name,
    description,
    status,
    expiration: given.newExpiration,
    policy: given.newPolicy,
  };
  const changes = changesOf(call, named, body);
  await call.identities.changeAccount(id, { ...changes, secret: given.newSecretKey });
  if (changes.limitPolicy) logReading(call, `of ${id}`, changes.limitPolicy);
  return NO_CONTENT;
}

export async function removeAccount(call: AdminCall): Promise<Reply> {
  await call.identities.removeAccount(call.parameter('accessKey'));
  return NO_CONTENT;
}

const entryOf = (account: Partial<AccessKey>) => ({ accessKey: account.id, ...summaryOf(account) });

function summaryOf(account: Partial<AccessKey>) {
  return {
    parentUser: account.parentId,
    accountStatus: account.isDisabled ? 'off' : 'on',
    impliedPolicy: (account.limitPolicy ?? account.policy) === undefined,
    name: account.name,
    description: account.description,
    expiration: timeText(account.expiresMs),
  };
}

/** The statements of all policies of a key, in one document. */
async function mergedPolicyOf({ om }: AdminCall, accessKeyId: string): Promise<string> {
  const { accessKey } = await om.call('lookup', { volume: S3_VOLUME, accessKeyId, ...CURRENT });
  const { isAdmin, policy, attached = [] } = accessKey ?? {};
  const own = policy ?? (isAdmin ? BUILT_IN_POLICIES.get('consoleAdmin')?.text : undefined);
  const Statement = [own ?? '{}', ...attached.map(({ text }) => text)]
    .flatMap((text) => Object.entries(JSON.parse(text)))
    .flatMap(([name, value]) => (/^statement$/i.test(name) ? (value ?? []) : []));
  return JSON.stringify({ Version: '2012-10-17', Statement });
}

export async function getAccount(call: AdminCall, more: object = {}): Promise<Reply> {
  const account = await call.identities.requireAccount('listAccounts', call.parameter('accessKey'));
  const policy =
    account.limitPolicy ?? account.policy ?? (await mergedPolicyOf(call, account.parentId));
  const expiration = account.expiresMs && timeText(account.expiresMs);
  return await call.secretReply({ ...summaryOf(account), policy, expiration, ...more });
}

export function getAccessKey(call: AdminCall): Promise<Reply> {
  return getAccount(call, {
    AccessKey: call.parameter('accessKey'),
    userType: 'Service Account',
    userProvider: 'builtin',
  });
}

export async function listAccounts(call: AdminCall): Promise<Reply> {
  const parentId = call.parameter('user') || call.access.ownUser;
  const accounts = (await call.identities.listAccounts(parentId)).map(entryOf);
  return await call.secretReply({ accounts: accounts.length > 0 ? accounts : null });
}

/** Sessions are stored nowhere, so it lists none. */
export async function listAccountsOfUsers(call: AdminCall): Promise<Reply> {
  const isOfAll = call.parameter('all') === 'true';
  const named = call.parameters('users');
  const users = new Set(named.length > 0 ? named : [call.access.ownUser]);
  if (isOfAll) call.access.authorize('listUsers');
  for (const user of isOfAll ? [undefined] : users) call.access.authorize('listAccounts', user);
  const listType = call.parameter('listType');
  const keys = await allAccessKeys(call.om);
  const parents = keys.filter(({ id, parentId }) => !parentId && (isOfAll || users.has(id)));
  const accounts = new Map(parents.map(({ id }) => [id, [] as object[]]));
  if (listType === 'all' || listType === 'svcacc-only') {
    for (const key of keys) accounts.get(key.parentId ?? '')?.push(entryOf(key));
  }
  const needsKeys = listType === 'svcacc-only' || listType === 'sts-only';
  const entries = [...accounts]
    .filter(([, list]) => list.length > 0 || !needsKeys)
    .map(([id, list]) => [id, { serviceAccounts: list.length > 0 ? list : null, stsKeys: null }]);
  return await call.secretReply(Object.fromEntries(entries));
}
