import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { RaftClient } from '../client/index.js';
import { createGroup } from '../protocol/group.js';
import { createPeer } from '../protocol/peer.js';
import {
  freePorts,
  kontikiProcess,
  startServer,
  stopped,
  temporaryFolder,
  tlsOptions,
} from './cli.test-support.js';
import { DEMO_GROUP_ID } from './machines.js';

const RUN = fileURLToPath(new URL('./run.js', import.meta.url));
const QUIET = ['--log-level', 'error'];
const BASE_MACHINE = new URL('../statemachine/index.js', import.meta.url).href;

/** A user's state machine that remembers the last write. */
const USER_MODULE = `
import { BaseStateMachine } from '${BASE_MACHINE}';
export default class extends BaseStateMachine {
  value = new TextEncoder().encode('none');
  applyTransaction(context) { return (this.value = context.logData); }
  query() { return this.value; }
}
`;

test('three servers serve two groups, and exit with status 0 on a stop signal', async (t) => {
  const folder = await temporaryFolder(t);
  const ports = await freePorts(3);
  const peers = ports.map((port, i) => `n${i}:127.0.0.1:${port}`).join(',');
  const groups = ['-g', '02511d47-d67c-49a3-9011-abb3109a44c1', '-m', 'counter'];
  groups.push('-g', 'demoRaftGroup123', '-m', 'filestore');
  const servers = await Promise.all(
    ports.map((_port, i) => {
      const own = ['--id', `n${i}`, '--peers', peers, '--storage', join(folder, `n${i}`)];
      return startServer(t, ...own, ...groups, ...QUIET);
    }),
  );
  const incremented = await kontikiProcess('counter', 'increment', '-n', '100', '--peers', peers);
  assert.equal(incremented.out, '100\n');
  assert.equal(incremented.code, 0);
  const read = await kontikiProcess('counter', 'get', '--server', 'n2', '--peers', peers);
  assert.equal(read.out, '100\n');
  const load = ['--numFiles', '2', '--size', '100000', '--bufferSize', '30000', '--verify'];
  const loaded = await kontikiProcess('filestore', 'loadgen', ...load, '--peers', peers);
  assert.match(
    loaded.out,
    /Total data written: 200000 bytes\n[\s\S]*Verified: SHA-256 of 2 files\n$/,
  );
  const local = join(folder, 'local');
  await writeFile(local, 'content');
  await kontikiProcess('filestore', 'put', local, 'a/b', '--peers', peers);
  const back = ['a/b', join(folder, 'back'), '--size', '7'];
  assert.equal((await kontikiProcess('filestore', 'get', ...back, '--peers', peers)).code, 0);
  assert.equal(await readFile(join(folder, 'back'), 'utf8'), 'content');
  const missing = await kontikiProcess('filestore', 'read', 'no', '--size', '1', '--peers', peers);
  assert.equal(missing.code, 1);
  assert.match(missing.err, /^kontiki filestore read: .*File no not found\n$/m);
  const signals = ['SIGTERM', 'SIGINT', 'SIGTERM'] as const;
  const codes = await Promise.all(
    servers.map((server, i) => stopped(server, signals[i] ?? 'SIGTERM')),
  );
  assert.deepEqual(codes, [0, 0, 0]);
});

test('serves a state machine from a user module, and warns of an unknown setting', async (t) => {
  const folder = await temporaryFolder(t);
  const module = join(folder, 'machine.mjs');
  await writeFile(module, USER_MODULE);
  const [port] = await freePorts(1);
  const own = ['--id', 'n0', '--peers', `n0:127.0.0.1:${port}`, '--storage', join(folder, 'n0')];
  const key = ['-D', 'raft.server.rcp.timeout.min=1s'];
  const server = await startServer(t, ...own, '-m', module, ...key, ...QUIET);
  assert.equal(await stopped(server, 'SIGTERM'), 0);
  const again = await kontikiProcess('server', ...own, '-m', module, ...key, '-g', '');
  assert.equal(again.code, 2);
  const warned = await kontikiProcess(
    'counter',
    'get',
    '--timeout',
    '1',
    ...key,
    ...own.slice(2, 4),
  );
  const warning =
    'warning: unknown key raft.server.rcp.timeout.min; did you mean raft.server.rpc.timeout.min?';
  assert.equal(warned.err.split('\n')[0], warning);
  assert.equal(warned.code, 1);
});

