/** Installs outside programs for tests, once, into a cache. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';

export const MC = { conda: ['minio-client=2025.08.13.08.35.41'] };
export const MINIO = { conda: ['minio-server=2025.01.20.14.49.07'] };

const CACHE =
  process.env.KONTIKI_CLIENT_CACHE ??
  join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'kontiki', 's3-clients');

export function fail(message) {
  console.error(`${basename(process.argv[1], '.mjs')}: ${message}`);
  process.exit(1);
}

function run(command, ...args) {
  const { status, error } = spawnSync(command, args, { stdio: 'inherit' });
  if (error?.code === 'ENOENT') fail(`${command} is needed to install this client: install it`);
  if (status !== 0) fail(`${command} ${args.join(' ')} failed`);
}

/** Returns the folder of the client's programs. Other versions get another folder. */
export function install({ pip, npm, conda }) {
  const packages = pip ?? npm ?? conda;
  if (packages === undefined) return '';
  const version = createHash('sha256').update(packages.join(' ')).digest('hex').slice(0, 12);
  const home = join(CACHE, `${packages[0].split(/[=@]/)[0]}-${version}`);
  const marker = join(home, '.installed');
  if (!existsSync(marker)) {
    console.log(`installing ${packages.join(' ')} into ${home}`);
    rmSync(home, { recursive: true, force: true });
    mkdirSync(CACHE, { recursive: true });
    if (npm !== undefined) {
      const options = ['--no-audit', '--no-fund', '--ignore-scripts'];
      run('npm', 'install', ...options, '--prefix', home, ...npm);
    } else if (pip === undefined) {
      const options = ['--yes', '--quiet', '--no-pyc', '--channel', 'conda-forge'];
      run('micromamba', 'create', ...options, '--prefix', home, ...conda);
    } else {
      const options = ['--quiet', '--no-compile', '--disable-pip-version-check'];
      run('python3', '-m', 'venv', home);
      run(join(home, 'bin', 'pip'), 'install', ...options, ...pip);
    }
    writeFileSync(marker, '');
  }
  return join(home, 'bin');
}
