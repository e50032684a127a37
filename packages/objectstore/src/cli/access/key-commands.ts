import { type Command, Option } from 'commander';
import { badArgument } from 'kontiki/cli';
import { findStoredKey } from '../../client/access/replaced-keys.js';
import type { AccessKeyInfo } from '../../client/admin/admin.js';
import { KEY_POLICY_NAMES } from '../../model/access/named-policies.js';
import { withoutStraySpace } from '../../model/credentials.js';
import { list } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import type { JsonOutputs } from '../json-outputs.js';
import { printJson, printLine, printTable, printWarning } from '../output.js';
import { readPolicyFile, readTextFile } from '../text-files.js';
import { addIdentityCommands } from './identity-commands.js';
import { printFlaws } from './policy-flaws.js';

interface CreateFlags extends ClientFlags {
  readonly bucket?: readonly string[];
  readonly readOnly?: boolean;
  readonly admin?: boolean;
  readonly id?: string;
  readonly secretFile?: string;
  readonly allBuckets?: boolean;
  readonly policy?: string | false;
  readonly replace?: boolean;
}

export function addKeyCommands(program: Command): void {
  const key = program.command('key').description('manage the access keys for S3 and the console');
  clientCommand(key, 'create', 'create an access key, and print its secret')
    .argument('[user]', 'the user, whose buckets the key may use (default: admin)')
    .option('--bucket <names>', 'limit the key to these buckets', list)
    .option('--read-only', 'limit the key to reading')
    .option('--admin', "allow every user's buckets, and administration in the console")
    .option(
      '--policy <policy>',
      `exactly what it may do: a file, or ${KEY_POLICY_NAMES.join(', ')}`,
    )
    .option('--id <id>', 'its id (default: generated)')
    .option('--secret-file <file>', 'holds its secret (default: generated)')
    .option('--replace', 'take the place of the key with that id, and keep its limits')
    .option('--no-read-only', 'with --replace: remove the limit to reading')
    .addOption(
      new Option('--all-buckets', 'with --replace: remove the limit to buckets').conflicts(
        'bucket',
      ),
    )
    .option('--no-policy', 'with --replace: remove the policy')
    .action(create);
  clientCommand(key, 'list', 'list the access keys, without secrets').action((flags: ClientFlags) =>
    withStore(flags, async ({ admin }) => {
      const keys = await admin.listAccessKeys();
      if (flags.json) for (const one of keys) printJson<'key list'>(one);
      else printTable([['ID', 'USER', 'ACCESS', 'BUCKETS'], ...keys.map(rowOf)]);
    }),
  );
  clientCommand(key, 'show', 'print an access key with its secret')
    .argument('<id>', 'the access key', withoutStraySpace)
    .action((id: string, flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => printKey(flags, await admin.getAccessKey(id))),
    );
  clientCommand(key, 'revoke', 'revoke an access key and its service accounts, at once')
    .argument('<id>', 'the access key', withoutStraySpace)
    .action((id: string, flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => {
        await admin.revokeAccessKey(id);
        if (flags.json) printJson<'key revoke'>({ id });
        else printLine(`revoked ${id}`);
      }),
    );
  addIdentityCommands(program, key);
}

function create(user: string | undefined, flags: CreateFlags): Promise<void> {
  return withStore(flags, async ({ admin }) => {
    const { id, secretFile, policy: name, replace } = flags;
    const { om } = admin.cluster;
    const known = id && replace && user === undefined ? await findStoredKey(om, id) : undefined;
    if ((known?.needsPolicy || known?.parentId) && known.user !== 'admin') {
      throw badArgument(`the key ${id} is limited to the rights of ${known.user}: name its user`);
    }
    const made = await admin.createAccessKey({
      user: user ?? 'admin',
      id,
      secret: secretFile && readTextFile('--secret-file', secretFile),
      isAdmin: flags.admin,
      isReadOnly: flags.readOnly,
      buckets: flags.allBuckets ? 'all' : flags.bucket,
      policy: name && (KEY_POLICY_NAMES.includes(name) ? name : readPolicyFile(name, 'key')),
      replace,
      onWarning: printWarning,
    });
    const { parentId } = (await findStoredKey(om, made.id)) ?? {};
    if (parentId) printWarning(`the key has at most the rights of the user ${parentId}`);
    if (made.policy !== undefined) printFlaws(made.policy);
    printKey(flags, made);
  });
}

function rowOf(key: AccessKeyInfo): string[] {
  const { id, user, isAdmin, isReadOnly, buckets, parentId, expiresMs } = key;
  const isByPolicy = key.policy !== undefined || (key.needsPolicy && !isAdmin);
  const own = isByPolicy ? 'by policy' : isReadOnly ? 'read' : 'read, write';
  const access = [
    parentId === undefined ? own : `as ${parentId}`,
    isAdmin && 'admin',
    key.signIn && `signs in as ${key.name}`,
    parentId && isReadOnly && 'read-only',
    (key.limitPolicy ?? (parentId && key.policy)) && 'limited by policy',
    ...(key.policyNames ?? []).map((name) => `policy ${name}`),
    ...(key.groups ?? []).map((name) => `group ${name}`),
    key.isDisabled && 'disabled',
    expiresMs && `until ${new Date(expiresMs).toISOString()}`,
  ];
  const reach = parentId ? `as ${parentId}` : isByPolicy ? 'by policy' : isAdmin ? 'all' : 'own';
  return [id, user, access.filter(Boolean).join(', '), buckets?.join(',') ?? reach];
}

function printKey(flags: ClientFlags, key: JsonOutputs['key create, key show']): void {
  if (flags.json) {
    printJson<'key create, key show'>(key);
    return;
  }
  printLine(`AWS_ACCESS_KEY_ID=${key.id}`);
  printLine(`AWS_SECRET_ACCESS_KEY=${key.secret}`);
}