test('a group that is removed and added again begins without its old state', async (t) => {
  const folder = await temporaryFolder(t);
  const [port] = await freePorts(1);
  const module = join(folder, 'machine.mjs');
  await writeFile(module, USER_MODULE);
  const address = `127.0.0.1:${port}`;
  const own = ['--id', 'n0', '--peers', `n0:${address}`, '--storage', join(folder, 'n0')];
  await startServer(t, ...own, '-m', module, ...QUIET);
  const group = createGroup(DEMO_GROUP_ID, [createPeer({ id: 'n0', address })]);
  await using client = RaftClient.create({ group });
  const read = async () => Buffer.from((await client.io().sendReadOnly(Buffer.of())).message ?? []);
  await client.io().send(Buffer.from('old'));
  assert.equal(String(await read()), 'old');
  const management = client.groupManagement('n0');
  await management.remove(group.groupId, { deleteDirectory: true });
  await management.add(group);
  assert.equal(String(await read()), 'none');
});

/** A state machine whose first initialization lasts until the process gets SIGTERM. */
const SLOW_MODULE = `
import { BaseStateMachine } from '${BASE_MACHINE}';
let isFirst = true;
export default class extends BaseStateMachine {
  async initialize(...context) {
    console.log('opens');
    const isSlow = isFirst;
    isFirst = false;
    if (isSlow) await new Promise((resolve) => process.once('SIGTERM', resolve));
    return super.initialize(...context);
  }
  applyTransaction() {}
  query() { return new Uint8Array(); }
}
`;

