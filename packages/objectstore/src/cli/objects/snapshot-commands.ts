import { once } from 'node:events';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { badArgument, ExitCode } from 'kontiki/cli';
import type { ObjectStore } from '../../client/object-store.js';
import { parseKeyPath } from '../../client/paths.js';
import {
  MAX_SCHEDULED_SNAPSHOTS,
  MIN_SNAPSHOT_INTERVAL_MS,
  type RestoreInfo,
  type SnapshotChange,
  type SnapshotSchedule,
} from '../../model/snapshots.js';
import { counted, durationText } from '../../model/text.js';
import { integer, parseDuration } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import type { JsonOutputs } from '../json-outputs.js';
import { pathOfPage } from '../manual.js';
import {
  ProgressLine,
  printJson,
  printLine,
  printResult,
  printTable,
  printWarning,
  sizeText,
} from '../output.js';

type ConfirmedFlags = ClientFlags & { readonly yes?: boolean };
interface ScheduleFlags extends ConfirmedFlags {
  readonly every?: number;
  readonly keep?: number;
  readonly off?: boolean;
}

const BUCKET_HELP = 'BUCKET, or /VOLUME/BUCKET';
const PREFIX_HELP = 'BUCKET, or BUCKET/PREFIX for the keys that begin with PREFIX';
const YES_HELP = 'make the change; without it, only show what would change';
const PREVIEW_LINES = 20;
/** What a restore does about each kind of change. */
const UNDO = { create: 'delete', modify: 'revert', delete: 'bring back', rename: 'rename back' };

export function addSnapshotCommands(program: Command): void {
  const group = program
    .command('snapshot')
    .description('keep, compare and restore states of a bucket');
  clientCommand(group, 'create', 'take a snapshot, which copies nothing')
    .argument('<bucket>', BUCKET_HELP, bucketOf)
    .argument('[name]', 'by the rules of bucket names (default: made from the time)')
    .action(create);
  clientCommand(group, 'list', "list a bucket's snapshots, oldest first")
    .argument('<bucket>', BUCKET_HELP, bucketOf)
    .action(list);
  clientCommand(group, 'diff', 'list what has changed since a snapshot')
    .argument('<path>', PREFIX_HELP)
    .argument('<from>', 'a snapshot')
    .argument('[to]', 'a later snapshot (default: the present)')
    .action(diff);
  clientCommand(group, 'restore', 'put a bucket or a prefix back as it was')
    .argument('<path>', PREFIX_HELP)
    .argument('<name>', 'the snapshot')
    .option('--yes', YES_HELP)
    .action(restore);
  clientCommand(group, 'delete', 'delete a snapshot, and the data that only it holds')
    .argument('<bucket>', BUCKET_HELP, bucketOf)
    .argument('<name>', 'the snapshot')
    .option('--yes', YES_HELP)
    .action(remove);
  clientCommand(group, 'schedule', 'show or set when snapshots are taken, and how many stay')
    .argument('<bucket>', BUCKET_HELP, bucketOf)
    .option('--every <time>', 'the interval, such as 15m, 1h or 1d', interval)
    .option(
      '--keep <count>',
      'how many scheduled snapshots stay',
      integer(1, MAX_SCHEDULED_SNAPSHOTS),
    )
    .addOption(
      new Option('--off', 'end the schedule, and keep its snapshots').conflicts(['every', 'keep']),
    )
    .option('--yes', 'confirm a --keep that deletes existing snapshots')
    .action(schedule);
}

function bucketOf(path: string): string {
  const { bucket, key } = parseKeyPath(path);
  if (key !== '') throw badArgument(`${path} names a key: write ${BUCKET_HELP}`);
  return bucket;
}

function interval(text: string): number {
  const intervalMs = parseDuration(text);
  if (intervalMs >= MIN_SNAPSHOT_INTERVAL_MS) return intervalMs;
  throw new InvalidArgumentError('Expected a duration such as 15m, 1h or 1d, of at least a minute');
}

