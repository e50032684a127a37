/** Other systems' programs from conda-forge, which stay in the user's cache. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { step } from './markdown.js';

export function condaPrefix(name: string): string {
  return join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'kontiki', name);
}

/** Returns whether micromamba has installed the packages. */
export function installPackages(prefix: string, packages: readonly string[]): boolean {
  step(`installing ${packages.join(', ')} in ${prefix}`);
  const verb = existsSync(prefix) ? 'install' : 'create';
  const args = [verb, '--yes', '--quiet', '--prefix', prefix, '--channel', 'conda-forge'];
  return spawnSync('micromamba', [...args, ...packages], { stdio: ['ignore', 2, 2] }).status === 0;
}
