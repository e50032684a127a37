/** The commands for planned work: `node pause`, `node resume`, `disk empty` and `scrub`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { CliError, ExitCode } from 'kontiki/cli';
import type { ClusterAdmin } from '../../client/admin/admin.js';
import type { NodeScrub, ScrubReport } from '../../client/admin/scrub.js';
import { counted } from '../../model/text.js';
import { parseDuration } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { ProgressLine, printJson, printLine, sizeText } from '../output.js';

const NODE_HELP = 'its address, or the start of its id';
const POLL_MS = 500;

type WorkFlags = ClientFlags & { readonly wait?: boolean; readonly cancel?: boolean };

const timeText = (ms: number): string => new Date(ms).toISOString();

function duration(text: string): number {
  const durationMs = parseDuration(text);
  if (durationMs >= 1000 && durationMs <= 7 * 864e5) return durationMs;
  throw new InvalidArgumentError('Expected a time from 1s to 7d, such as 90s, 30m, 2h or 1d');
}

export function addPauseCommands(nodes: Command): void {
  clientCommand(
    nodes,
    'pause',
    'begin a maintenance, during which its data is not copied elsewhere',
  )
    .argument('<node>', NODE_HELP)
    .requiredOption('--for <time>', 'when it ends by itself, such as 30m or 2h', duration)
    .action((node: string, flags: ClientFlags & { readonly for: number }) =>
      withStore(flags, async ({ admin }) => {
        const { untilMs } = await admin.pauseNode(node, { durationMs: flags.for });
        if (flags.json) return printJson<'node pause'>({ node, untilMs });
        printLine(`${node} is in maintenance until ${timeText(untilMs)}`);
        printLine(`Before you stop it, run \`kontiki-objectstore safe-to-stop ${node}\`.`);
      }),
    );
  clientCommand(nodes, 'resume', 'end the maintenance of a node')
    .argument('<node>', NODE_HELP)
    .action((node: string, flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => {
        await admin.resumeNode(node);
        if (flags.json) printJson<'node resume'>({ node });
        else printLine(`${node} is not in maintenance`);
      }),
    );
}

export function addEmptyCommand(disks: Command): void {
  const command = clientCommand(disks, 'empty', "move a disk's data to the node's other disks")
    .argument('<node>', NODE_HELP)
    .argument('<path>', 'the path of the disk, as `status --json` shows it')
    .option('--wait', 'show the progress until the disk is empty')
    .addOption(new Option('--cancel', 'use the disk again').conflicts('wait'));
  command.action((node: string, path: string, flags: WorkFlags) =>
    withStore(flags, async ({ admin }, signal) => {
      using progress = new ProgressLine();
      let disk = await admin.emptyDisk(node, path, { cancel: flags.cancel, signal });
      while (flags.wait && disk.containersLeft !== 0) {
        if (disk.failure !== undefined) throw new CliError(`${path} has failed: ${disk.failure}`);
        if (!disk.isEmptying) throw new CliError(`the emptying of ${path} was cancelled`);
        const left = counted(disk.containersLeft ?? 0, 'container');
        progress.show(`${left} with ${sizeText(disk.usedBytes)} left`);
        await sleep(POLL_MS, undefined, { signal });
        disk = await admin.getDisk(node, disk.path, { signal });
      }
      progress.end();
      const isHeldUp = disk.containersLeft === 0 && disk.keepsData === true;
      if (isHeldUp) process.exitCode = ExitCode.FAILURE;
      if (flags.json) printJson<'disk empty'>({ node, ...disk });
      else if (flags.cancel) printLine(`${path} of ${node} is in use`);
      else if (isHeldUp) {
        const what = `${path} keeps data that ${node} does not account for`;
        const next = 'Leave the disk in, and follow the advice of `status` first';
        printLine(`${what}, which may be a last copy. ${next}.`);
      } else if (disk.containersLeft === 0) {
        printLine(`${path} is empty. Restart ${node} without that --disk, and take the disk out.`);
      } else printLine(`${path} of ${node} is being emptied; \`status\` shows the progress`);
    }),
  );
}

export function addScrubCommand(program: Command): void {
  clientCommand(program, 'scrub', 'have the datanodes verify all their blocks now')
    .argument('[node]', `${NODE_HELP}; default: all`)
    .option(
      '--wait',
      'show the progress until it ends; exits with 1 unless all was read and intact',
    )
    .addOption(new Option('--status', 'only show the last scrubs').conflicts('cancel'))
    .addOption(new Option('--cancel', 'end a scrub that is in progress').conflicts('wait'))
    .action((node: string | undefined, flags: WorkFlags & { readonly status?: boolean }) =>
      withStore(flags, async ({ admin }, signal) => {
        const method = flags.cancel ? 'cancelScrub' : flags.status ? 'getScrub' : 'scrub';
        const before = flags.cancel ? await admin.getScrub({ node, signal }) : undefined;
        const first = await admin[method]({ node, signal });
        const report = flags.wait ? await untilScrubbed(admin, first, { node, signal }) : first;
        if (flags.json) printJson<'scrub'>(report);
        else printScrubs(report, before ?? first);
        const isClean = ({ last }: NodeScrub, n: number): boolean =>
          last?.corrupt === 0 &&
          last.absent === 0 &&
          last.startedMs >= (first.nodes[n]?.running?.startedMs ?? 0);
        const hasFailed =
          report.nodes.some(({ failure }) => failure) ||
          (flags.wait && !report.nodes.every(isClean));
        if (hasFailed) process.exitCode = ExitCode.FAILURE;
      }),
    );
}

async function untilScrubbed(
  admin: ClusterAdmin,
  first: ScrubReport,
  options: { readonly node: string | undefined; readonly signal: AbortSignal },
): Promise<ScrubReport> {
  using progress = new ProgressLine();
  let report = first;
  while (report.nodes.some(({ running }) => running)) {
    const sum = (field: 'doneBytes' | 'totalBytes'): string =>
      sizeText(report.nodes.reduce((total, { running }) => total + (running?.[field] ?? 0), 0));
    progress.show(
      `verified ${sum('doneBytes')} of ${sum('totalBytes')} on the nodes still at work`,
    );
    await sleep(POLL_MS, undefined, { signal: options.signal });
    const { nodes } = await admin.getScrub(options);
    // A node that missed the request must not pass for one that has finished.
    const update = (old: NodeScrub): NodeScrub =>
      (old.running && nodes.find(({ id }) => id === old.id)) ?? old;
    report = { ...report, nodes: report.nodes.map(update) };
  }
  return report;
}

function printScrubs({ nodes }: ScrubReport, before: ScrubReport): void {
  for (const one of nodes) {
    const { id, address, failure, running, last } = one;
    const startedMs = before.nodes.find((other) => other.id === id)?.running?.startedMs;
    printLine(`${address}: ${scrubText(one)}`);
    if (startedMs === undefined || running !== undefined) continue;
    if (failure !== undefined) {
      printLine('  Its scrub goes on when it runs again. `scrub --status --wait` follows it.');
    } else if (last === undefined || last.startedMs < startedMs) {
      printLine('  The scrub in progress was cancelled.');
    } else if (last.corrupt + last.absent > 0) {
      printLine('  Do what `status` says until it finds no problem, and then scrub again.');
    }
  }
}

function scrubText({ failure, running, last, verifiedSinceMs }: NodeScrub): string {
  if (failure !== undefined) return `no reply: ${failure}`;
  if (running !== undefined) {
    return `scrubbing, ${sizeText(running.doneBytes)} of ${sizeText(running.totalBytes)} done`;
  }
  const since =
    verifiedSinceMs && `its working disks were all verified since ${timeText(verifiedSinceMs)}`;
  const weekly = since || 'it is verifying a disk';
  if (last === undefined) return `${weekly}; no scrub on demand has been completed`;
  const unread = last.absent > 0 ? `, and ${last.absent} could not be read` : '';
  const found = `found ${counted(last.corrupt, 'corrupt container')}${unread}`;
  return `${weekly}; the last scrub on demand ended at ${timeText(last.endedMs)} and ${found}`;
}