const timeText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');

function namesOf({ key, to, isDirectory }: SnapshotChange): string {
  const end = isDirectory ? '/' : '';
  return to === undefined ? key + end : `${key}${end} -> ${to}${end}`;
}

function unconfirmed<Name extends keyof JsonOutputs = never>(
  flags: ClientFlags,
  plan: NoInfer<JsonOutputs[Name]>,
  text: string,
): void {
  process.exitCode = ExitCode.FAILURE;
  printResult<Name>(flags, plan, `${text} Nothing was changed. Repeat the command with --yes.`);
}

function create(bucket: string, name: string | undefined, flags: ClientFlags): Promise<void> {
  return withStore(flags, async ({ snapshots }, signal) => {
    const made = await snapshots.create(bucket, { name, signal });
    const size = `${counted(made.keyCount, 'key')}, ${sizeText(made.usedBytes)}`;
    printResult<'snapshot create, snapshot list'>(
      flags,
      made,
      `created the snapshot ${made.name} of ${bucket} (${size})`,
    );
  });
}

function list(bucket: string, flags: ClientFlags): Promise<void> {
  return withStore(flags, async ({ snapshots }, signal) => {
    const all = await snapshots.list(bucket, { signal });
    if (flags.json)
      return all.forEach((one) => void printJson<'snapshot create, snapshot list'>(one));
    printTable(
      all.map((one) => [
        one.name,
        timeText(one.createdMs),
        one.origin,
        counted(one.keyCount, 'key'),
        sizeText(one.usedBytes),
      ]),
    );
    const latest = await snapshots.latestRestore(bucket, { signal });
    if (latest !== undefined && latest.finishedMs === undefined) {
      printLine(`${latest.snapshot} is being restored: ${progressText(latest)}`);
    }
  });
}

function diff(
  path: string,
  from: string,
  to: string | undefined,
  flags: ClientFlags,
): Promise<void> {
  const { bucket, key: prefix } = parseKeyPath(path);
  return withStore(flags, async ({ snapshots }, signal) => {
    for await (const change of snapshots.diff(bucket, from, { to, prefix, signal })) {
      printResult<'snapshot diff'>(flags, change, `${change.type}  ${namesOf(change)}`);
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain', { signal });
    }
  });
}

const progressText = ({ restored, deleted }: RestoreInfo): string =>
  `${counted(restored, 'key')} put back, ${deleted} deleted`;

const noChanges = (prefix: string | undefined): string =>
  prefix === undefined
    ? 'No key differs from the snapshot.'
    : 'No key with this prefix differs from the snapshot. If you expected some, check the ' +
      'prefix: it is the literal start of their names, without wildcards.';

async function preview(
  changes: AsyncIterable<SnapshotChange>,
  prefix: string | undefined,
  flags: ClientFlags,
): Promise<void> {
  const counts = { create: 0, modify: 0, delete: 0, rename: 0 };
  let total = 0;
  for await (const change of changes) {
    counts[change.type]++;
    if (++total <= PREVIEW_LINES && !flags.json)
      printLine(`${UNDO[change.type].padEnd(11)}  ${namesOf(change)}`);
  }
  if (total > PREVIEW_LINES && !flags.json) printLine(`and ${total - PREVIEW_LINES} more`);
  if (total === 0 && !flags.json) printLine(noChanges(prefix));
  const what = Object.entries(counts)
    .map(([type, count]) => `${UNDO[type as keyof typeof UNDO]} ${count}`)
    .join(', ');
  unconfirmed<'snapshot restore'>(
    flags,
    { changes: counts, isDone: false },
    `The restore would undo ${counted(total, 'change')}: ${what}.`,
  );
}

const VERSIONS_HAVE_MORE =
  'A snapshot lacks what was written after it, which the versions of this bucket may have. ' +
  `To undo only a deletion, see ${pathOfPage('deleted-objects.md#from-versions')}`;

