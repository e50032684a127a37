import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmod } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePorts, stopped, temporaryFolder } from './cli.test-support.js';

const RUN = fileURLToPath(new URL('./run.js', import.meta.url));
/** The limit does not bind root, and it counts all processes of a user. So this one has none. */
const USER = { uid: 2_000_000 + process.pid, gid: 2_000_000 + process.pid };
const canLimit = () =>
  process.platform === 'linux' &&
  process.getuid?.() === 0 &&
  spawnSync('prlimit', [process.execPath, '--check', RUN], USER).status === 0;

test('a server under any limit on tasks either serves or names that limit', {
  skip: !canLimit() && 'needs Linux, root, prlimit, and a checkout that others can read',
}, async (t) => {
  const outcomes = new Set<string>();
  // Node and a thread pool of 4 take 11 tasks. Each limit refuses another thread or process.
  for (let tasks = 11; tasks <= 18; tasks++) {
    const folder = await temporaryFolder(t);
    await chmod(folder, 0o777);
    const [port] = await freePorts(1);
    const args = [
      ...[`--nproc=${tasks}`, process.execPath, RUN, 'server', '--id', 'n0', '-m', 'counter'],
      ...['--peers', `n0:127.0.0.1:${port}`, '--storage', folder],
      ...['-D', 'raft.grpc.server.worker-group.size=16'],
    ];
    const server = spawn('prlimit', args, {
      ...USER,
      env: { ...process.env, UV_THREADPOOL_SIZE: '4' },
    });
    t.after(() => server.kill('SIGKILL'));
    const closed = once(server, 'close');
    let log = '';
    server.stderr.on('data', (chunk) => {
      log += chunk;
    });
    let isReady = false;
    for await (const line of createInterface({ input: server.stdout })) {
      isReady = line.startsWith('ready ');
      if (isReady) break;
    }
    if (isReady) assert.equal(await stopped(server, 'SIGTERM'), 0, log);
    server.stdout.resume();
    await closed;
    assert.equal(log.match(/limits? on tasks/g)?.length, 1, `with ${tasks} tasks: ${log}`);
    outcomes.add(isReady ? 'serves' : `exits with ${server.exitCode}`);
  }
  outcomes.delete('serves');
  assert.deepEqual([...outcomes], ['exits with 1']);
});
