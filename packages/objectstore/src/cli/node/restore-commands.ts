/** `restore`, `recover` and `declare-lost`, which work on the directory of a stopped node. */
import type { Command } from 'commander';
import { createConsoleLogger } from 'kontiki';
import { badArgument, CliError, ExitCode, onStopSignal, type TlsFiles, tlsOf } from 'kontiki/cli';
import { counted, durationText } from '../../model/text.js';
import type { Platform } from '../../node/platform.js';
import type {
  CombinedDatabase,
  RestorePlan,
  RestoreRequest,
} from '../../node/recovery/restore-plan.js';
import { addTlsOptions, repeated } from '../arguments.js';
import { ProgressLine, printJson, printLine } from '../output.js';
import { repeatedDisks } from './drive-paths.js';
import { mergeWarnings } from './merged-warnings.js';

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
  printLine('Objects cannot be read while more drives are lost than their code allows.');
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
      if (!flags.json) printPlan(plan, flags);
      return flags.yes === true;
    },
  }).finally(stopListening);
  if (!result.isDone) process.exitCode = ExitCode.FAILURE;
  if (flags.json) return printJson<'restore, recover'>(result);
  if (!result.isDone) return printLine('Nothing was changed. Repeat the command with --yes.');
  progress.end();
  if (result.action === 'none') printPlan(result, flags);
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

const TITLES = { om: 'The OM', scm: 'The SCM', datanode: 'The block index' } as const;

const FLAWS = {
  missing: 'is lost',
  outdated: 'goes back to an earlier version',
  unproved: 'may have changed since the version that is restored',
} as const;

function printMetadata({ metadata, combined = [] }: RestorePlan): void {
  if (metadata === undefined) return;
  const { backup, scmBackup, buckets, keys, appliedIndex } = metadata;
  const textOf = (name: string, one: typeof backup): string => {
    if (one !== undefined) return backupText(one);
    const isCombined = combined.some(({ database }) => database === name);
    return isCombined ? 'what is left of all copies and backups' : "this node's members";
  };
  const [om, scm] = [textOf('om', backup), textOf('scm', scmBackup)];
  if (backup?.path === scmBackup?.path && (backup !== undefined || om === scm)) {
    printLine(`Their metadata comes from ${om}.`);
  } else printLine(`The OM comes from ${om}, and the SCM from ${scm}.`);
  const content = `${counted(buckets, 'bucket')} and ${counted(keys, 'key')}`;
  const loss = backup ? 'Any later changes are lost' : 'If there were later changes, they are lost';
  printLine(`It has ${content}, up to the log entry ${appliedIndex}. ${loss}.`);
}

function printCombined(combined: CombinedDatabase): void {
  const { database, path, missingRows, outdatedRows, unprovedRows, unlistedRanges } = combined;
  const losses = [
    missingRows > 0 && `${counted(missingRows, 'row')} missing`,
    outdatedRows > 0 && `${counted(outdatedRows, 'row')} in an earlier version`,
    unprovedRows > 0 && `${counted(unprovedRows, 'row')} that may be outdated`,
    unlistedRanges > 0 && `${counted(unlistedRanges, 'range')} in which more rows may be missing`,
  ].filter(Boolean);
  const result = losses.length === 0 ? 'no row missing' : losses.join(', ');
  printLine(`${TITLES[database]} is rebuilt to the state of ${path}, with ${result}.`);
  for (const { name, flaw } of combined.keys) {
    printLine(`  The key ${JSON.stringify(name)} ${FLAWS[flaw]}.`);
  }
}

function printPlan(plan: RestorePlan, { disk = [] }: RestoreFlags): void {
  const { action, address, index, combined = [], setAside, warnings } = plan;
  printLine(`${address} ${ACTIONS[action]}`);
  printMetadata(plan);
  for (const one of combined) printCombined(one);
  if (index !== undefined) {
    printLine(`The block index comes from ${backupText(index)}.`);
    printLine('Later blocks stay on the disks, but can be read only if another node has them, or');
    printLine('if they are erasure-coded and the SCM knows their containers.');
  }
  for (const path of setAside) printLine(`${path} is renamed, and kept.`);
  for (const text of mergeWarnings(warnings, disk)) printLine(`warning: ${text}`);
}
