/**
 * What users get. Packs a fresh clone, at its root and in each package's folder, and installs these
 * tarballs and the Git repository into projects outside of it. Needs npm's cache or a registry.
 */
import assert from 'node:assert/strict';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { findFreePorts } from 'kontiki/testing';
import { REPOSITORY } from '../../scripts/lib/files.mjs';
import { linkedPaths } from '../../scripts/lib/links.mjs';
import { manifestOf } from '../../scripts/lib/workspaces.mjs';
import { firstProgram, freshClone, NPM_OPTIONS, projectWith, runIn } from './installation.mjs';
import { useJest, useStore, useTestRunners } from './installed-store.mjs';

const TSC = join(REPOSITORY, 'node_modules/typescript/bin/tsc');
const MAX_TARBALL_BYTES = 1_500_000;
/** What `npm install kontiki` may bring, itself included. */
const MAX_PACKAGES = 15;
const MAX_INSTALLED_BYTES = 12_000_000;

const root = mkdtempSync(join(tmpdir(), 'kontiki-package-'));
const clone = join(root, 'clone');
const library = join(clone, 'packages/kontiki');
/** The project that has the library's own tarball, which is the one to be published. */
const project = join(root, 'project');
let packed;
let packedRoot;
let packedStore;
let isBuiltByInstall;

after(() => rmSync(root, { recursive: true, force: true }));

const installed = () => join(project, 'node_modules/kontiki');

const node = (...args) => runIn(project, process.execPath, ...args);

/** A file of the user's project. */
function write(name, text) {
  writeFileSync(join(project, name), text);
  return name;
}

/** Packs a folder, and returns npm's report of the tarball with its `path`. */
function pack(folder) {
  const destination = mkdtempSync(join(root, 'tarball-'));
  const reply = runIn(folder, 'npm', 'pack', '--json', '--pack-destination', destination);
  const [tarball] = JSON.parse(reply);
  return { ...tarball, path: join(destination, tarball.filename) };
}

before(() => {
  freshClone(clone);
  runIn(clone, 'npm', 'ci', ...NPM_OPTIONS);
  isBuiltByInstall = existsSync(join(library, 'dist'));
  packed = pack(library);
  // The second pack has to build, too, but may keep the declarations, which take longest.
  for (const name of ['index.js', 'library.js']) rmSync(join(library, 'dist', name));
  packedRoot = pack(clone);
  packedStore = pack(join(clone, 'packages/objectstore'));
  projectWith(project, packed.path);
});

test('npm ci builds nothing, and packing leaves the clone clean', () => {
  assert.equal(isBuiltByInstall, false);
  assert.equal(runIn(clone, 'git', 'status', '--porcelain'), '');
  assert.equal(existsSync(join(library, 'docs')), false);
  assert.equal(existsSync(join(clone, 'packages/objectstore/docs')), false);
  assert.equal(existsSync(join(clone, 'packages/objectstore/dist/node_modules')), false);
});

/** Does in a project what the README tells a new user to do. */
async function followReadme(folder) {
  const npx = (...args) => runIn(folder, 'npx', '--offline', 'kontiki', ...args);
  assert.equal(npx('--version').trim(), manifestOf(library).version);
  assert.match(npx('demo'), /nothing lost, nothing applied twice/);

  writeFileSync(join(folder, 'first.mts'), firstProgram(await findFreePorts(3)));
  // Without declarations, the import is an error under --strict.
  const options = '--strict --module nodenext --target es2022 --types node'.split(' ');
  runIn(folder, process.execPath, TSC, ...options, 'first.mts');
  const output = runIn(folder, process.execPath, 'first.mjs');
  assert.equal(output, 'a1 has only 500 cents\n500\n');

  const home = join(folder, 'node_modules/kontiki');
  assert.deepEqual(deadLinks(home, 'README.md'), []);
  for (const [entry, { types }] of Object.entries(manifestOf(home).exports)) {
    if (types !== undefined) assert.ok(existsSync(join(home, types)), `${entry} has no types`);
  }
}

function deadLinks(home, page) {
  const links = linkedPaths(page, readFileSync(join(home, page), 'utf8'));
  return links.filter((path) => !existsSync(join(home, path)));
}

