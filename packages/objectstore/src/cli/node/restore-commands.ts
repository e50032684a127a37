/** `restore` and `recover`, which work on the directory of a stopped node. */
import type { Command } from 'commander';
import { badArgument, CliError, ExitCode, onStopSignal, type TlsFiles, tlsOf } from 'kontiki/cli';
import { counted, durationText } from '../../model/text.js';
import type { RestorePlan, RestoreRequest } from '../../node/recovery/restore.js';
import { addTlsOptions, repeated } from '../arguments.js';
import { ProgressLine, printJson, printLine } from '../output.js';

interface RestoreFlags extends TlsFiles {
  readonly dir?: string;
  readonly disk?: readonly string[];
  readonly from?: string;
  readonly address?: string;
  readonly yes?: boolean;
  readonly json?: boolean;
}

export function addRestoreCommands(program: Command): void {
  const add = (name: string, source: RestoreRequest['source'], help: string): Command =>
    addTlsOptions(
      program
        .command(name)
        .description(help)
        .option('--dir <directory>', 'the directory of the stopped node, if it has one')
        .option('--disk <directory>', 'each of its directories for blocks; repeatable', repeated)
        .option('--address <host:port>', 'its address from now on (default: the one that it had)')
        .option('--yes', 'make the change; without it, only show what would change')
        .option('--json', 'print JSON')
        .action((flags: RestoreFlags) => run(source, flags)),
    );
  add('restore', 'backup', 'bring a store back from a backup of its metadata').option(
    '--from <file>',
    'a file of `backup` (default: the newest backup on the disks)',
  );
  add('recover', 'member', 'bring a store that has lost its majority back from one member');
}

async function run(source: RestoreRequest['source'], flags: RestoreFlags): Promise<void> {
  if (flags.dir === undefined && flags.disk === undefined) {
    throw badArgument('name the node with --dir, or with each of its --disk directories');
  }
  const { restoreNode } = await import('../../node/recovery/restore.js');
  const { machinePlatform } = await import('../../node/platform.js');
  const controller = new AbortController();
  const stopListening = onStopSignal(() => controller.abort(new CliError('interrupted')));
  using progress = new ProgressLine();
  const result = await restoreNode(machinePlatform(), {
    source,
    directory: flags.dir,
    disks: flags.disk,
    from: flags.from,
    address: flags.address,
    tls: tlsOf(flags),
    signal: controller.signal,
    onProgress: (text) => progress.show(text),
    confirm(plan) {
      progress.end();
      if (!flags.json) printPlan(plan);
      return flags.yes === true;
    },
  }).finally(stopListening);
  if (!result.isDone) process.exitCode = ExitCode.FAILURE;
  if (flags.json) return printJson(result);
  if (!result.isDone) return printLine('Nothing was changed. Repeat the command with --yes.');
  printLine('Done. Start this node and the others, and run `kontiki-objectstore fsck`.');
  printLine('Nothing is deleted or expired until you run `kontiki-objectstore unfreeze`.');
}

function backupText({ path, createdMs }: { path: string; createdMs: number }): string {
  const age = durationText(Math.max(0, Date.now() - createdMs));
  return `${path}, made at ${new Date(createdMs).toISOString()} (${age} ago)`;
}

function printPlan({ address, metadata, index, setAside, warnings }: RestorePlan): void {
  if (metadata === undefined) {
    printLine(`${address} has no backup of the OM and the SCM. Restore a node that has one too.`);
  } else {
    const { backup, buckets, keys, appliedIndex } = metadata;
    printLine(`${address} becomes the only member of the OM and the SCM, until others join it.`);
    printLine(`Their metadata comes from ${backup ? backupText(backup) : "this node's members"}.`);
    const content = `${counted(buckets, 'bucket')} and ${counted(keys, 'key')}`;
    printLine(`It has ${content}, up to the log entry ${appliedIndex}. Later changes are lost.`);
  }
  if (index !== undefined) printLine(`The block index comes from ${backupText(index)}.`);
  for (const path of setAside) printLine(`${path} is renamed, and kept.`);
  for (const text of warnings) printLine(`warning: ${text}`);
}
