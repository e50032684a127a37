/** `mc admin user` and `mc admin group`. */
import * as v from 'valibot';
import { allAccessKeys } from '../../client/access/access-keys.js';
import { allGroups, putManagedKey } from '../../client/access/identities.js';
import { isUserKey } from '../../model/access/identities.js';
import { shown } from '../../model/access/policy-errors.js';
import { cleanCredential, ID_CHARACTERS, isAccessKeyId } from '../../model/credentials.js';
import type { AccessKey } from '../../model/namespace.js';
import type { Reply } from '../http/reply.js';
import {
  type AdminCall,
  jsonReply,
  optionalText,
  optionalTexts,
  parseBody,
  timeText,
} from './admin-call.js';
import { protectAdministrator } from './administrators.js';
import { AdminError } from './errors.js';

const NEW_USER = v.object({ secretKey: optionalText, status: optionalText });
const MEMBERS = v.object({
  group: optionalText,
  members: optionalTexts,
  isRemove: v.nullish(v.boolean(), false),
});

/** The lower limits are MinIO's. */
export function checkedId(id: string): string {
  if (id.length >= 3 && isAccessKeyId(id)) return id;
  const form = `use 3 to 128 ${ID_CHARACTERS}`;
  throw new AdminError('InvalidAccessKey', `${shown(id)}: ${form}`);
}

export function checkedSecret(given: string): string {
  const secret = given && cleanCredential('the secret key', given);
  if (secret.length >= 8 && secret.length <= 256) return secret;
  throw new AdminError('InvalidSecretKey', 'secret key length should be between 8 and 256');
}

const statusOf = ({ isDisabled }: { isDisabled?: boolean }): string =>
  isDisabled ? 'disabled' : 'enabled';

function infoOf(key: Partial<AccessKey>) {
  return {
    policyName: key.policyNames?.join(','),
    status: statusOf(key),
    memberOf: key.groups,
    updatedAt: timeText(key.createdMs),
  };
}

async function requireUser(call: AdminCall, id: string): Promise<Partial<AccessKey>> {
  const key = await call.findKey(id);
  if (key !== undefined && isUserKey(key)) return key;
  if (key?.parentId !== undefined) {
    throw new AdminError('NotAUser', `${id} is a service account: use mc admin accesskey`);
  }
  const why = key
    ? "is an administrator's key: use kontiki-objectstore key"
    : 'is unknown: list the users';
  throw new AdminError('NoSuchUser', `${shown(id)} ${why}`);
}

export async function addUser(call: AdminCall): Promise<Reply> {
  const id = checkedId(call.parameter('accessKey'));
  const known = await call.findKey(id);
  if (known !== undefined && !isUserKey(known)) {
    const what = known.isAdmin ? "an administrator's key" : 'a service account';
    throw new AdminError('ReservedKey', `${id} is ${what}: choose another name`);
  }
  await protectAdministrator(call, known);
  const { secretKey, status } = parseBody(await call.readSecretText(), NEW_USER);
  // As at MinIO, only these two words enable a user.
  const isDisabled = status !== 'enabled' && status !== 'on';
  await putManagedKey(call.om, {
    ...call.caller,
    id,
    secret: checkedSecret(secretKey),
    isDisabled,
  });
  return {};
}

export async function getUser(call: AdminCall): Promise<Reply> {
  return jsonReply(infoOf(await requireUser(call, call.parameter('accessKey'))));
}

export async function listUsers(call: AdminCall): Promise<Reply> {
  const users = (await allAccessKeys(call.om)).filter(isUserKey);
  return await call.secretReply(Object.fromEntries(users.map((key) => [key.id, infoOf(key)])));
}

export async function removeUser(call: AdminCall): Promise<Reply> {
  const id = call.parameter('accessKey');
  await requireUser(call, id);
  refuseOwn(call, id);
  await call.om.call('revokeAccessKey', { ...call.caller, id });
  return {};
}

export async function setUserStatus(call: AdminCall): Promise<Reply> {
  const id = call.parameter('accessKey');
  const isDisabled = call.isDisabling();
  if (isDisabled) call.obeyDenial('DisableUser');
  refuseOwn(call, id);
  await call.om.call('changeManagedKey', { ...call.caller, id, isDisabled });
  return {};
}

function refuseOwn({ key }: AdminCall, id: string): void {
  if (id !== key.id && id !== key.parentId) return;
  throw new AdminError('InvalidArgument', "that is the caller's own user: sign with another key");
}

/** To remove no member means to remove the group. */
export async function changeMembers(call: AdminCall): Promise<Reply> {
  const { group: name, members, isRemove } = parseBody(await call.readText(), MEMBERS);
  const group = { ...call.caller, name };
  if (isRemove) call.obeyDenial('RemoveUserFromGroup');
  if (isRemove && members.length === 0) await call.om.call('removeGroup', group);
  else await call.om.call('changeGroup', { ...group, [isRemove ? 'remove' : 'add']: members });
  return {};
}

export async function getGroup(call: AdminCall): Promise<Reply> {
  const group = await call.om.call('getGroup', { name: call.parameter('group') });
  return jsonReply({
    name: group.name,
    status: statusOf(group),
    members: group.members,
    policy: group.policyNames?.join(',') ?? '',
    updatedAt: timeText(group.updatedMs),
  });
}

export async function listGroups(call: AdminCall): Promise<Reply> {
  return jsonReply((await allGroups(call.om)).map(({ name }) => name));
}

export async function setGroupStatus(call: AdminCall): Promise<Reply> {
  const isDisabled = call.isDisabling();
  if (isDisabled) call.obeyDenial('DisableGroup');
  await call.om.call('changeGroup', { ...call.caller, name: call.parameter('group'), isDisabled });
  return {};
}
