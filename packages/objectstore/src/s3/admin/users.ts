/** `mc admin user` and `mc admin group`. */
import * as v from 'valibot';
import { allAccessKeys } from '../../client/access/access-keys.js';
import { allGroups } from '../../client/access/identities.js';
import type { AccessKey } from '../../model/access/access-key.js';
import { isUserKey } from '../../model/access/identities.js';
import type { Reply } from '../http/reply.js';
import {
  type AdminCall,
  jsonReply,
  optionalText,
  optionalTexts,
  parseBody,
  timeText,
} from './admin-call.js';

const NEW_USER = v.object({ secretKey: optionalText, status: optionalText });
const MEMBERS = v.object({
  group: optionalText,
  members: optionalTexts,
  isRemove: v.nullish(v.boolean(), false),
});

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

export async function addUser(call: AdminCall): Promise<Reply> {
  const { secretKey: secret, status } = parseBody(await call.readSecretText(), NEW_USER);
  // As at MinIO, only these two words enable a user.
  const isDisabled = status !== 'enabled' && status !== 'on';
  await call.identities.putUser({ id: call.parameter('accessKey'), secret, isDisabled });
  return {};
}

export async function getUser(call: AdminCall): Promise<Reply> {
  return jsonReply(infoOf(await call.identities.requireUser(call.parameter('accessKey'))));
}

export async function listUsers(call: AdminCall): Promise<Reply> {
  const users = (await allAccessKeys(call.om)).filter(isUserKey);
  return await call.secretReply(Object.fromEntries(users.map((key) => [key.id, infoOf(key)])));
}

export async function removeUser(call: AdminCall): Promise<Reply> {
  await call.identities.removeUser(call.parameter('accessKey'));
  return {};
}

export async function setUserStatus(call: AdminCall): Promise<Reply> {
  await call.identities.setUserState(call.parameter('accessKey'), call.isDisabling());
  return {};
}

/** To remove no member means to remove the group. */
export async function changeMembers(call: AdminCall): Promise<Reply> {
  const { group, members, isRemove } = parseBody(await call.readText(), MEMBERS);
  call.note({ group, members, isRemove });
  if (!isRemove) await call.identities.addMembers(group, members);
  else if (members.length > 0) await call.identities.removeMembers(group, members);
  else await call.identities.removeGroup(group);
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
  await call.identities.setGroupState(call.parameter('group'), call.isDisabling());
  return {};
}
