/** `import-minio`, which brings the data on a stopped MinIO's drives into a running store. */
import { type Command, Option } from 'commander';
import { badArgument, CliError, onStopSignal } from 'kontiki/cli';
import { list, repeated } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { expandDrives } from '../node/drive-paths.js';
import { printJson, printLine } from '../output.js';

interface ImportFlags extends ClientFlags {
  readonly dryRun?: boolean;
  readonly again?: readonly string[];
  readonly shareBuckets?: boolean;
  readonly proxiesChecked?: boolean;
  readonly buckets?: readonly string[];
  readonly verify?: boolean;
  readonly repair?: boolean;
  readonly restore?: readonly string[];
  readonly accept?: boolean;
  readonly discard?: boolean;
}

export function addImportCommand(program: Command): void {
  clientCommand(program, 'import-minio [directory...]', 'import the drives of a stopped MinIO')
    .option('--dry-run', 'only show what the drives hold; needs no store')
    .option('--buckets <names>', 'import, verify, accept or discard only these buckets', list)
    .option('--again <buckets>', 'import these once more, after you have deleted them', list)
    .option('--share-buckets', "let MinIO's users get rights to the buckets that the store has")
    .option('--proxies-checked', 'confirm that the gateways trust their proxies, or have none')
    .addOption(
      new Option(
        '--verify',
        'compare every byte of the imported objects with the drives',
      ).conflicts(['dryRun', 'again', 'discard']),
    )
    .option('--repair', 'with --verify: bring what differs or was left out')
    .option(
      '--restore <path>',
      'with --repair: confirm that BUCKET/KEY, or all in BUCKET/, is still wanted; repeatable',
      repeated,
    )
    .addOption(
      new Option('--accept', 'end the warnings about what is unverified or left out').conflicts([
        'dryRun',
        'again',
        'discard',
        'verify',
      ]),
    )
    .option('--discard', 'remove what unfinished imports have copied')
    .action((patterns: string[], flags: ImportFlags) => {
      if (flags.repair && !flags.verify) throw badArgument('--repair needs --verify');
      if (flags.restore && !flags.repair) throw badArgument('--restore needs --verify --repair');
      if (flags.restore?.some((path) => path.indexOf('/') < 1)) {
        throw badArgument('--restore takes BUCKET/KEY, or a bucket or folder with a final slash');
      }
      if (flags.accept) return accept(patterns, flags);
      return flags.discard ? discard(patterns, flags) : run(expandDrives(patterns), flags);
    });
}

async function run(drives: readonly string[], flags: ImportFlags): Promise<void> {
  if (drives.length === 0) throw badArgument("name MinIO's drives, as in `import-minio /data`");
  const { ImportRun } = await import('./import-run.js');
  using importRun = new ImportRun(flags.json ? 'json' : 'text');
  const { buckets: only, repair: isRepair, restore } = flags;
  if (flags.verify) {
    await withStore(flags, ({ admin }, signal) =>
      importRun.verify(admin.cluster, drives, { signal, only, isRepair, restore }),
    );
  } else if (flags.dryRun) {
    const controller = new AbortController();
    const stopListening = onStopSignal(() => controller.abort(new CliError('interrupted')));
    await importRun.survey(drives, controller.signal, { only }).finally(stopListening);
  } else {
    await withStore(flags, async ({ admin }, signal) => {
      const { refuseUncheckedProxies } = await import('./access-checks.js');
      const onConfiguration = flags.proxiesChecked ? undefined : refuseUncheckedProxies;
      const inventory = await importRun.survey(drives, signal, { only, onConfiguration });
      const options = { signal, again: flags.again, sharesBuckets: flags.shareBuckets };
      await importRun.bring(admin.cluster, inventory, options);
    });
  }
  importRun.checkWhole();
}

async function accept(patterns: readonly string[], flags: ImportFlags): Promise<void> {
  if (patterns.length > 0) throw badArgument('--accept takes no directory: leave that out');
  const { acceptImports } = await import('../../minio/records.js');
  await withStore(flags, async ({ admin }) => {
    const accepted = await acceptImports(admin.cluster.om, flags.buckets);
    if (flags.json) printJson<'import-minio --accept'>({ accepted });
    else
      printLine(
        `Accepted: ${accepted.join(', ') || 'nothing, since no such import has a warning'}.`,
      );
  });
}

async function discard(patterns: readonly string[], flags: ImportFlags): Promise<void> {
  if (patterns.length > 0 || flags.dryRun) {
    throw badArgument('--discard takes no directory and no --dry-run: leave out one of them');
  }
  const { discardUnfinished } = await import('../../minio/importer.js');
  await withStore(flags, async ({ admin }) => {
    const discarded = await discardUnfinished(
      admin.cluster.om,
      ({ bucket }) => flags.buckets?.includes(bucket) ?? true,
    );
    if (flags.json) printJson<'import-minio --discard'>({ discarded });
    else
      printLine(
        `Discarded: ${discarded.join(', ') || 'nothing, since no such import is unfinished'}.`,
      );
  });
}