test('a server that is stopped during start-up opens no further groups', async (t) => {
  const folder = await temporaryFolder(t);
  const [port] = await freePorts(1);
  const module = join(folder, 'machine.mjs');
  await writeFile(module, SLOW_MODULE);
  const own = ['--id', 'n0', '--peers', `n0:127.0.0.1:${port}`, '--storage', join(folder, 'n0')];
  const groups = ['1', '2'].flatMap((digit) => ['-g', digit.repeat(16), '-m', module]);
  const child = spawn(process.execPath, [RUN, 'server', ...own, ...groups, ...QUIET], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let out = '';
  child.stdout.on('data', (data: Buffer) => {
    if (out === '') child.kill('SIGTERM');
    out += data.toString();
  });
  assert.deepEqual(await once(child, 'close'), [0, null]);
  assert.equal(out, 'opens\n');
});

test('a duplicate signal counts as one stop request; a later one ends the process', async (t) => {
  const folder = await temporaryFolder(t);
  const module = join(folder, 'machine.mjs');
  const close = "close() { console.error('closes'); return new Promise(() => undefined); }";
  await writeFile(module, USER_MODULE.replace('query()', `${close}\n  query()`));
  const [port] = await freePorts(1);
  const own = ['--id', 'n0', '--peers', `n0:127.0.0.1:${port}`, '--storage', join(folder, 'n0')];
  const server = await startServer(t, ...own, '-m', module, ...QUIET);
  assert.ok(server.stderr);
  const exit = once(server, 'exit');
  const firstOutput = once(server.stderr, 'data').then(String);
  // Two signals, as with npm. Identical ones could be coalesced.
  for (const signal of ['SIGTERM', 'SIGINT'] as const) server.kill(signal);
  assert.equal(await Promise.race([firstOutput, exit]), 'closes\n');
  await sleep(1_100);
  server.kill('SIGINT');
  assert.deepEqual(await exit, [130, null]);
});

test('--storage overrides the storage directory of a configuration file', async (t) => {
  const folder = await temporaryFolder(t);
  const [port] = await freePorts(1);
  const conf = join(folder, 'ratis.conf');
  await writeFile(conf, `raft.server.storage.dir = ${join(folder, 'elsewhere')}\n`);
  const storage = join(folder, 'data');
  const own = ['--id', 'n0', '-r', `n0:127.0.0.1:${port}`, '--storage', storage, '--conf', conf];
  const server = await startServer(t, ...own, '-m', 'counter', ...QUIET);
  assert.equal(await stopped(server, 'SIGTERM'), 0);
  assert.equal((await readdir(storage)).length, 1);
  assert.deepEqual((await readdir(folder)).sort(), ['data', 'ratis.conf']);
});

test('a timer left by a state machine does not keep a stopped server alive', async (t) => {
  const folder = await temporaryFolder(t);
  const module = join(folder, 'machine.mjs');
  await writeFile(module, `${USER_MODULE}setInterval(() => undefined, 1000);`);
  const [port] = await freePorts(1);
  const own = ['--id', 'n0', '--peers', `n0:127.0.0.1:${port}`, '--storage', join(folder, 'n0')];
  const server = await startServer(t, ...own, '-m', module, ...QUIET);
  assert.equal(await stopped(server, 'SIGTERM'), 0);
});

test('serves arithmetic, whose client assigns and reads', async (t) => {
  const folder = await temporaryFolder(t);
  const [port] = await freePorts(1);
  const peers = ['--peers', `n0:127.0.0.1:${port}`];
  const own = ['--id', 'n0', ...peers, '--storage', join(folder, 'n0'), '-m', 'arithmetic'];
  await startServer(t, ...own, ...QUIET);
  const assign = (name: string, value: string) =>
    kontikiProcess('arithmetic', 'assign', '--name', name, '--value', value, ...peers);
  assert.equal((await assign('a', '2.5')).out, 'a=2.5\n');
  assert.equal((await assign('b', '-a')).out, 'b=-2.5\n');
  assert.equal((await assign('c', 'a - b')).out, 'c=5\n');
  const get = ['arithmetic', 'get', ...peers, '--name'];
  assert.deepEqual(await kontikiProcess(...get, 'c'), { code: 0, out: 'c=5\n', err: '' });
  for (const missing of [await kontikiProcess(...get, 'd'), await assign('c', 'd+a')]) {
    assert.equal(missing.code, 1);
    assert.match(missing.err, /^kontiki arithmetic [a-z]+: .*Undefined variable "d"\n$/m);
  }
  assert.equal((await kontikiProcess(...get, 'c', '--server', 'n0')).out, 'c=5\n');
});

test('reports that a port is in use', async (t) => {
  const folder = await temporaryFolder(t);
  const holder = createServer().listen(0, '127.0.0.1');
  await once(holder, 'listening');
  t.after(() => holder.close());
  const address = holder.address();
  assert.ok(typeof address === 'object' && address !== null);
  const peers = `n0:127.0.0.1:${address.port}`;
  const own = ['--id', 'n0', '--peers', peers, '--storage', join(folder, 'n0'), '-m', 'counter'];
  assert.deepEqual(await kontikiProcess('server', ...own, ...QUIET), {
    code: 1,
    out: '',
    err:
      `kontiki server: cannot listen on 127.0.0.1:${address.port}: ` +
      'address already in use (EADDRINUSE)\n',
  });
});

test('reports that another process holds the storage lock', async (t) => {
  const folder = await temporaryFolder(t);
  const [first, second] = await freePorts(2);
  const storage = ['--storage', join(folder, 'n0'), '-m', 'counter', ...QUIET];
  const server = await startServer(t, '--id', 'n0', '--peers', `n0:127.0.0.1:${first}`, ...storage);
  const other = ['--id', 'n0', '--peers', `n0:127.0.0.1:${second}`, ...storage];
  const { code, out, err } = await kontikiProcess('server', ...other);
  assert.equal(code, 1);
  assert.equal(out, '');
  assert.match(
    err,
    new RegExp(
      `^kontiki server: .*/02511d47-[^ ]* is locked, last by ${server.pid}@.*: stop it, .*\\n$`,
    ),
  );
});

test('reports which segment is corrupt, and where', async (t) => {
  const folder = await temporaryFolder(t);
  const [port] = await freePorts(1);
  const peers = ['--peers', `n0:127.0.0.1:${port}`];
  const storage = ['--storage', join(folder, 'n0'), '-m', 'counter', ...QUIET];
  const own = ['--id', 'n0', ...peers, ...storage];
  const server = await startServer(t, ...own);
  await kontikiProcess('counter', 'increment', '-n', '5', ...peers);
  await stopped(server, 'SIGTERM');
  const current = join(folder, 'n0', '02511d47-d67c-49a3-9011-abb3109a44c1', 'current');
  const segment = (await readdir(current)).find((name) => name.startsWith('log_'));
  assert.ok(segment !== undefined);
  const bytes = await readFile(join(current, segment));
  bytes[20] = (bytes[20] ?? 0) ^ 0xff;
  await writeFile(join(current, segment), bytes);
  const { code, out, err } = await kontikiProcess('server', ...own);
  assert.equal(code, 1);
  assert.equal(out, '');
  assert.match(
    err,
    new RegExp(`^kontiki server: .*${segment} at byte 8 is corrupt: .*storage check.*\\n$`),
  );
});

test('a client with the wrong CA and one without TLS get a clear error', async (t) => {
  const folder = await temporaryFolder(t);
  const [port] = await freePorts(1);
  const peers = ['--peers', `n0:127.0.0.1:${port}`];
  await mkdir(join(folder, 'n0'));
  const good = await tlsOptions(folder, 'good');
  const bad = await tlsOptions(folder, 'bad');
  const own = ['--id', 'n0', ...peers, '--storage', join(folder, 'n0'), '-m', 'counter', ...QUIET];
  await startServer(t, ...own, ...good);
  const get = ['counter', 'get', ...peers];
  assert.equal((await kontikiProcess(...get, ...good)).out, '0\n');
  // Long enough for a busy machine to connect.
  get.push('--timeout', '10');
  const [stranger, plain] = await Promise.all([
    kontikiProcess(...get, ...bad),
    kontikiProcess(...get),
  ]);
  assert.equal(stranger.code, 1);
  const [hint, last] = stranger.err.split('\n');
  assert.match(hint ?? '', /^no reply yet, trying for 10 s/);
  assert.match(last ?? '', /^kontiki counter get: no reply within 10 s: .*certificate/);
  assert.equal(plain.code, 1);
  assert.match(plain.err, /\nkontiki counter get: no reply within 10 s: [^\n]*TLS[^\n]*\n$/);
});

test('a server that closes itself after a long pause exits with a one-line error', async (t) => {
  const folder = await temporaryFolder(t);
  const [port] = await freePorts(1);
  const own = ['--id', 'n0', '--peers', `n0:127.0.0.1:${port}`, '--storage', join(folder, 'n0')];
  const limit = ['-D', 'raft.server.close.threshold=500ms', '--log-level', 'warn'];
  const module = join(folder, 'machine.mjs');
  await writeFile(module, `${USER_MODULE}setInterval(() => undefined, 1000);`);
  const server = await startServer(t, ...own, '-m', module, ...limit);
  let err = '';
  server.stderr?.on('data', (data: Buffer) => (err += data.toString()));
  const closed = once(server, 'close');
  server.kill('SIGSTOP');
  setTimeout(() => server.kill('SIGCONT'), 1500);
  assert.deepEqual(await closed, [1, null]);
  assert.match(err, /was paused for \d+ ms.*\nkontiki server: the server closed itself; [^\n]*\n$/);
});
