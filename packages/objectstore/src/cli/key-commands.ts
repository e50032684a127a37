import type { Command } from 'commander';
import type { AccessKeyInfo } from '../client/admin.js';
import { withoutStraySpace } from '../model/credentials.js';
import { list } from './arguments.js';
import { type ClientFlags, clientCommand, withStore } from './client-command.js';
import { printJson, printLine, printTable } from './output.js';

interface CreateFlags extends ClientFlags {
  readonly bucket?: readonly string[];
  readonly readOnly?: boolean;
  readonly admin?: boolean;
}

export function addKeyCommands(program: Command): void {
  const key = program.command('key').description('manage the access keys for S3 and the console');
  clientCommand(key, 'create', 'create an access key, and print its secret')
    .argument('[user]', 'the user, whose buckets the key may use', 'admin')
    .option('--bucket <names>', 'limit the key to these buckets', list)
    .option('--read-only', 'limit the key to reading')
    .option('--admin', "allow every user's buckets, and administration in the console")
    .action((user: string, flags: CreateFlags) =>
      withStore(flags, async ({ admin }) => {
        const limits = { buckets: flags.bucket, isReadOnly: flags.readOnly, isAdmin: flags.admin };
        printKey(flags, await admin.createAccessKey({ user, ...limits }));
      }),
    );
  clientCommand(key, 'list', 'list the access keys, without secrets').action((flags: ClientFlags) =>
    withStore(flags, async ({ admin }) => {
      const keys = await admin.listAccessKeys();
      if (flags.json) for (const one of keys) printJson(one);
      else printTable([['ID', 'USER', 'ACCESS', 'BUCKETS'], ...keys.map(rowOf)]);
    }),
  );
  clientCommand(key, 'show', 'print an access key with its secret')
    .argument('<id>', 'the access key', withoutStraySpace)
    .action((id: string, flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => printKey(flags, await admin.getAccessKey(id))),
    );
  clientCommand(key, 'revoke', 'revoke an access key, at once on every gateway')
    .argument('<id>', 'the access key', withoutStraySpace)
    .action((id: string, flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => {
        await admin.revokeAccessKey(id);
        if (flags.json) printJson({ id });
        else printLine(`revoked ${id}`);
      }),
    );
}

function rowOf({ id, user, isAdmin, isReadOnly, buckets }: AccessKeyInfo): string[] {
  const access = `${isReadOnly ? 'read' : 'read, write'}${isAdmin ? ', admin' : ''}`;
  return [id, user, access, buckets?.join(',') ?? (isAdmin ? 'all' : 'own')];
}

function printKey(flags: ClientFlags, key: { readonly id: string; readonly secret: string }): void {
  if (flags.json) {
    printJson(key);
    return;
  }
  printLine(`AWS_ACCESS_KEY_ID=${key.id}`);
  printLine(`AWS_SECRET_ACCESS_KEY=${key.secret}`);
}
