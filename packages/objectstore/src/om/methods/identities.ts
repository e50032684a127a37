/**
 * Named policies, groups, and their attachment to access keys. Each change raises the revision,
 * because a gateway may authorize a small upload by an earlier lookup (spec: O-36).
 */

import * as v from 'valibot';
import { textKey } from '../../db/keys.js';
import type { Reader, Transaction } from '../../db/types.js';
import {
  BUILT_IN_POLICIES,
  conflict,
  MAX_ATTACHED_POLICIES,
  MAX_GROUPS_PER_KEY,
} from '../../model/access/identities.js';
import { checkNewMinioPolicy, levelOfMinioPolicy } from '../../model/access/minio-policy.js';
import { MAX_POLICY_BYTES } from '../../model/access/policy.js';
import { StoreError } from '../../model/errors.js';
import { noteRevision, requireCaller } from '../state/buckets.js';
import {
  allKeys,
  countNamed,
  requireGroup,
  requireLocalUser,
  requirePolicy,
} from '../state/identities.js';
import { MAX_COUNTS, MAX_NAMED, quoted } from '../state/limits.js';
import { allProviders } from '../state/sign-ins.js';
import { ACCESS_KEYS, GROUPS, POLICIES } from '../state/tables.js';
import { fields, pageOf, type SomeCommands, type SomeQueries } from './method-types.js';
import { caller, flag, listOf, name, optionalName, pageLimit, text } from './schemas.js';

/** MinIO joins names with commas. */
const newName = v.pipe(
  text(256),
  v.check(
    (given) => /^[^,\p{Cc}]+$/u.test(given) && given === given.trim(),
    'expected a name without commas, control characters or white space at its ends',
  ),
);
const ids = v.optional(listOf(name, MAX_COUNTS.accessKeys));

/** The row with this list, sorted, or without the field if the list is empty. */
function withList<Row extends object>(row: Row, field: keyof Row, names: Iterable<string>): Row {
  const { [field]: _, ...rest } = row;
  const list = [...new Set(names)].sort();
  return { ...rest, ...(list.length > 0 && { [field]: list }) } as Row;
}

function checkLength(names: readonly string[] = [], most: number, what: string): void {
  if (names.length <= most) return;
  throw new StoreError('LimitExceeded', `${what} would be more than ${most}: remove some`);
}

/** Who has the policy, and what ends that. */
async function findHolder(reader: Reader, policy: string): Promise<string | undefined> {
  const row = (await allProviders(reader)).find(({ provider }) =>
    provider.policies?.includes(policy),
  );
  if (row !== undefined) return `the provider ${row.provider.name}: declare that without it first`;
  const key = (await allKeys(reader)).find(({ policyNames }) => policyNames?.includes(policy));
  if (key?.signIn) return `the user ${key.id} by a claim: change that, or remove the user first`;
  if (key !== undefined) return `the user ${key.id}: detach it first`;
  const groups = await reader.scan(GROUPS).take(MAX_NAMED.groups);
  const [, group] = groups.find(([, { policyNames }]) => policyNames?.includes(policy)) ?? [];
  return group && `the group ${quoted(group.name)}: detach it first`;
}

function setMembership(tx: Transaction, id: string, group: string, isMember: boolean): void {
  const key = requireLocalUser(tx, id);
  const others = (key.groups ?? []).filter((one) => one !== group);
  const row = withList(key, 'groups', isMember ? [...others, group] : others);
  checkLength(row.groups, MAX_GROUPS_PER_KEY, `the groups of ${id}`);
  tx.put(ACCESS_KEYS, id, row);
}

