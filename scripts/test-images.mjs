/**
 * Builds both Dockerfiles with buildah, and runs the set-ups of `images/set-ups.mjs` on them.
 *
 *   node scripts/test-images.mjs [--name PATTERN] [--no-build] [--install-only]
 *
 *   --name          only the set-ups whose titles match
 *   --no-build      uses the images of the last run
 *   --install-only  only assembles the base image, and installs mc and MinIO
 *
 * It needs root on Linux, buildah, mmdebstrap, iproute2, curl and micromamba. Without one of them
 * it ends with the status 77, and says which. The images stay in `~/.cache/kontiki/images`.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { parseArgs } from 'node:util';
import { assembleBaseImage, BASE_IMAGE } from './images/base-image.mjs';
import { BUILDAH, buildah, outputOf, show } from './images/buildah.mjs';
import { REPOSITORY } from './lib/files.mjs';
import { install, MC, MINIO } from './lib/installed-clients.mjs';

const CANNOT_RUN = 77;
const PROGRAMS = ['buildah', 'mmdebstrap', 'ip', 'nsenter', 'unshare', 'curl', 'micromamba'];
const DOCKERFILES = {
  'kontiki-objectstore': 'deploy/objectstore/Dockerfile',
  kontiki: 'deploy/Dockerfile',
};

function obstacle() {
  if (process.platform !== 'linux' || process.getuid() !== 0) return 'it needs root on Linux';
  const missing = PROGRAMS.filter((name) => spawnSync(name, ['--version']).error !== undefined);
  if (missing.length > 0) return `it needs ${missing.join(', ')}`;
  const { status } = spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', 'true']);
  return status === 0 ? undefined : 'this machine allows no namespaces';
}

/** Gives npm in the build this machine's registry, its authorities and a copy of its cache. */
async function npmVolumes(folder) {
  const setting = (name) => outputOf('npm', 'config', 'get', name);
  const [registry, cache, cafile] = await Promise.all(['registry', 'cache', 'cafile'].map(setting));
  const lines = [`registry=${registry}`, 'update-notifier=false'];
  const volumes = [`${join(folder, 'npmrc')}:/usr/local/etc/npmrc:ro`];
  if (existsSync(cache)) {
    lines.push('cache=/run/npm-cache', 'prefer-offline=true');
    volumes.push(`${cache}:/run/npm-cache:O`);
  }
  const authorities = [cafile, process.env.NODE_EXTRA_CA_CERTS ?? ''].find(existsSync);
  if (authorities !== undefined) {
    lines.push('cafile=/run/npm-ca.crt');
    volumes.push(`${authorities}:/run/npm-ca.crt:ro`);
  }
  writeFileSync(join(folder, 'npmrc'), lines.join('\n'));
  return volumes.map((volume) => `--volume=${volume}`);
}

/** No layer of an earlier run may stand in for a step. */
async function removeEarlierImages() {
  await buildah('rm', '--all');
  const lines = (await buildah('images', '--format={{.Name}}:{{.Tag}}')).split('\n');
  const names = lines.filter((name) => name !== BASE_IMAGE && !name.startsWith('<none>'));
  if (names.length > 0) await buildah('rmi', ...names);
  await buildah('rmi', '--prune');
}

/** buildah reads `.dockerignore`, so the context is the one that Docker would send. */
async function buildImages() {
  await removeEarlierImages();
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-build-'));
  try {
    const options = ['--isolation=chroot', '--pull-never', '--layers', '--format=docker'];
    options.push(`--build-arg=BASE=${BASE_IMAGE}`, ...(await npmVolumes(folder)));
    for (const [tag, file] of Object.entries(DOCKERFILES)) {
      const image = [`--file=${join(REPOSITORY, file)}`, `--tag=${tag}`, REPOSITORY];
      show(...BUILDAH, 'build', ...options, ...image);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const { values } = parseArgs({
  options: {
    name: { type: 'string' },
    'no-build': { type: 'boolean' },
    'install-only': { type: 'boolean' },
  },
});
const reason = obstacle();
if (reason !== undefined) {
  console.error(`test-images: no image was built, because ${reason}`);
  process.exit(CANNOT_RUN);
}
const PATH = [install(MC), install(MINIO), process.env.PATH].join(delimiter);
await assembleBaseImage();
if (!values['install-only']) {
  if (!values['no-build']) await buildImages();
  const filter = values.name === undefined ? [] : [`--test-name-pattern=${values.name}`];
  const args = ['--test-reporter=spec', ...filter, join(REPOSITORY, 'scripts/images/set-ups.mjs')];
  const env = { ...process.env, PATH };
  process.exitCode = spawnSync(process.execPath, args, { env, stdio: 'inherit' }).status ?? 1;
}