function restore(path: string, name: string, flags: ConfirmedFlags): Promise<void> {
  const { bucket, key } = parseKeyPath(path);
  const prefix = key || undefined;
  return withStore(flags, async (store, signal) => {
    const { snapshots } = store;
    const { versioning } = await store.getBucket(bucket, { signal });
    if (versioning !== undefined && !flags.json) printWarning(VERSIONS_HAVE_MORE);
    if (!flags.yes)
      return await preview(snapshots.diff(bucket, name, { prefix, signal }), prefix, flags);
    using line = new ProgressLine();
    const onProgress = (progress: RestoreInfo) =>
      line.show(`${progressText(progress)}; Ctrl-C does not stop the restore`);
    const result = await snapshots.restore(bucket, name, { prefix, signal, onProgress });
    line.end();
    if (result.skipped > 0) process.exitCode = ExitCode.FAILURE;
    if (flags.json) return printJson<'snapshot restore --yes'>({ ...result, isDone: true });
    printLine(`restored ${path} from ${name}: ${progressText(result)}`);
    if (result.restored + result.deleted + result.skipped === 0) printLine(noChanges(prefix));
    if (result.skipped > 0)
      printLine(
        `Not restored, because open or written meanwhile: ${counted(result.skipped, 'key')}. ` +
          '`snapshot diff` shows what still differs.',
      );
    printLine(`The state before the restore is kept as the snapshot ${result.undoSnapshot}.`);
  });
}

function remove(bucket: string, name: string, flags: ConfirmedFlags): Promise<void> {
  return withStore(flags, async ({ snapshots }, signal) => {
    const snapshot = await snapshots.get(bucket, name, { signal });
    if (!flags.yes) {
      const what = `the snapshot ${name} of ${timeText(snapshot.createdMs)}`;
      return unconfirmed<'snapshot delete'>(
        flags,
        { ...snapshot, isDone: false },
        `This would delete ${what}, and the data that only it holds.`,
      );
    }
    await snapshots.delete(bucket, name, { signal });
    printResult<'snapshot delete'>(
      flags,
      { ...snapshot, isDone: true },
      `deleted the snapshot ${name} of ${bucket}`,
    );
  });
}

function scheduleText(bucket: string, plan: SnapshotSchedule | null): string {
  if (plan === null) return `${bucket} has no snapshot schedule`;
  return `${bucket} gets a snapshot every ${durationText(plan.intervalMs)}, and keeps ${plan.keep}`;
}

async function surplusOf(
  { snapshots }: ObjectStore,
  bucket: string,
  keep: number,
): Promise<number> {
  return (await snapshots.list(bucket)).filter(({ origin }) => origin === 'schedule').length - keep;
}

function schedule(bucket: string, flags: ScheduleFlags): Promise<void> {
  const { every: intervalMs, keep } = flags;
  if ((intervalMs === undefined) !== (keep === undefined)) {
    throw badArgument('a schedule needs --every and --keep: give both');
  }
  const wanted = intervalMs === undefined || keep === undefined ? null : { intervalMs, keep };
  return withStore(flags, async (store, signal) => {
    const surplus = wanted && !flags.yes ? await surplusOf(store, bucket, wanted.keep) : 0;
    if (surplus > 0) {
      return unconfirmed<'snapshot schedule'>(
        flags,
        { bucket, surplus, isDone: false },
        `This would delete ${counted(surplus, 'scheduled snapshot')}.`,
      );
    }
    if (wanted || flags.off) await store.snapshots.schedule(bucket, wanted, { signal });
    const { snapshotSchedule = null } = await store.getBucket(bucket, { signal });
    printResult<'snapshot schedule'>(
      flags,
      { bucket, schedule: snapshotSchedule },
      scheduleText(bucket, snapshotSchedule),
    );
  });
}
