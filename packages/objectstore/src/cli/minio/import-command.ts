/** `import-minio`, which brings the data on a stopped MinIO's drives into a running store. */
import type { Command } from 'commander';
import { badArgument, CliError, onStopSignal } from 'kontiki/cli';
import { list } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { expandDrives } from '../node/drive-paths.js';
import { printJson, printLine } from '../output.js';

interface ImportFlags extends ClientFlags {
  readonly dryRun?: boolean;
  readonly again?: readonly string[];
  readonly shareBuckets?: boolean;
  readonly proxiesChecked?: boolean;
  readonly discard?: boolean;
}

export function addImportCommand(program: Command): void {
  clientCommand(program, 'import-minio [directory...]', 'import the drives of a stopped MinIO')
    .option('--dry-run', 'only show what the drives hold; needs no store')
    .option('--again <buckets>', 'import these once more, after you have deleted them', list)
    .option('--share-buckets', "let MinIO's users get rights to the buckets that the store has")
    .option('--proxies-checked', 'confirm that the gateways trust their proxies, or have none')
    .option('--discard', 'remove what unfinished imports have copied')
    .action((patterns: string[], flags: ImportFlags) =>
      flags.discard ? discard(patterns, flags) : run(expandDrives(patterns), flags),
    );
}

async function run(drives: readonly string[], flags: ImportFlags): Promise<void> {
  if (drives.length === 0) throw badArgument("name MinIO's drives, as in `import-minio /data`");
  const { ImportRun } = await import('./import-run.js');
  using importRun = new ImportRun(flags.json ? 'json' : 'text');
  if (flags.dryRun) {
    const controller = new AbortController();
    const stopListening = onStopSignal(() => controller.abort(new CliError('interrupted')));
    await importRun.survey(drives, controller.signal).finally(stopListening);
  } else {
    await withStore(flags, async ({ admin }, signal) => {
      const { refuseUncheckedProxies } = await import('./access-checks.js');
      const onConfiguration = flags.proxiesChecked ? undefined : refuseUncheckedProxies;
      const inventory = await importRun.survey(drives, signal, { onConfiguration });
      const options = { signal, again: flags.again, sharesBuckets: flags.shareBuckets };
      await importRun.bring(admin.cluster, inventory, options);
    });
  }
  importRun.checkWhole();
}

async function discard(patterns: readonly string[], flags: ImportFlags): Promise<void> {
  if (patterns.length > 0 || flags.dryRun) {
    throw badArgument('--discard takes no directory and no --dry-run: leave out one of them');
  }
  const { discardUnfinished } = await import('../../minio/importer.js');
  await withStore(flags, async ({ admin }) => {
    const discarded = await discardUnfinished(admin.cluster.om, () => true);
    if (flags.json) printJson<'import-minio --discard'>({ discarded });
    else
      printLine(`Discarded: ${discarded.join(', ') || 'nothing, since no import is unfinished'}.`);
  });
}
