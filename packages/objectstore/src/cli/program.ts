import { readFileSync } from 'node:fs';
import { Command, CommanderError } from 'commander';
import { ConfigurationError, ConfigurationFileError } from 'kontiki';
import { CliError, ExitCode, lineOf } from 'kontiki/cli';
import { isStoreError } from '../model/errors.js';
import { addAccessCommands } from './access/access-commands.js';
import { addKeyCommands } from './access/key-commands.js';
import { addAdminCommands } from './admin/admin-commands.js';
import { addAuditCommand } from './admin/audit-command.js';
import { addBackupCommand } from './admin/backup-command.js';
import { addFreezeCommands } from './admin/freeze-commands.js';
import { addFsckCommand } from './admin/fsck-command.js';
import { addStatusCommands } from './admin/status-commands.js';
import { refuseEmptyValues } from './arguments.js';
import { addDemoCommand } from './demo/demo-command.js';
import { NAME } from './help/commands.js';
import { addHelp } from './help/help.js';
import { withPage } from './manual.js';
import { addImportCommand } from './minio/import-command.js';
import { addRestoreCommands } from './node/restore-commands.js';
import { addStartCommand } from './node/start-command.js';
import { addObjectCommands } from './objects/object-commands.js';
import { addSnapshotCommands } from './objects/snapshot-commands.js';
import { failureOf, printJson } from './output.js';
import { addSiteCommands } from './site/site-commands.js';

export function createProgram(): Command {
  const manifest = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
  const program = new Command(NAME)
    .description("A replicated object store that speaks S3 and Apache Ozone's protocols")
    .version((JSON.parse(manifest) as { version: string }).version)
    .exitOverride()
    .configureOutput({ outputError: () => undefined })
    .hook('preAction', (_, command) => refuseEmptyValues(command));
  addStartCommand(program);
  addDemoCommand(program);
  addObjectCommands(program);
  addSnapshotCommands(program);
  addStatusCommands(program);
  addAuditCommand(program);
  addFsckCommand(program);
  addFreezeCommands(program);
  addBackupCommand(program);
  addSiteCommands(program);
  addRestoreCommands(program);
  addImportCommand(program);
  addKeyCommands(program);
  addAccessCommands(program);
  addAdminCommands(program);
  addHelp(program);
  return program;
}

/** Runs one command, and returns its exit status. A failure is one line on standard error. */
export async function runCommand(args: readonly string[], create = createProgram): Promise<number> {
  try {
    await create().parseAsync([...args], { from: 'user' });
    return Number(process.exitCode ?? ExitCode.OK);
  } catch (error) {
    if (error instanceof CommanderError) {
      if (error.exitCode === 0) return ExitCode.OK;
      const reason = lineOf(error.message.replace(/^error: /, ''));
      if (error.code !== 'commander.help') console.error(`${NAME}: ${reason}; see --help`);
      return ExitCode.BAD_ARGUMENT;
    }
    if (args.includes('--json')) {
      printJson<'failure'>({ error: failureOf(error) });
    }
    console.error(`${NAME}: ${withPage(lineOf(error), error, args[0])}`);
    return exitCodeOf(error);
  }
}

function exitCodeOf(error: unknown): number {
  if (error instanceof CliError) return error.exitCode;
  if (isStoreError(error) && error.details['mayPass'] === true) return ExitCode.FAILURE;
  const isUsage =
    isStoreError(error, 'InvalidArgument', 'InvalidName', 'InvalidConfiguration') ||
    error instanceof ConfigurationError ||
    error instanceof ConfigurationFileError;
  return isUsage ? ExitCode.BAD_ARGUMENT : ExitCode.FAILURE;
}
