/**
 * Tries the S3 gateway with real clients, over HTTP and HTTPS.
 *
 *   node scripts/test-s3-clients.mjs [NAME ...] [--install-only]
 *
 * The default is every client. They are installed once, into KONTIKI_CLIENT_CACHE or else
 * `~/.cache/kontiki/s3-clients`: with `python3` from PyPI, or with `micromamba` from conda-forge.
 * The browser is `/usr/bin/chromium`, or what CHROMIUM names.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { REPOSITORY } from './lib/files.mjs';

const PYTHON = { pip: ['boto3==1.45.8', 'botocore==1.45.8', 'awscli==1.46.3'] };
const CLIENTS = {
  boto3: { ...PYTHON, test: 'boto3' },
  'aws-cli': { conda: ['awscli=2.36.47'], test: 'aws-cli' },
  'aws-cli-1': { ...PYTHON, test: 'aws-cli' },
  rclone: { conda: ['rclone=1.73.3'], test: 'rclone' },
  restic: { conda: ['restic=0.18.1'], test: 'restic' },
  chromium: { test: 'chromium' },
};
const TESTS = join(REPOSITORY, 'packages/objectstore/dist/s3/test/clients');
const CACHE =
  process.env.KONTIKI_CLIENT_CACHE ??
  join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'kontiki', 's3-clients');

function fail(message) {
  console.error(`test:s3-clients: ${message}`);
  process.exit(1);
}

function run(command, ...args) {
  const { status, error } = spawnSync(command, args, { stdio: 'inherit' });
  if (error?.code === 'ENOENT') fail(`${command} is needed to install this client: install it`);
  if (status !== 0) fail(`${command} ${args.join(' ')} failed`);
}

/** Returns the folder of the client's programs. Other versions get another folder. */
function install({ pip, conda }) {
  const packages = pip ?? conda;
  if (packages === undefined) return '';
  const version = createHash('sha256').update(packages.join(' ')).digest('hex').slice(0, 12);
  const home = join(CACHE, `${packages[0].split('=')[0]}-${version}`);
  const marker = join(home, '.installed');
  if (!existsSync(marker)) {
    console.log(`installing ${packages.join(' ')} into ${home}`);
    rmSync(home, { recursive: true, force: true });
    mkdirSync(CACHE, { recursive: true });
    if (pip === undefined) {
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

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { 'install-only': { type: 'boolean' } },
});
const unknown = positionals.find((name) => !Object.hasOwn(CLIENTS, name));
if (unknown !== undefined) {
  fail(`there is no client ${unknown}: choose from ${Object.keys(CLIENTS).join(', ')}`);
}
const failed = [];
for (const name of positionals.length > 0 ? positionals : Object.keys(CLIENTS)) {
  const env = { ...process.env, CLIENT_BIN: install(CLIENTS[name]) };
  if (values['install-only']) continue;
  console.log(`== ${name}`);
  const file = join(TESTS, `${CLIENTS[name].test}.test-support.js`);
  const args = ['--enable-source-maps', '--test-reporter=spec', file];
  if (spawnSync(process.execPath, args, { env, stdio: 'inherit' }).status !== 0) failed.push(name);
}
if (failed.length > 0) fail(`failed with ${failed.join(', ')}`);
