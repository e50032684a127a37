/**
 * Makes a package complete before npm packs it. npm runs this in the folder of the package.
 *
 *   node scripts/prepack.mjs            `prepack` of a workspace, `prepare` of the root
 *   node scripts/prepack.mjs --clean    `postpack` of either
 *
 * It builds the package and its declarations. A workspace also gets a copy of the licence, and the
 * library gets the README and the manual. The object store gets the manual and the packages of ours
 * that it needs, and the root has all three. --clean removes the copies, except the licence.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { listFiles, REPOSITORY } from './lib/files.mjs';
import { includePackages, removeIncludedPackages } from './lib/included-packages.mjs';
import { linkedPaths, withoutDeadLinks } from './lib/links.mjs';
import { unreachableDeclarations } from './lib/reachable-declarations.mjs';
import { manualOf } from './lib/root-manifest.mjs';
import { unusedModules } from './lib/unused-modules.mjs';
import { inDependencyOrder, manifestOf, workspaces } from './lib/workspaces.mjs';

const home = realpathSync(process.cwd());
const { name } = manifestOf(home);
const isRoot = home === REPOSITORY;
const STORE = 'kontiki-objectstore';
/** What is built, with the packages that it needs. */
const target = isRoot ? STORE : name;
/** The store has a README of its own. Its `status` points into the manual. */
const MANUALS = {
  kontiki: ['README.md', ...manualOf(REPOSITORY)],
  [STORE]: ['docs', 'CHANGELOG.md'],
};
const copies = isRoot ? [] : (MANUALS[name] ?? []);

/**
 * `prepare` is the only script that npm runs when it installs from Git. It also runs it for
 * `npm ci`, `npm install` and `npx` within the checkout, which need no package and must be quick.
 */
function isWorkInCheckout() {
  const { npm_command: command, npm_config_local_prefix: project } = process.env;
  const isInCheckout = project !== undefined && realpathSync(project) === REPOSITORY;
  return isInCheckout && command !== undefined && !['pack', 'publish'].includes(command);
}

function build(...options) {
  const args = [join(REPOSITORY, 'scripts', 'build.mjs'), target, ...options];
  // A program may be reading npm's standard output.
  const { status } = spawnSync(process.execPath, args, { stdio: ['ignore', 2, 2] });
  if (status !== 0) {
    console.error(`prepack: ${name} could not be built; was \`npm ci\` run at the root?`);
    process.exit(status ?? 1);
  }
}

/** No user's compiler reads half of the declarations, and no program imports most of the stubs. */
function leaveOutUnreachableFiles() {
  for (const built of inDependencyOrder(workspaces(), [target])) {
    const stubs = built.manifest.name === 'kontiki' ? unusedModules(built.home) : [];
    const lines = [...unreachableDeclarations(built.home), ...stubs].map((path) => `/${path}\n`);
    writeFileSync(join(built.home, 'dist', '.npmignore'), lines.join(''));
  }
}

/** The store's package has them. Those stay that the README links to. */
function leaveOutStorePages() {
  const linked = linkedPaths('README.md', readFileSync(join(home, 'README.md'), 'utf8'));
  for (const path of listFiles(home, 'docs/objectstore')) {
    if (!linked.includes(path)) rmSync(join(home, path));
  }
}

function copyManual() {
  for (const path of copies) cpSync(join(REPOSITORY, path), join(home, path), { recursive: true });
  if (name === 'kontiki') leaveOutStorePages();
  const isCopy = (path) => copies.some((copy) => path === copy || path.startsWith(`${copy}/`));
  const isPacked = (path) => (path === 'LICENSE' || isCopy(path)) && existsSync(join(home, path));
  for (const page of listFiles(home).filter((path) => path.endsWith('.md') && isCopy(path))) {
    const path = join(home, page);
    writeFileSync(path, withoutDeadLinks(page, readFileSync(path, 'utf8'), isPacked));
  }
}

function removeCopies() {
  for (const path of copies) rmSync(join(home, path), { recursive: true, force: true });
}

if (process.argv.includes('--clean')) {
  removeCopies();
  removeIncludedPackages();
} else if (!(isRoot && isWorkInCheckout())) {
  build();
  build('--declarations');
  leaveOutUnreachableFiles();
  // The root is installed as `kontiki`, so the store in it finds the library by that name.
  if (target === STORE) includePackages(['kontiki-console', ...(isRoot ? [] : ['kontiki'])]);
  if (!isRoot) {
    cpSync(join(REPOSITORY, 'LICENSE'), join(home, 'LICENSE'));
    removeCopies();
    copyManual();
  }
}
