/** `restore`, `recover` and `declare-lost`, which work on the directory of a stopped node. */
import type { Command } from 'commander';
import { createConsoleLogger } from 'kontiki';
import { badArgument, CliError, ExitCode, onStopSignal, type TlsFiles, tlsOf } from 'kontiki/cli';
import { counted, durationText } from '../../model/text.js';
import type { Platform } from '../../node/platform.js';
import type { RestorePlan, RestoreRequest } from '../../node/recovery/restore-plan.js';
import { addTlsOptions, repeated } from '../arguments.js';
import { ProgressLine, printJson, printLine } from '../output.js';
import { repeatedDisks } from './drive-paths.js';

interface RestoreFlags extends TlsFiles {
  readonly dir?: string;
  readonly disk?: readonly string[];
  readonly from?: string;
  readonly address?: string;
  readonly join?: readonly string[];
  readonly yes?: boolean;
  readonly json?: boolean;
}

export function addRestoreCommands(program: Command): void {
  const add = (name: string, source: RestoreRequest['source'], help: string): Command =>
    addTlsOptions(
      offlineCommand(program, name, help)
        .option('--address <host:port>', 'its address from now on (default: the one that it had)')
        .action((flags: RestoreFlags) => run(source, flags)),
    );
  add('restore', 'backup', "replace what is lost of a node's metadata, or go back to a backup")
    .option('--from <backup>', 'go back to this backup, even if the metadata is intact')
    .option('--join <host:port>', 'a node on which the store may still run; repeatable', repeated);
  add('recover', 'member', 'bring a store that has lost its majority back from one member');
  offlineCommand(
    program,
    'declare-lost',
    'let a node go on without the drives that it waits for',
  ).action(runDeclareLost);
}

function offlineCommand(program: Command, name: string, help: string): Command {
  return program
    .command(name)
    .description(help)
    .option('--dir <directory>', 'the directory of the stopped node, if it has one')
    .option('--disk <directory>', 'each of its directories for blocks; repeatable', repeatedDisks)
    .option('--yes', 'make the change; without it, only show what would change')
    .option('--json', 'print JSON');
}

/** What root wrote deep inside the node's folders, the node could not read. */
async function becomeOwner({ dir, disk }: RestoreFlags): Promise<Platform> {
  if (dir === undefined && disk === undefined) {
    throw badArgument('name the node with --dir, or with each of its --disk directories');
  }
  const { machinePlatform } = await import('../../node/platform.js');
  const { leaveRoot, prepareToLeaveRoot } = await import('./leave-root.js');
  const { foldersOf } = await import('./own-entries.js');
  const logger = createConsoleLogger({ level: 'warn', stream: process.stderr });
  await prepareToLeaveRoot(foldersOf(dir, disk), logger);
  leaveRoot(foldersOf(dir, disk), logger);
  return machinePlatform();
}

async function runDeclareLost(flags: RestoreFlags): Promise<void> {
  const { declareLost } = await import('../../node/recovery/declare-lost.js');
  const node = { directory: flags.dir, disks: flags.disk, signal: new AbortController().signal };
  const { lost, kept } = await declareLost(await becomeOwner(flags), node, flags.yes === true);
  const isDone = flags.yes === true || lost.length === 0;
  if (!isDone) process.exitCode = ExitCode.FAILURE;
  if (flags.json) return printJson<'declare-lost'>({ lost, kept, isDone });
  if (lost.length === 0) return printLine('The node can start with the drives that it has.');
  printLine(`The drives that were last seen at ${lost.join(', ')} count as lost.`);
  printLine(`The node goes on from the drives that are now at ${kept.join(', ')}.`);
  printLine('If it has last run on the lost drives alone, the writes of that time are lost too.');
  if (isDone) printLine('Done. A node that waits now starts by itself.');
  else printLine('Nothing was changed. Repeat the command with --yes.');
}

async function run(source: RestoreRequest['source'], flags: RestoreFlags): Promise<void> {
  const { restoreNode } = await import('../../node/recovery/restore.js');
  const tls = tlsOf(flags);
  const platform = await becomeOwner(flags);
  const controller = new AbortController();
  const stopListening = onStopSignal(() => controller.abort(new CliError('interrupted')));
  using progress = new ProgressLine();
  const result = await restoreNode(platform, {
    source,
    directory: flags.dir,
    disks: flags.disk,
    from: flags.from,
    address: flags.address,
    join: flags.join?.flatMap((list) => list.split(',')),
    tls,
    signal: controller.signal,
    onProgress: (text) => progress.show(text),
    confirm(plan) {
      progress.end();
      if (!flags.json) printPlan(plan);
      return flags.yes === true;
    },
  }).finally(stopListening);
  if (!result.isDone) process.exitCode = ExitCode.FAILURE;
  if (flags.json) return printJson<'restore, recover'>(result);
  if (!result.isDone) return printLine('Nothing was changed. Repeat the command with --yes.');
  progress.end();
  if (result.action === 'none') printPlan(result);
  else if (result.action === 'new-cluster' || result.action === 'await-cluster') {
    printLine('Done. Start this node and the others, and run `kontiki-objectstore fsck`.');
    printLine('Nothing is deleted or expired until you run `kontiki-objectstore unfreeze`.');
  } else printLine('Done. Start this node, and run `kontiki-objectstore fsck`.');
}

function backupText({ path, createdMs }: { path: string; createdMs: number }): string {
  const age = durationText(Math.max(0, Date.now() - createdMs));
  return `${path}, made at ${new Date(createdMs).toISOString()} (${age} ago)`;
}

const ACTIONS: Readonly<Record<RestorePlan['action'], string>> = {
  none:
    'has intact metadata, so nothing is restored. Start it. To go back to a backup, name that ' +
    'with --from.',
  'keep-cluster': 'stays in its cluster, whose OM and SCM are kept as they are.',
  rejoin: 'joins its running cluster again with its disks, and gets the OM and the SCM from there.',
  'new-cluster': 'becomes the only member of the OM and the SCM, until others join it.',
  'await-cluster': 'has no backup of the OM and the SCM. Restore a node that has one too.',
};

function printMetadata(metadata: NonNullable<RestorePlan['metadata']>): void {
  const { backup, scmBackup, buckets, keys, appliedIndex } = metadata;
  const textOf = (one: typeof backup): string => (one ? backupText(one) : "this node's members");
  if (backup?.path === scmBackup?.path) printLine(`Their metadata comes from ${textOf(backup)}.`);
  else printLine(`The OM comes from ${textOf(backup)}, and the SCM from ${textOf(scmBackup)}.`);
  const content = `${counted(buckets, 'bucket')} and ${counted(keys, 'key')}`;
  printLine(`It has ${content}, up to the log entry ${appliedIndex}. Any later changes are lost.`);
}

function printPlan({ action, address, metadata, index, setAside, warnings }: RestorePlan): void {
  printLine(`${address} ${ACTIONS[action]}`);
  if (metadata !== undefined) printMetadata(metadata);
  if (index !== undefined) {
    printLine(`The block index comes from ${backupText(index)}.`);
    printLine('Later blocks stay on the disks, but can be read only if another node has them.');
  }
  for (const path of setAside) printLine(`${path} is renamed, and kept.`);
  for (const text of warnings) printLine(`warning: ${text}`);
}