export const policyCommands: SomeCommands<'putPolicy' | 'removePolicy' | 'attachPolicies'> = {
  putPolicy: {
    since: ({ text }) => levelOfMinioPolicy(text),
    parse: fields({ name: newName, text: text(MAX_POLICY_BYTES), keepsFlaws: flag, ...caller }),
    prepare: ({ text, keepsFlaws }) => checkNewMinioPolicy(text, keepsFlaws),
    apply(tx, { name, text, ...by }, { timeMs }) {
      requireCaller(tx, by);
      const known = tx.get(POLICIES, textKey(name));
      if (known === undefined) countNamed(tx, 'policies', 1);
      const createdMs = known?.createdMs ?? timeMs;
      tx.put(POLICIES, textKey(name), { name, text, createdMs, updatedMs: timeMs });
      noteRevision(tx);
      return {};
    },
  },
  removePolicy: {
    since: 3,
    parse: fields({ name, ...caller }),
    async apply(tx, { name, ...by }) {
      requireCaller(tx, by);
      if (tx.get(POLICIES, textKey(name)) === undefined) {
        if (!BUILT_IN_POLICIES.has(name)) return {};
        throw new StoreError(
          'InvalidArgument',
          `the policy ${name} is built in: detach it instead`,
        );
      }
      // Its Deny would end, and a built-in policy of the same name could take its place.
      const holder = await findHolder(tx, name);
      if (holder !== undefined) {
        const message = `the policy ${quoted(name)} is attached to ${holder}`;
        throw conflict('PolicyInUse', message);
      }
      tx.delete(POLICIES, textKey(name));
      countNamed(tx, 'policies', -1);
      noteRevision(tx);
      return {};
    },
  },
  attachPolicies: {
    since: 3,
    parse: fields({
      to: v.picklist(['user', 'group']),
      name,
      mode: v.picklist(['attach', 'detach', 'set']),
      policyNames: listOf(name, MAX_ATTACHED_POLICIES),
      ...caller,
    }),
    apply(tx, { to, name, mode, policyNames, ...by }, { timeMs }) {
      requireCaller(tx, by);
      const holder = to === 'user' ? requireLocalUser(tx, name) : requireGroup(tx, name);
      if (mode !== 'detach') for (const policy of policyNames) requirePolicy(tx, policy);
      const before = holder.policyNames ?? [];
      const others = mode === 'set' ? [] : before.filter((one) => !policyNames.includes(one));
      const row = withList(holder, 'policyNames', [
        ...others,
        ...(mode === 'detach' ? [] : policyNames),
      ]);
      const after = row.policyNames ?? [];
      checkLength(after, MAX_ATTACHED_POLICIES, `the policies of ${quoted(name)}`);
      if ('id' in row) tx.put(ACCESS_KEYS, name, row);
      else tx.put(GROUPS, textKey(name), { ...row, updatedMs: timeMs });
      noteRevision(tx);
      const all = [...before, ...after];
      return { changed: all.filter((one) => before.includes(one) !== after.includes(one)) };
    },
  },
};

export const groupCommands: SomeCommands<'changeGroup' | 'removeGroup'> = {
  changeGroup: {
    since: 3,
    parse: fields({ name: newName, add: ids, remove: ids, isDisabled: flag, ...caller }),
    apply(tx, { name, add, remove = [], isDisabled, ...by }, { timeMs }) {
      requireCaller(tx, by);
      const isNew = add !== undefined && tx.get(GROUPS, textKey(name)) === undefined;
      if (isNew) countNamed(tx, 'groups', 1);
      const known = isNew ? undefined : requireGroup(tx, name);
      for (const id of add ?? []) setMembership(tx, id, name, true);
      for (const id of remove) setMembership(tx, id, name, false);
      tx.put(GROUPS, textKey(name), {
        name,
        ...(known?.policyNames && { policyNames: known.policyNames }),
        ...((isDisabled ?? known?.isDisabled) && { isDisabled: true }),
        updatedMs: timeMs,
      });
      noteRevision(tx);
      return {};
    },
  },
  removeGroup: {
    since: 3,
    parse: fields({ name, ...caller }),
    async apply(tx, { name, ...by }) {
      requireCaller(tx, by);
      requireGroup(tx, name);
      const member = (await allKeys(tx)).find(({ groups }) => groups?.includes(name));
      if (member !== undefined) {
        const what = `the group ${quoted(name)} has members, such as ${member.id}`;
        throw conflict('GroupNotEmpty', `${what}: take them out first`);
      }
      tx.delete(GROUPS, textKey(name));
      countNamed(tx, 'groups', -1);
      return {};
    },
  },
};

const page = { after: optionalName, limit: pageLimit };
const rangeAfter = (after = '') => ({ from: `${textKey(after)}\0` });

export const identityQueries: SomeQueries<
  'getPolicy' | 'listPolicies' | 'getGroup' | 'listGroups'
> = {
  getPolicy: {
    parse: fields({ name }),
    run: (reader, { name }) => requirePolicy(reader, name),
  },
  listPolicies: {
    parse: fields(page),
    run: (reader, { after, limit }) =>
      pageOf(reader.scan(POLICIES, rangeAfter(after)), limit, (policy) => policy),
  },
  getGroup: {
    parse: fields({ name }),
    async run(reader, { name }) {
      const group = requireGroup(reader, name);
      const keys = (await allKeys(reader)).filter(({ groups }) => groups?.includes(name));
      return { ...group, members: keys.map(({ id }) => id) };
    },
  },
  listGroups: {
    parse: fields(page),
    run: (reader, { after, limit }) =>
      pageOf(reader.scan(GROUPS, rangeAfter(after)), limit, (group) => group),
  },
};
