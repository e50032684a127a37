/**
 * Assembles a stand-in for `node:26-bookworm-slim` from Debian's and npm's packages, so that the
 * Dockerfiles build without a registry of images. Like the original it has Debian's minimal system
 * without package lists, curl and certificate authorities; the user `node` with the id 1000; and
 * Node, npm and an entry point in `/usr/local/bin`. It lacks yarn and corepack.
 */
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildah, show } from './buildah.mjs';

const version = createHash('sha256').update(readFileSync(new URL(import.meta.url)));
export const BASE_IMAGE = `localhost/node-stand-in:${version.digest('hex').slice(0, 12)}`;

function installDebian(root) {
  const excluded = ['doc', 'info', 'locale', 'man'];
  const options = excluded.map((name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`);
  // Node links to this library.
  options.push('--include=libatomic1');
  show('mmdebstrap', '--quiet', '--variant=minbase', '--mode=root', ...options, 'bookworm', root);
  show('chroot', root, 'groupadd', '--gid=1000', 'node');
  const user = ['--uid=1000', '--gid=node', '--shell=/bin/bash', '--create-home', 'node'];
  show('chroot', root, 'useradd', ...user);
}

function installNode(root) {
  const folder = join(root, 'tmp/node');
  const local = (path) => join(root, 'usr/local', path);
  const node = `node-linux-${process.arch}`;
  const options = ['--no-save', '--no-audit', '--no-fund', '--ignore-scripts', '--loglevel=error'];
  show('npm', 'install', ...options, '--prefix', folder, `${node}@26`, 'npm@11');
  copyFileSync(join(folder, 'node_modules', node, 'bin/node'), local('bin/node'));
  mkdirSync(local('lib/node_modules'));
  renameSync(join(folder, 'node_modules/npm'), local('lib/node_modules/npm'));
  rmSync(folder, { recursive: true });
  for (const name of ['npm', 'npx']) {
    symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, local(`bin/${name}`));
  }
  writeFileSync(local('bin/docker-entrypoint.sh'), '#!/bin/sh\nexec "$@"\n', { mode: 0o755 });
}

/** Does nothing if an earlier run has left the image. */
export async function assembleBaseImage() {
  const names = await buildah('images', '--format={{.Name}}:{{.Tag}}');
  if (names.split('\n').includes(BASE_IMAGE)) return;
  console.log(`assembling ${BASE_IMAGE}`);
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-base-'));
  const root = join(folder, 'root');
  installDebian(root);
  try {
    installNode(root);
    const container = await buildah('from', 'scratch');
    // `buildah copy` would give every file to root.
    show('cp', '--archive', `${root}/.`, await buildah('mount', container));
    const path = '--env=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
    await buildah('config', path, '--entrypoint=["docker-entrypoint.sh"]', '--cmd=node', container);
    await buildah('commit', '--quiet', '--rm', '--format=docker', container, BASE_IMAGE);
  } finally {
    // Not after a failure of mmdebstrap, which may have left /dev and /proc mounted in it.
    rmSync(folder, { recursive: true });
  }
}
