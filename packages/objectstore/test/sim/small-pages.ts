/**
 * No short run reaches the sizes of pages and batches. `--small-pages` runs a copy of the simulator
 * and the store in which each `loopSize` has its small value.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { readSource } from '../mutants/mutant.js';
import { BUNDLING, HOME, rewriting, smallPagesIn } from '../mutants/program.js';

const withSmallPages = (source: string): string => smallPagesIn(source) ?? readSource(source);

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
