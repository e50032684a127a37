/**
 * The sizes of pages and batches are constants, which no short run reaches. `--small-pages` runs a
 * copy of the simulator and the store in which they are so small that every run does.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { readSource } from '../mutants/mutant.js';
import { BUNDLING, HOME, rewriting } from '../mutants/program.js';

/** By the file below `src/`. */
const SMALL: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'client/fsck/fsck-container.ts': { VERIFIED_PAGE: 3 },
  'client/pages.ts': { PAGE_SIZE: 4 },
  'client/fsck/repair.ts': { IDS_PER_CALL: 2 },
  'datanode/rebuild/source-lists.ts': { PAGE_BLOCKS: 2 },
  'datanode/disk/disk-backups.ts': { PAGE_ROWS: 7 },
  'datanode/disk/disk-balancer.ts': { MAX_CANDIDATES: 8 },
  'datanode/repair/trimming.ts': { PAGE_BLOCKS: 2 },
  'datanode/storage/container.ts': { PAGE_ROWS: 3 },
  'datanode/storage/deletion.ts': { MOVE_BATCH: 2 },
  'datanode/storage/packs.ts': { MAX_BATCH_RECORDS: 2 },
  'db/copy.ts': { PAGE_ROWS: 40 },
  'db/cursor.ts': { FIRST_BATCH: 1, MAX_BATCH: 4 },
  'db/database.ts': { FLUSH_CHANGES: 16 },
  'db/executor.ts': { PERIOD_MS: 10_000 },
  'db/state-digest.ts': { STEP_ROWS: 30 },
  'node/recovery/seed.ts': { PAGE_ROWS: 7 },
  'om/leader/event-delivery.ts': { EVENTS_PER_TICK: 3 },
  'om/leader/lifecycle-sweep.ts': { BUCKETS_PER_PAGE: 2 },
  'om/leader/maintenance.ts': { MAX_BLOCKS_PER_PURGE: 5 },
  'om/locked-out.ts': { PAGE_ROWS: 2 },
  'om/methods/events.ts': { EVENTS_PER_READ: 2 },
  'om/snapshots/difference.ts': { MAX_ROWS_PER_PAGE: 3 },
  'om/state/content.ts': { BLOCKS_PER_ROW: 1, PARTS_PER_ROW: 1 },
  'scm/review/audits.ts': { MAX_AUDITS_PER_CALL: 2 },
  'scm/state/deletion-log.ts': { MAX_DELETIONS: 2, MAX_LISTED_BLOCKS: 2 },
  'scm/state/journal.ts': { MAX_CALLS: 2, MAX_CHANGES: 4 },
  'scm/manager.ts': { REVIEWS_PER_CALL: 6, REVIEWS_PER_TICK: 8 },
  'scm/review/replication-manager.ts': { MAX_CHANGES: 8 },
  'scm/state/restored.ts': { PAGE_ROWS: 2 },
  'scm/state/rows.ts': { LOAD_PAGE_ROWS: 2 },
};

function withSmallPages(source: string): string {
  return Object.entries(SMALL[source] ?? {}).reduce((before, [name, value]) => {
    const after = before.replace(new RegExp(`\\b(const ${name} = ).*;`), `$1${value};`);
    if (after === before) throw new Error(`${source} has no constant ${name}`);
    return after;
  }, readSource(source));
}

/** Runs the command `sim` of that copy, and resolves to its exit status. */
export async function runWithSmallPages(args: readonly string[]): Promise<number> {
  // Below the package, so that the copy finds the package's dependencies.
  const cache = join(HOME, 'node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const outdir = mkdtempSync(join(cache, 'small-pages-'));
  try {
    await build({
      ...{ ...BUNDLING, outdir, plugins: [rewriting(withSmallPages)] },
      entryPoints: ['main', 'seed-process'].map((name) => join(HOME, `test/sim/${name}.ts`)),
    });
    writeFileSync(join(outdir, 'package.json'), '{ "type": "module" }');
    const program = [join(outdir, 'main.js'), ...args];
    const env = { ...process.env, KONTIKI_SMALL_PAGES: 'true' };
    return spawnSync(process.execPath, program, { stdio: 'inherit', env }).status ?? 2;
  } finally {
    rmSync(outdir, { recursive: true });
  }
}
