import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import {
  freePorts,
  kontikiProcess,
  startServer,
  stopped,
  temporaryFolder,
} from './cli.test-support.js';
import { parseBySchema } from './schemas.test-support.js';

const CLI = fileURLToPath(new URL('run.js', import.meta.url));

/** Starts a store server, and returns a function that runs commands against it. */
async function startStore(t: TestContext) {
  const [port] = await freePorts(1);
  const peers = ['--peers', `n0:127.0.0.1:${port}`];
  const storage = join(await temporaryFolder(t), 'n0');
  const own = ['--id', 'n0', '--storage', storage, '-m', 'store', '--log-level', 'debug'];
  const server = await startServer(t, ...own, ...peers);
  // The server must keep running when nothing reads its output.
  server.stderr?.destroy();
  server.stdout?.destroy();
  const run = (...args: string[]) => kontikiProcess(...args, ...peers);
  return { peers, run };
}

test('the store is read, written and watched', async (t) => {
  const { run, peers } = await startStore(t);
  const put = await run('kv', 'put', 'a/1', 'one');
  assert.match(put.out, /^\d+\n$/, put.err);
  const revision = put.out.trim();
  assert.equal((await run('kv', 'get', 'a/1')).out, 'one\n');
  const stale = await run('kv', 'put', 'a/1', 'two', '--if-revision', '0');
  assert.deepEqual([stale.code, stale.err], [1, 'kontiki kv put: a/1 does not have revision 0\n']);
  assert.equal((await run('kv', 'put', 'a/1', 'two', '--if-revision', revision)).code, 0);
  assert.equal((await run('kv', 'list', 'a/')).out, 'a/1\ttwo\n');
  const watch = ['kv', 'watch', 'a/', '--prefix', '--after', revision, '--count', '2', '--json'];
  const watching = run(...watch);
  assert.equal((await run('kv', 'delete', 'a/1')).code, 0);
  const changes = (await watching).out
    .trim()
    .split('\n')
    .map((line) => parseBySchema<{ kind: string; value?: string }>('kv', line));
  assert.deepEqual(
    changes.map(({ kind, value }) => [kind, value]),
    [
      ['put', 'two'],
      ['delete', undefined],
    ],
  );
  assert.equal((await run('kv', 'get', 'a/1')).code, 1);
  const bytes = Buffer.from([0xef, 0xbb, 0xbf, 0, 0xff, 0x0a]);
  const kv = (args: string[], input?: Buffer) =>
    spawnSync(process.execPath, [CLI, 'kv', ...args, ...peers], { input }).stdout;
  kv(['put', 'bytes', '-'], bytes);
  assert.deepEqual(kv(['get', 'bytes']), bytes);
  await run('kv', 'delete', 'bytes');
  for (const command of ['put', 'get', 'list', 'delete']) {
    const { out } = await run('kv', command, 'b', ...(command === 'put' ? ['c'] : []), '--json');
    assert.equal(parseBySchema<{ key: string }>('kv', out).key, 'b');
  }

  const bench = ['bench', '--seconds', '1', '--in-flight', '2'];
  const loaded = await run(...bench, '--kv');
  assert.match(loaded.out, /^\d+ writes\/s of \d+ bytes, 2 in flight, 0 failed\n/, loaded.err);
  const useless = await run(...bench, '--raftGroup', 'demoRaftGroup123');
  assert.equal(useless.code, 1);
  assert.match(useless.err, /the first request failed: .+ needs --kv\n$/);
});

test('commands run under a lock, one at a time', async (t) => {
  const { peers, run } = await startStore(t);
  const script = 'process.exit(Number(process.env.KONTIKI_LOCK_TOKEN) > 0 ? 7 : 1)';
  const locked = await kontikiProcess(
    'lock',
    'job',
    ...peers,
    '--',
    process.execPath,
    '-e',
    script,
  );
  assert.deepEqual([locked.code, locked.err], [7, '']);
  const nested = ['lock', 'job', ...peers, '--'];
  const inner = [process.execPath, CLI, 'lock', 'job', '--try', ...peers, '--', process.execPath];
  const refused = await kontikiProcess(...nested, ...inner);
  assert.match(refused.err, /kontiki lock: the lock job is already held/);
  assert.equal(refused.code, 1);

  // The holder renews rarely, and runs for longer than --timeout.
  const end = join(await temporaryFolder(t), 'end');
  const waiting = 'setInterval(() => fs.existsSync(process.argv[1]) && process.exit(), 50)';
  const long = ['lock', 'long', '--ttl', '60', ...peers];
  const untilEnd = ['--', process.execPath, '-e', waiting, end];
  // A shorter timeout would make the holder report a slow first reply sooner than other commands.
  const holding = kontikiProcess(...long, '--timeout', '6', ...untilEnd);
  const queueLength = async () =>
    (await run('kv', 'list', 'locks/long/')).out.split('\n').length - 1;
  while ((await queueLength()) < 1);
  const enough = sleep(6_500);
  const waiter = spawn(process.execPath, [CLI, ...long, ...untilEnd], { stdio: 'ignore' });
  while ((await queueLength()) < 2);
  assert.equal(await stopped(waiter, 'SIGTERM'), 143);
  assert.equal(await queueLength(), 1, 'nobody waits for the end of its lease');
  await enough;
  await writeFile(end, '');
  assert.deepEqual(await holding, { code: 0, out: '', err: '' });
});

test('store commands fail immediately if the group runs a different state machine', async (t) => {
  const [port] = await freePorts(1);
  const peers = ['--peers', `n0:127.0.0.1:${port}`];
  const storage = join(await temporaryFolder(t), 'n0');
  const group = ['--raftGroup', 'demoRaftGroup123'];
  const own = ['--id', 'n0', '--storage', storage, '-m', 'counter', '--log-level', 'error'];
  await startServer(t, ...own, ...peers, ...group);
  for (const command of [
    ['kv', 'get', 'x'],
    ['kv', 'put', 'x', 'y'],
    ['kv', 'list'],
    ['kv', 'watch', 'x'],
    ['bench', '--kv'],
    ['bench', '--kv', '--read'],
    ['lock', 'job'],
  ]) {
    const program = command[0] === 'lock' ? ['--', 'true'] : [];
    // A long timeout shows that no command waits for it.
    const options = [...peers, '--timeout', '600'];
    const { code, err } = await kontikiProcess(...command, ...options, ...program);
    assert.equal(code, 1, command.join(' '));
    assert.match(
      err,
      /: the state machine of group [-\w]+ is not the key-value store; start the servers/,
    );
  }
});