test("the library's tarball gives the command, the first program and types", async () => {
  await followReadme(project);
});

test("the root's tarball gives the command, the first program and types", async () => {
  const folder = join(root, 'from-root');
  projectWith(folder, packedRoot.path);
  await followReadme(folder);
});

test('Git gives the commands, the first program, the store and types', async () => {
  const folder = join(root, 'from-git');
  projectWith(folder, `git+${pathToFileURL(clone)}`);
  await followReadme(folder);
  useStore(folder, 'kontiki/objectstore');
  assert.match(runIn(folder, 'npx', '--offline', 'kontiki-console', '--help'), /--peers/);
});

test('every link of the packed manual works', () => {
  const pages = packed.files.map(({ path }) => path).filter((path) => path.endsWith('.md'));
  assert.ok(pages.includes('docs/tutorial.md'));
  for (const page of pages) assert.deepEqual(deadLinks(installed(), page), [], page);
});

/** A group of one server that takes three writes; `types` are for the compiler. */
function program({ imports, types = false }) {
  const typed = (annotation) => (types ? annotation : '');
  return `
${imports}

class Sum extends BaseStateMachine {
  total = 0;
  ${types ? 'override ' : ''}applyTransaction(context${typed(': TransactionContext')}) {
    this.total += context.logData[0] ?? 0;
    return Uint8Array.of(this.total);
  }
  ${types ? 'override ' : ''}query() {
    return Uint8Array.of(this.total);
  }
}

async function main()${typed(': Promise<void>')} {
  const [port] = await findFreePorts(1);
  const directory = mkdtempSync(join(tmpdir(), 'kontiki-user-'));
  const peer = createPeer({ id: 'n0', address: \`127.0.0.1:\${port}\` });
  const group = createGroup(RaftGroupId.parse('packageTestGroup'), [peer]);
  const server = RaftServer.create({
    id: 'n0',
    group,
    stateMachine: new Sum(),
    options: {
      'raft.server.storage.dir': directory,
      'raft.grpc.server.host': '127.0.0.1',
      'raft.grpc.server.port': String(port),
    },
  });
  await server.start();
  const client = RaftClient.create({ group });
  for (const value of [1, 2, 3]) await client.async().send(Uint8Array.of(value));
  const reply = await client.io().sendReadOnly('');
  console.log(\`the sum is \${reply.message?.[0]}\`);
  await client.close();
  await server.close();
  rmSync(directory, { recursive: true });
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
`;
}

const NAMES = 'BaseStateMachine, createGroup, createPeer, RaftClient, RaftGroupId, RaftServer';
const NODE_IMPORTS = `import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';`;
const MODULE_IMPORTS = `${NODE_IMPORTS}
import { ${NAMES} } from 'kontiki';
import { findFreePorts } from 'kontiki/testing';`;

