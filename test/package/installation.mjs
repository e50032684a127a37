/** A fresh clone of the working tree, and projects outside of it that install the library. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { listFiles, REPOSITORY } from '../../scripts/lib/files.mjs';

/** An installation from Git installs the development tools and builds. */
const TIMEOUT_MS = 900_000;
export const NPM_OPTIONS = ['--prefer-offline', '--no-audit', '--no-fund'];

/** As in a user's shell: not below `npm run` or a test runner. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) => !/^(npm_(command|config_(local_)?prefix|package_|lifecycle_)|NODE_TEST)/.test(name),
  ),
);

/** Runs a command and returns its output; fails the test unless it exits with 0. */
export function runIn(cwd, command, ...args) {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd,
    env,
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
    shell: process.platform === 'win32' && /^np[mx]$/.test(command),
  });
  assert.equal(error, undefined);
  assert.equal(status, 0, `${command} ${args.join(' ')}:\n${stdout}\n${stderr}`);
  return stdout;
}

/** Makes `folder` a repository with one commit of the working tree, and nothing else in it. */
export function freshClone(folder) {
  for (const path of listFiles(REPOSITORY).filter((one) => one !== '.git')) {
    cpSync(join(REPOSITORY, path), join(folder, path));
  }
  const settings = ['user.name=test', 'user.email=test@example.invalid', 'commit.gpgsign=false'];
  const git = (...args) => runIn(folder, 'git', ...settings.flatMap((one) => ['-c', one]), ...args);
  git('init', '--quiet');
  git('add', '--all');
  git('commit', '--quiet', '--message', 'The working tree');
  git('clean', '-dfqx');
}

/** Makes `folder` a project that has installed `what`. */
export function projectWith(folder, ...what) {
  mkdirSync(folder);
  const manifest = { name: 'project', private: true, type: 'module' };
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  runIn(folder, 'npm', 'install', ...NPM_OPTIONS, ...what);
  // Users bring the types of Node themselves.
  const types = join('node_modules', '@types');
  symlinkSync(join(REPOSITORY, types), join(folder, types), 'junction');
}

/** The first program of the README, listening on these ports. */
export function firstProgram(ports) {
  const readme = readFileSync(join(REPOSITORY, 'README.md'), 'utf8');
  const [, program] = /^```ts\n(\/\/ first\.mts\n.*?)^```$/ms.exec(readme);
  return program.replace(/:600(\d)/g, (_, i) => `:${ports[i]}`);
}
