/** Installs outside programs for tests, once, into a cache. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';

export const AWS_CLI = { conda: ['awscli=2.36.47'] };
export const MC = { conda: ['minio-client=2025.08.13.08.35.41'] };
export const MINIO = { conda: ['minio-server=2025.01.20.14.49.07'] };
export const OLDEST_MINIO = { conda: ['minio-server=2023.08.23.10.07.06'] };

export const CACHE =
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

const packagesOf = ({ pip, npm, conda, maven }) => pip ?? npm ?? conda ?? maven;

/** Other versions of a client get another folder. */
function homeOf(client) {
  const packages = packagesOf(client);
  const version = createHash('sha256').update(packages.join(' ')).digest('hex').slice(0, 12);
  return join(CACHE, `${packages[0].split(/[=@:]/)[0]}-${version}`);
}

export const isInstalled = (client) => existsSync(join(homeOf(client), '.installed'));

function installInto(home, client) {
  const { pip, npm, conda, maven } = client;
  console.log(`installing ${packagesOf(client).join(' ')} into ${home}`);
  rmSync(home, { recursive: true, force: true });
  mkdirSync(CACHE, { recursive: true });
  if (npm !== undefined) {
    const options = ['--no-audit', '--no-fund', '--ignore-scripts'];
    run('npm', 'install', ...options, '--prefix', home, ...npm);
  } else if (maven !== undefined) {
    const goal = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy';
    run('mvn', '--quiet', '--batch-mode', goal, `-Dartifact=${maven}`, `-DoutputDirectory=${home}`);
    const archive = join(home, readdirSync(home)[0]);
    run('tar', '-xzf', archive, '-C', home, '--strip-components=1');
    rmSync(archive);
  } else if (pip === undefined) {
    const options = ['--yes', '--quiet', '--no-pyc', '--channel', 'conda-forge'];
    run('micromamba', 'create', ...options, '--prefix', home, ...conda);
  } else {
    const options = ['--quiet', '--no-compile', '--disable-pip-version-check'];
    run('python3', '-m', 'venv', home);
    run(join(home, 'bin', 'pip'), 'install', ...options, ...pip);
  }
  writeFileSync(join(home, '.installed'), '');
}

/** Returns the folder of the client's programs. */
export function install(client) {
  if (packagesOf(client) === undefined) return '';
  if (!isInstalled(client)) installInto(homeOf(client), client);
  return join(homeOf(client), 'bin');
}
