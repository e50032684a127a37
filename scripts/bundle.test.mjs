/** The bundle of the library (`lib/bundle.mjs`) behaves as its modules do. Needs a build. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { IO_THREAD } from './lib/bundle.mjs';
import { listFiles, REPOSITORY } from './lib/files.mjs';

const HOME = join(REPOSITORY, 'packages', 'kontiki');
const urlOf = (...path) => pathToFileURL(join(HOME, ...path)).href;
const built = (module) => import(urlOf('dist', module));
const BUNDLED = listFiles(join(HOME, 'build-modules'));

test('a class is the same from every entry point and from its own module', async () => {
  const { BaseStateMachine, KontikiError } = await import('kontiki');
  const { StoreStateMachine } = await import('kontiki/recipes');
  const { CliError } = await built('cli/cli-error.js');
  assert.equal(KontikiError, (await built('common/errors.js')).KontikiError);
  assert.ok(StoreStateMachine.prototype instanceof BaseStateMachine);
  assert.ok(new CliError('text') instanceof KontikiError);
});

test('every exported class keeps its name', async () => {
  let classes = 0;
  for (const module of BUNDLED) {
    const text = readFileSync(join(HOME, 'build-modules', module), 'utf8');
    const exported = await built(module);
    for (const [, name] of text.matchAll(/^class (\w+)/gm)) {
      if (!(name in exported)) continue;
      assert.equal(exported[name].name, name, module);
      classes += 1;
    }
  }
  assert.ok(classes > 100, `only ${classes} classes were found`);
});

test('a lazy descriptor also works with the protobuf runtime outside of the bundle', async () => {
  const { RaftGroupProtoSchema: schema } = await built('proto/gen/ratis/common/peers_pb.js');
  const bytes = toBinary(schema, create(schema, { peers: [{ priority: 7 }] }));
  assert.deepEqual([...bytes], [0x12, 2, 0x18, 7]);
  assert.equal(fromBinary(schema, bytes).peers[0].priority, 7);
});

/** The ES modules that Node loads for these arguments, those below `dist` by their path in it. */
function loadedBy(...args) {
  const preload = `import { writeSync } from 'node:fs';
    import { registerHooks } from 'node:module';
    const load = (url, context, next) => (writeSync(2, url + ' '), next(url, context));
    registerHooks({ load });`;
  const asUrl = (code) => `data:text/javascript,${encodeURIComponent(code)}`;
  const { status, stderr } = spawnSync(process.execPath, ['--import', asUrl(preload), ...args], {
    cwd: HOME,
    encoding: 'utf8',
  });
  assert.equal(status, 0, stderr);
  const dist = `${urlOf('dist')}/`;
  const urls = stderr.split(/\s/).filter((url) => /^file:.*\.[cm]?js$/.test(url));
  return urls.filter((url) => url !== urlOf('bin/kontiki.cjs')).map((url) => url.replace(dist, ''));
}

test('importing the library loads the entry file, the bundle and no package', () => {
  const loaded = loadedBy('--input-type=module', '-e', "import 'kontiki'");
  assert.deepEqual(loaded, ['index.js', 'library.js']);
});

test('an I/O thread loads its own program, and not the library', () => {
  const program = readFileSync(join(HOME, 'dist', IO_THREAD), 'utf8').replaceAll('\\\n', '');
  const imported = [...program.matchAll(/(?<!\.)\b(?:from|import)\s*\(?"([\w@.][^"]*)"/g)];
  assert.ok(imported.length > 5);
  assert.deepEqual(
    imported.map(([, name]) => name).filter((name) => !name.startsWith('node:')),
    [],
  );
});

test('Netty RPC is not in the bundle, except for what loads it', () => {
  const netty = BUNDLED.filter(
    (module) => module.startsWith('rpc/netty/') && module.endsWith('.js'),
  );
  assert.deepEqual(
    netty.sort(),
    ['address', 'lazy-transport', 'no-tls'].map((name) => `rpc/netty/${name}.js`),
  );
});

test('the help loads no module, and is what the program would print', () => {
  assert.deepEqual(loadedBy('bin/kontiki.cjs', '--help'), []);
  const printed = (file) => execFileSync(process.execPath, [join(HOME, file), '--help']).toString();
  assert.match(printed('bin/kontiki.cjs'), /^ {2}server +run a server/m);
  assert.equal(printed('bin/kontiki.cjs'), printed('dist/cli/run.js'));
});

test('the version loads neither the library nor the code of other commands', () => {
  const loaded = loadedBy('bin/kontiki.cjs', '--version');
  assert.ok(loaded.includes('cli/program.js'), loaded.join(' '));
  const needed = /^cli\/([\w-]+|commands\/version)\.js$|\/node_modules\/commander\//;
  const unwanted = loaded.filter((path) => !needed.test(path));
  assert.deepEqual(unwanted, []);
});

test('a server and a client show none of the members that the bundle has made plain', async (t) => {
  const { BaseStateMachine, createGroup, createPeer, RaftClient, RaftGroupId, RaftServer } =
    await import('kontiki');
  const { Deque } = await built('common/deque.js');
  const shown = (value) => inspect(value, { depth: null, showHidden: true });
  assert.match(shown(new Deque()), /\$\w+'?:/);
  const directory = mkdtempSync(join(tmpdir(), 'kontiki-bundle-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const [port] = await (await import('kontiki/testing')).findFreePorts(1);
  const peer = createPeer({ id: 'a', address: `127.0.0.1:${port}` });
  const group = createGroup(RaftGroupId.of(new Uint8Array(16).fill(1)), [peer]);
  const seen = [];
  const stateMachine = new (class extends BaseStateMachine {
    applyTransaction(context) {
      seen.push(shown(context), shown(this));
    }
  })();
  const options = { 'raft.server.storage.dir': directory };
  const logger = { log() {}, isEnabled: () => false };
  const server = RaftServer.create({ id: 'a', group, stateMachine, options, logger });
  const client = RaftClient.create({ group });
  try {
    await server.start();
    const reply = await client.async().send('value');
    const division = server.findDivision(group.groupId);
    seen.push(...[reply, server, division, client, client.async(), client.io()].map(shown));
  } finally {
    await client.close();
    await server.close();
  }
  assert.equal(seen.length, 8);
  for (const text of seen) assert.doesNotMatch(text, /\$\w+'?:/);
});