test('the tarball holds library, README and licence, and nothing of our tests', (context) => {
  const names = packed.files.map(({ path }) => path);
  for (const wanted of ['bin/kontiki.cjs', 'dist/index.js', 'dist/index.d.ts']) {
    assert.ok(names.includes(wanted), `${wanted} is missing`);
  }
  for (const copied of ['README.md', 'LICENSE']) {
    assert.deepEqual(
      readFileSync(join(installed(), copied)),
      readFileSync(join(REPOSITORY, copied)),
      `${copied} is not the repository's`,
    );
  }
  const unwanted = /\.test\.|\.test-support\.|testdata|test-data|\/scenario\/|\.map$|\.tsbuildinfo/;
  const all = [...names, ...packedRoot.files.map(({ path }) => path)];
  const stray = all.filter((name) => unwanted.test(name) || /(^|\/)(src|build-\w+)\//.test(name));
  assert.deepEqual(stray, []);
  context.diagnostic(`${packed.size} bytes packed, ${packed.unpackedSize} unpacked`);
  assert.ok(packed.size < MAX_TARBALL_BYTES, `the tarball has ${packed.size} bytes`);
});

const COMPILER = {
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  noImplicitOverride: true,
  target: 'ES2022',
  lib: ['ES2023', 'ESNext.Disposable'],
  types: ['node'],
  // Our declarations are checked with the user's code.
  skipLibCheck: false,
};
for (const [resolution, module] of [
  ['nodenext', 'nodenext'],
  ['bundler', 'esnext'],
]) {
  test(`a strict TypeScript project (${resolution}) type-checks and runs`, () => {
    const imports = `${MODULE_IMPORTS}\nimport type { TransactionContext } from 'kontiki';`;
    const name = `typed-${resolution}`;
    write(`${name}.ts`, program({ imports, types: true }));
    const compilerOptions = {
      ...COMPILER,
      module,
      moduleResolution: resolution,
      outDir: `out-${resolution}`,
    };
    const config = { compilerOptions, files: [`${name}.ts`] };
    write(`tsconfig.${resolution}.json`, JSON.stringify(config));
    node(TSC, '-p', `tsconfig.${resolution}.json`);
    assert.match(node(`out-${resolution}/${name}.js`), /the sum is 6/);
  });
}

test('require() from CommonJS runs a server and a client', () => {
  const imports = `const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { ${NAMES} } = require('kontiki');
const { findFreePorts } = require('kontiki/testing');`;
  assert.match(node(write('common.cjs', program({ imports }))), /the sum is 6/);
});

for (const [format, outfile] of [
  ['esm', 'bundle/main.mjs'],
  ['cjs', 'bundle/main.cjs'],
]) {
  test(`a bundle made by esbuild (${format}) runs a server and a client`, async () => {
    write('bundled.mjs', program({ imports: MODULE_IMPORTS }));
    await build({
      absWorkingDir: project,
      entryPoints: ['bundled.mjs'],
      outfile,
      bundle: true,
      platform: 'node',
      format,
      logLevel: 'silent',
    });
    assert.doesNotMatch(
      readFileSync(join(project, outfile), 'utf8'),
      /(from |import\(|require\()["']kontiki/,
    );
    assert.match(node(outfile), /the sum is 6/);
  });
}

test('a CommonJS bundle of a client works where no package is installed', async () => {
  write(
    'client.mjs',
    `import { createGroup, createPeer, RaftClient, RaftGroupId } from 'kontiki';
const peer = createPeer({ id: 'n0', address: process.argv[2] });
const group = createGroup(RaftGroupId.parse('packageTestGroup'), [peer]);
const client = RaftClient.create({ group });
client.io().send(Uint8Array.of(6))
  .then((reply) => console.log('the sum is', reply.message[0]))
  .then(() => client.close());
`,
  );
  const outfile = join(root, 'alone/client.cjs');
  const options = { bundle: true, platform: 'node', logLevel: 'silent' };
  await build({ ...options, absWorkingDir: project, entryPoints: ['client.mjs'], outfile });
  const imports = `${MODULE_IMPORTS}
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';`;
  const main = program({ imports }).replace(
    /const client = [\s\S]*?await client\.close\(\);/,
    `const args = [${JSON.stringify(outfile)}, peer.address];
  console.log((await promisify(execFile)(process.execPath, args)).stdout);`,
  );
  assert.match(node(write('serve.mjs', main)), /the sum is 6/);
});

test('I/O threads find their files', () => {
  const threaded = program({ imports: MODULE_IMPORTS }).replace(
    'options: {',
    "options: { 'raft.grpc.server.worker-group.size': '1',",
  );
  assert.match(node(write('io-threads.mjs', threaded)), /the sum is 6/);
});

test('a worker thread runs a client of a server in the main thread', () => {
  write(
    'worker.mjs',
    `import { parentPort, workerData } from 'node:worker_threads';
import { createGroup, createPeer, RaftClient, RaftGroupId } from 'kontiki';
const peer = createPeer({ id: 'n0', address: workerData.address });
const group = createGroup(RaftGroupId.parse('packageTestGroup'), [peer]);
const client = RaftClient.create({ group });
for (const value of [1, 2, 3]) await client.async().send(Uint8Array.of(value));
parentPort.postMessage((await client.io().sendReadOnly('')).message[0]);
await client.close();
`,
  );
  const imports = `${MODULE_IMPORTS}
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';`;
  const main = program({ imports }).replace(
    /const client = [\s\S]*?await client\.close\(\);/,
    `const workerData = { address: peer.address };
  const worker = new Worker(new URL('./worker.mjs', import.meta.url), { workerData });
  const exited = once(worker, 'exit');
  const [sum] = await once(worker, 'message');
  const [code] = await exited;
  console.log(\`the sum is \${sum}, and the worker ended with \${code}\`);`,
  );
  assert.match(node(write('threads.mjs', main)), /the sum is 6, and the worker ended with 0/);
});

test('it installs few dependencies', (context) => {
  const modules = join(project, 'node_modules');
  const { packages } = JSON.parse(readFileSync(join(modules, '.package-lock.json'), 'utf8'));
  const names = Object.keys(packages);
  const paths = names.flatMap((name) =>
    readdirSync(join(project, name), { recursive: true }).map((path) => join(project, name, path)),
  );
  const bytes = paths.map((path) => statSync(path).size).reduce((sum, size) => sum + size, 0);
  context.diagnostic(`${names.length} packages, ${bytes} bytes installed`);
  assert.ok(bytes <= MAX_INSTALLED_BYTES, `${bytes} bytes`);
  // This checks what users get today, not the lock file. If a transitive dependency has grown, pin
  // its last good version in our dependencies, as for bare-addon-resolve.
  assert.ok(names.length <= MAX_PACKAGES, names.join('\n'));
});

/** A project that has installed nothing but the object store's tarball. */
const withStore = join(root, 'with-store');

test("the object store's tarball alone gives its command, its console and types", () => {
  const { files } = packedStore;
  const stray = files.filter(({ path }) => /\.test[.-]|(^|\/)src\/|\.map$/.test(path));
  assert.deepEqual(stray, []);
  projectWith(withStore, packedStore.path);
  const ours = readdirSync(join(withStore, 'node_modules')).filter((one) => /^kontiki/.test(one));
  assert.deepEqual(ours, ['kontiki-objectstore']);
  const demo = runIn(withStore, 'npx', '--offline', 'kontiki-objectstore', 'demo', '--size', '64');
  assert.match(demo, /They match/);
  useStore(withStore, 'kontiki-objectstore');
});

test("the store's tarball has the page that `status` points to, and its links work", () => {
  const home = realpathSync(join(withStore, 'node_modules/kontiki-objectstore'));
  const program = `import { findingLines } from '${home}/dist/cli/admin/findings-text.js';
console.log(findingLines([{ severity: 'error', what: '', next: '', code: 'DiskFailed' }]).at(-1));`;
  const line = runIn(withStore, process.execPath, '--input-type=module', '--eval', program);
  assert.equal(line, `  see: ${home}/docs/objectstore/findings.md#diskfailed\n`);
  const pages = packedStore.files.map(({ path }) => path).filter((path) => path.endsWith('.md'));
  for (const page of pages) assert.deepEqual(deadLinks(home, page), [], page);
});

test('startObjectStore works in Jest with CommonJS, in Vitest and in node:test', () => {
  useTestRunners(withStore, 'kontiki-objectstore');
  // The installation from Git borrows Jest.
  useJest(join(root, 'from-git'), 'kontiki/objectstore', withStore);
});

test("beside the library, the console runs and the store's errors are the library's", () => {
  const folder = join(root, 'with-all');
  projectWith(folder, packed.path, packedStore.path, pack(join(clone, 'packages/console')).path);
  assert.match(runIn(folder, 'npx', '--offline', 'kontiki-console', '--help'), /--peers/);
  const program = `import { InvalidArgumentError, KontikiError } from 'kontiki';
import { StoreError } from 'kontiki-objectstore';
const error = new StoreError('Closed', 'closed');
console.log(error instanceof KontikiError, error instanceof InvalidArgumentError);`;
  const output = runIn(folder, process.execPath, '--input-type=module', '--eval', program);
  assert.equal(output, 'true false\n');
});

test('the reports of the API are in step with the declarations', () => {
  node(join(clone, 'scripts/api-report.mjs'), '--check');
});

test('npm would publish it', () => {
  runIn(project, 'npm', 'publish', '--dry-run', packed.path);
});

test('it contains none of our own test tools', () => {
  const names = packed.files.map(({ path }) => path);
  assert.deepEqual(
    names.filter((name) => /mutant|chaos|fuzz|sim\/.*campaign|^(build-)?test\//.test(name)),
    [],
  );
});
