/** `mc admin policy`. */
import * as v from 'valibot';
import { allAccessKeys } from '../../client/access/access-keys.js';
import { allGroups, allPolicies } from '../../client/access/identities.js';
import { minioFlawsOf } from '../../model/access/minio-policy.js';
import { shown } from '../../model/access/policy-errors.js';
import type { Reply } from '../http/reply.js';
import {
  type AdminCall,
  jsonReply,
  optionalText,
  optionalTexts,
  parseBody,
  timeText,
} from './admin-call.js';
import { AdminError } from './errors.js';

const ASSOCIATION = v.object({ policies: optionalTexts, user: optionalText, group: optionalText });

/** A reply of success has no place for a warning, so the log gets what `key create` would print. */
export function logReading({ services }: AdminCall, subject: string, text: string): void {
  const reading = 'is read as at MinIO, where BUCKET/* covers the bucket too';
  services.logger.log('info', `the policy ${subject} ${reading}`);
  for (const flaw of minioFlawsOf(text)) {
    services.logger.log('warn', `in the policy ${subject}, ${flaw.text}`);
  }
}

export async function putPolicy(call: AdminCall): Promise<Reply> {
  const name = call.parameter('name');
  const text = await call.readText();
  await call.identities.putPolicy(name, text);
  logReading(call, shown(name), text);
  return {};
}

export async function getPolicy(call: AdminCall): Promise<Reply> {
  const policy = await call.om.call('getPolicy', { name: call.parameter('name') });
  const { name, text, createdMs, updatedMs } = policy;
  if (call.parameter('v') === '') return { json: text };
  const dates = createdMs && { CreateDate: timeText(createdMs), UpdateDate: timeText(updatedMs) };
  return jsonReply({ PolicyName: name, Policy: JSON.parse(text), ...dates });
}

export async function listPolicies(call: AdminCall): Promise<Reply> {
  const policies = await allPolicies(call.om);
  return { json: `{${policies.map(({ name, text }) => `${JSON.stringify(name)}:${text}`)}}` };
}

export async function removePolicy(call: AdminCall): Promise<Reply> {
  await call.identities.removePolicy(call.parameter('name'));
  return {};
}

/** MinIO takes several names in one text. */
const namesIn = (texts: readonly string[]): string[] =>
  texts.flatMap((text) => text.split(',').map((name) => name.trim())).filter(Boolean);

/** The older call, which replaces all policies of a user or a group. */
export async function setPolicies(call: AdminCall): Promise<Reply> {
  // To detach a Deny widens rights, so a request that names nothing must not do it.
  if (call.parameters('policyName').length === 0) {
    throw new AdminError('InvalidArgument', 'give policyName, which may be empty');
  }
  await call.identities.attach({
    to: call.parameter('isGroup') === 'true' ? 'group' : 'user',
    name: call.parameter('userOrGroup'),
    mode: 'set',
    policyNames: namesIn(call.parameters('policyName')),
  });
  return {};
}

export async function associatePolicies(
  call: AdminCall,
  mode: 'attach' | 'detach',
): Promise<Reply> {
  const { policies, user, group } = parseBody(await call.readSecretText(), ASSOCIATION);
  call.note({ policies, user, group });
  const policyNames = namesIn(policies);
  if (policyNames.length === 0 || (user === '') === (group === '')) {
    throw new AdminError('InvalidArgument', 'name a policy, and either a user or a group');
  }
  const holder = { to: user === '' ? 'group' : 'user', name: user || group } as const;
  const changed = await call.identities.attach({ ...holder, mode, policyNames });
  if (changed.length === 0) throw new AdminError('AlreadyApplied', 'it has no net effect');
  const field = mode === 'attach' ? 'policiesAttached' : 'policiesDetached';
  return await call.secretReply({ [field]: changed, updatedAt: timeText(call.timeMs) });
}

/** Go leaves out an empty list in some places, and writes null in others. */
const unlessEmpty = <Item>(list: Item[]): Item[] | undefined =>
  list.length > 0 ? list : undefined;

/** Without a question, it lists the holders of every policy. */
export async function listEntities(call: AdminCall): Promise<Reply> {
  const asked = (name: string) => new Set(call.parameters(name));
  const users = asked('user');
  const groups = asked('group');
  const policies = asked('policy');
  const keys = await allAccessKeys(call.om);
  const bound = (await allGroups(call.om)).filter(({ policyNames }) => policyNames);
  const mappingsOf = (names: ReadonlySet<string>) =>
    unlessEmpty(
      bound
        .filter(({ name }) => names.has(name))
        .map(({ name, policyNames }) => ({ group: name, policies: policyNames })),
    );
  const userMappings = keys
    .filter(({ id }) => users.has(id))
    .map((key) => ({
      user: key.id,
      policies: key.policyNames ?? null,
      memberOfMappings: mappingsOf(new Set(key.groups)),
    }))
    .filter((one) => one.policies ?? one.memberOfMappings);
  const isOfAll = users.size + groups.size + policies.size === 0;
  const holders = new Map<string, { users: string[] | null; groups: string[] | null }>();
  const note = (kind: 'users' | 'groups', holder: string, names: readonly string[] = []): void => {
    for (const name of names.filter((one) => isOfAll || policies.has(one))) {
      const entry = holders.get(name) ?? { users: null, groups: null };
      entry[kind] ??= [];
      entry[kind].push(holder);
      holders.set(name, entry);
    }
  };
  for (const key of keys) note('users', key.id, key.policyNames);
  for (const group of bound) note('groups', group.name, group.policyNames);
  const names = [...holders.keys()].sort();
  return await call.secretReply({
    timestamp: timeText(call.timeMs),
    userMappings: unlessEmpty(userMappings),
    groupMappings: mappingsOf(groups),
    policyMappings: unlessEmpty(names.map((policy) => ({ policy, ...holders.get(policy) }))),
  });
}
