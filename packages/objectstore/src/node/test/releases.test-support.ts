/** Builds an earlier release from this repository's history. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const cwd = fileURLToPath(new URL('../../../../..', import.meta.url));

/** The reason to skip a test, if the checkout is shallow. */
export function unlessKnown(commit: string): string | false {
  const isKnown = spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd }).status === 0;
  return !isKnown && `the history of this checkout lacks the commit ${commit}`;
}

export async function buildRelease(
  commit: string,
  folder: string,
): Promise<typeof import('../../testing/index.js')> {
  execFileSync('git', ['archive', '--output', join(folder, 'release.tar'), commit], { cwd });
  execFileSync('tar', ['-xf', 'release.tar'], { cwd: folder });
  // The tools of the site and of the benchmarks take long to install, and build no package.
  const scope = ['--workspace', 'packages', '--include-workspace-root'];
  const install = ['ci', '--ignore-scripts', '--no-audit', '--prefer-offline', ...scope];
  execFileSync('npm', install, { cwd: folder });
  // Releases up to 0.2.0 read the licence of the site's Preact, and not that of the console's.
  const preact = 'node_modules/preact';
  if (!existsSync(join(folder, preact))) {
    cpSync(join(folder, 'packages/console', preact), join(folder, preact), { recursive: true });
  }
  execFileSync(process.execPath, ['scripts/build.mjs', 'kontiki-objectstore'], { cwd: folder });
  return await import(
    pathToFileURL(join(folder, 'packages/objectstore/dist/testing/index.js')).href
  );
}
