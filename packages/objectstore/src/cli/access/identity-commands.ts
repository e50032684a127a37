/** `user`, `group` and `named-policy`, for what `mc admin` and the console also manage. */

import { type Command, Option } from 'commander';
import { applyGroup, applyUser, type DeclaredUser } from '../../client/access/declared-users.js';
import { IdentityAdmin } from '../../client/access/identity-admin.js';
import type { ClusterAdmin } from '../../client/admin/admin.js';
import { isUserKey } from '../../model/access/identities.js';
import { minioFlawsOf } from '../../model/access/minio-policy.js';
import { list } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine, printResult, printTable, printWarning } from '../output.js';
import { readTextFile } from '../text-files.js';

interface SetFlags extends ClientFlags {
  readonly policies?: readonly string[] | false;
  readonly groups?: readonly string[] | false;
  readonly secretFile?: string;
  readonly disable?: true;
  readonly enable?: true;
}

type Changed =
  'user set, user remove, group set, group remove, named-policy set, named-policy remove';

const joined = (names: readonly string[] = []): string => names.join(',') || '-';
const stateOf = (isDisabled = false): string => (isDisabled ? 'disabled' : 'enabled');

/** The action of a command. `run` resolves to false if there was nothing to change. */
const changing =
  (
    done: string,
    run: (admin: IdentityAdmin, name: string, flags: SetFlags) => Promise<unknown>,
    warningsOf?: (admin: ClusterAdmin, name: string) => Promise<string[]>,
  ) =>
  (name: string, flags: SetFlags): Promise<void> =>
    withStore(flags, async ({ admin }) => {
      const warnings = await warningsOf?.(admin, name);
      const result = await run(new IdentityAdmin(admin.cluster.om, 'operator'), name, flags);
      for (const text of warnings ?? []) printWarning(text);
      printResult<Changed>(
        flags,
        { name },
        result === false ? `${name} is unchanged` : `${done} ${name}`,
      );
    });

/** What the change of a user does not end. */
async function remainsOf(admin: ClusterAdmin, name: string, isRemoval: boolean): Promise<string[]> {
  return (await admin.listAccessKeys()).flatMap(({ id, user, parentId, signIn }) => {
    if (id === name) return signIn && isRemoval ? `${name} can sign in again` : [];
    if (user !== name || parentId !== undefined) return [];
    return `the key ${id} is not bound to ${name}, and keeps its rights until \`key revoke\``;
  });
}

function declaredBy(
  name: string,
  { policies, groups, secretFile, disable, enable }: SetFlags,
): DeclaredUser {
  return {
    name,
    policies: policies === false ? [] : policies,
    groups: groups === false ? [] : groups,
    secret: secretFile && readTextFile('--secret-file', secretFile),
    disabled: enable ? false : disable,
  };
}

const setCommand = (parent: Command): Command =>
  clientCommand(parent, 'set', `create or change a ${parent.name()}; what you leave out stays`)
    .argument('<name>')
    .option('--policies <names>', 'all its named policies', list)
    .option('--no-policies', 'detach all policies')
    .addOption(new Option('--disable', 'take all rights away until --enable').conflicts('enable'))
    .option('--enable', 'undo --disable');

export function addIdentityCommands(program: Command, key: Command): void {
  const user = program
    .command('user')
    .description('manage the users, who have policies and groups');
  clientCommand(user, 'list', 'list the users').action(listUsers);
  setCommand(user)
    .option('--secret-file <file>', 'holds its secret; a new user needs one')
    .option('--groups <names>', 'all its groups', list)
    .option('--no-groups', 'leave all groups')
    .action(
      changing(
        'set',
        (admin, name, flags) => applyUser(admin, declaredBy(name, flags)),
        (admin, name) => remainsOf(admin, name, false),
      ),
    );
  clientCommand(user, 'remove', 'remove a user and its service accounts; its buckets stay')
    .argument('<name>')
    .action(
      changing(
        'removed',
        (admin, name) => admin.removeUser(name),
        (admin, name) => remainsOf(admin, name, true),
      ),
    );

  const group = program.command('group').description('manage the groups of users');
  clientCommand(group, 'list', 'list the groups').action(listGroups);
  setCommand(group).action(
    changing('set', (admin, name, flags) => applyGroup(admin, declaredBy(name, flags))),
  );
  clientCommand(group, 'remove', 'remove a group that has no members')
    .argument('<name>')
    .action(changing('removed', (admin, name) => admin.removeGroup(name)));

  const policy = program
    .command('named-policy')
    .description('manage the policies of users and groups');
  clientCommand(policy, 'list', 'list the named policies, with their texts').action(listPolicies);
  clientCommand(policy, 'set', 'create or replace a policy, at once for all who have it')
    .argument('<name>')
    .argument('<file>', 'JSON')
    .action(async (name: string, file: string, flags: ClientFlags) => {
      const text = readTextFile('the policy', file);
      await changing('set', (admin) => admin.putPolicy(name, text))(name, flags);
      for (const flaw of minioFlawsOf(text)) printWarning(`In the policy, ${flaw.text}.`);
    });
  clientCommand(policy, 'remove', 'remove a policy that nobody has')
    .argument('<name>')
    .action(
      changing('removed', async (admin, name) => {
        await admin.om.call('getPolicy', { name });
        await admin.removePolicy(name);
      }),
    );

  clientCommand(key, 'groups', 'the same as `group list`').action(listGroups);
  clientCommand(key, 'policies', 'the same as `named-policy list`').action(listPolicies);
}

function listUsers(flags: ClientFlags): Promise<void> {
  return withStore(flags, async ({ admin }) => {
    const users = (await admin.listAccessKeys()).filter(isUserKey);
    if (flags.json) return users.forEach((user) => void printJson<'user list'>(user));
    const rows = users.map(
      ({ id, name = '-', isDisabled, policyNames = [], groups, needsPolicy }) => [
        id,
        name,
        stateOf(isDisabled),
        joined(needsPolicy ? policyNames : ['(as in `key list`)', ...policyNames]),
        joined(groups),
      ],
    );
    printTable([['USER', 'NAME', 'STATE', 'POLICIES', 'GROUPS'], ...rows]);
  });
}

function listGroups(flags: ClientFlags): Promise<void> {
  return withStore(flags, async ({ admin }) => {
    const groups = await admin.listGroups();
    if (flags.json) return groups.forEach((group) => void printJson<'key groups'>(group));
    const rows = groups.map(({ name, isDisabled, policyNames, members }) => [
      name,
      stateOf(isDisabled),
      joined(policyNames),
      joined(members),
    ]);
    printTable([['GROUP', 'STATE', 'POLICIES', 'MEMBERS'], ...rows]);
  });
}

function listPolicies(flags: ClientFlags): Promise<void> {
  return withStore(flags, async ({ admin }) => {
    const policies = await admin.listNamedPolicies();
    if (flags.json) return policies.forEach((policy) => void printJson<'key policies'>(policy));
    printLine('These are read as at MinIO: BUCKET/* covers the bucket too.');
    for (const { name, text } of policies)
      printLine(`${name}: ${JSON.stringify(JSON.parse(text))}`);
  });
}
