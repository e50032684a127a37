import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { configurationPage } from '../config/markdown.js';
import { KEY_NAMES } from '../config/registry.js';
import { kontiki, temporaryFolder } from './cli.test-support.js';
import type { ConfigResult, ShownKey } from './commands/config.js';
import { parseBySchema } from './schemas.test-support.js';

async function shown(...args: string[]): Promise<readonly ShownKey[]> {
  const { code, out, err } = await kontiki('config', '--json', ...args);
  assert.deepEqual({ code, err }, { code: 0, err: '' });
  return parseBySchema<ConfigResult>('config', out).keys;
}

test('config prints every setting with its value, origin and description', async () => {
  const { code, out, err } = await kontiki('config');
  assert.deepEqual({ code, err }, { code: 0, err: '' });
  for (const key of KEY_NAMES) assert.ok(out.includes(`\n${key} `) || out.startsWith(key), key);
  assert.ok(
    out.includes(
      'raft.server.rpc.timeout.min = 150ms  (default)\n' +
        '    Minimum election timeout; the heartbeat interval is half of it.\n' +
        '    duration: >= 1ms\n',
    ),
  );
});

test('config distinguishes the origins file, -D, default and fallback', async (t) => {
  const file = join(await temporaryFolder(t), 'kontiki.conf');
  await writeFile(file, 'raft.server.rpc.timeout.max=2s\nraft.server.rpc.timeout.min=1s\n');
  const keys = await shown('--conf', file, '-D', 'raft.server.rpc.timeout.min=500ms');
  const origins = new Map(keys.map(({ key, value, origin }) => [key, `${value} ${origin}`]));
  assert.equal(keys.length, KEY_NAMES.length);
  assert.equal(origins.get('raft.server.rpc.timeout.max'), `2s ${file}`);
  assert.equal(origins.get('raft.server.rpc.timeout.min'), '500ms -D');
  assert.equal(origins.get('raft.server.rpc.request.timeout'), '3000ms default');
  assert.equal(
    origins.get('raft.server.staging.timeout'),
    '6000ms from raft.server.rpc.timeout.max',
  );
});

test('config filters settings by name, or to those that are set', async () => {
  const watch = await shown('server.watch', 'client.rpc');
  assert.deepEqual(
    watch.map(({ key }) => key),
    [
      'raft.client.rpc.request.timeout',
      'raft.client.rpc.watch.request.timeout',
      'raft.server.watch.element-limit',
      'raft.server.watch.timeout',
      'raft.server.watch.timeout.denomination',
    ],
  );
  const set = await shown('--set', '-D', 'raft.server.watch.timeout=3s');
  assert.deepEqual(
    set.map(({ key, value }) => [key, value]),
    [['raft.server.watch.timeout', '3s']],
  );
  assert.equal((await kontiki('config', '--set')).out, '');
});

test('config warns of a setting that is unknown or has no effect', async () => {
  const unknown = await kontiki('config', 'watch', '-D', 'raft.server.wach.timeout=3s');
  assert.equal(unknown.code, 0);
  assert.equal(
    unknown.err,
    'warning: unknown key raft.server.wach.timeout; did you mean raft.server.watch.timeout?\n',
  );
  const unused = await kontiki('config', '--set', '-D', 'raft.grpc.use-epoll=false');
  assert.match(unused.err, /^warning: raft\.grpc\.use-epoll has no effect: /);
  assert.match(unused.out, /^raft\.grpc\.use-epoll = false {2}\(-D\)\n[\s\S]*\n {4}No effect: /);
});

test('a command exits quietly when its output pipe is closed', async () => {
  const run = fileURLToPath(new URL('./run.js', import.meta.url));
  const child = spawn(process.execPath, [run, 'config'], { stdio: ['ignore', 'pipe', 'pipe'] });
  child.stdout.destroy();
  let err = '';
  child.stderr.on('data', (data: Buffer) => (err += data.toString()));
  assert.deepEqual(await once(child, 'close'), [0, null]);
  assert.equal(err, '');
});

test('config shows an alias where it is set', async () => {
  const key = 'raft.grpc.server.log-appender.connections';
  const keys = await shown('appender.connections', '-D', `${key}=3`);
  assert.deepEqual(
    keys.map(({ value, origin }) => [value, origin]),
    [
      ['3', '-D'],
      ['3', '-D'],
    ],
  );
});

const REFUSED: readonly (readonly [args: readonly string[], line: RegExp])[] = [
  [['zookeeper'], /^kontiki config: no setting has zookeeper in its name$/],
  [
    ['raft.server.wach.timeout'],
    /^kontiki config: no setting has .* in its name; did you mean raft\.server\.watch\.timeout\?$/,
  ],
  [['--json', '--markdown'], /^kontiki config: --json and --markdown cannot be combined$/],
  [['-D', 'raft.server.watch.timeout=0'], /^kontiki config: raft\.server\.watch\.timeout = 0 is/],
  [
    ['-D', 'raft.server.rpc.timeout.min=1s'],
    /^kontiki config: raft\.server\.rpc\.timeout\.max = 300 and raft\.server\.rpc\.timeout\.min/,
  ],
];

for (const [args, line] of REFUSED) {
  test(`config ${args.join(' ')} is refused in one line`, async () => {
    const { code, out, err } = await kontiki('config', ...args);
    assert.deepEqual({ code, out }, { code: 2, out: '' });
    assert.match(err.trimEnd(), line);
  });
}

test('config --markdown prints the reference page', async () => {
  assert.equal((await kontiki('config', '--markdown')).out, configurationPage());
});

test('config tells a setting that follows the load from one that is set to 0', async () => {
  const key = 'raft.grpc.server.worker-group.size';
  assert.match((await kontiki('config', key)).out, /size not set, follows the load {2}\(default\)/);
  const { out } = await kontiki('config', key, '-D', `${key}=0`);
  assert.match(out, /size = 0 .*default: follows the load/s);
  const ofStreams = await kontiki('config', 'raft.netty.dataStream.client.worker-group.size');
  assert.match(ofStreams.out, /size not set, follows the load/);
});
