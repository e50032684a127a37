/** The service of `examples/orders` is bundled, and goes through its releases under load. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { build } from 'esbuild';
import { eventually, findFreePorts } from 'kontiki/testing';
import { REPOSITORY } from '../../scripts/lib/files.mjs';

const EXAMPLE = join(REPOSITORY, 'examples/orders');
const DRIVER = process.env.KONTIKI_BETTER_SQLITE ?? 'node:sqlite';
const WAIT_MS = 120_000;
const PROBE_MS = 100;

/** As in deploy/kubernetes.yaml, only the volume can be written. Only this process sees that. */
const READ_ONLY = `set -e; mount --bind "$DATA" "$DATA"
  for path in /var/tmp /usr/tmp /tmp; do
    if [ -d $path ]; then mount --rbind $path $path; mount -o remount,bind,ro $path; fi
  done
  cd /tmp; unset TMPDIR SQLITE_TMPDIR; exec "$@"`;
const UNSHARE = process.getuid?.() === 0 ? '-m' : '-rm';
const canMount = spawnSync('unshare', [UNSHARE, 'mount', '--bind', '/tmp', '/tmp']).status === 0;

/** The mistake of a team with one schema file: version 1 gets the columns of version 2. */
const SHARED_SCHEMA = {
  name: 'shared-schema',
  setup: ({ onResolve }) =>
    onResolve({ filter: /^\.\/schema\.js$/ }, () => ({ path: join(EXAMPLE, 'v2/schema.ts') })),
};

async function bundle(folder) {
  symlinkSync(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'), 'junction');
  cpSync(join(EXAMPLE, 'drizzle'), join(folder, 'drizzle'), { recursive: true });
  for (const [name, entry, plugins] of [
    ['first', 'release-1.ts', []],
    ['faulty', 'release-2.ts', [SHARED_SCHEMA]],
    ['second', 'release-2.ts', []],
  ]) {
    const paths = { entryPoints: [join(EXAMPLE, entry)], outfile: join(folder, `${name}.mjs`) };
    await build({ ...paths, bundle: true, platform: 'node', format: 'esm', plugins });
  }
}

class Pod {
  isReady = false;

  constructor(folder, env) {
    this.folder = folder;
    this.env = { ...process.env, ...env, SQLITE_DRIVER: DRIVER, DRAIN_MS: '2000' };
    mkdirSync(env.DATA);
  }

  start(release) {
    const command = [process.execPath, '--no-warnings', join(this.folder, `${release}.mjs`)];
    if (canMount) command.unshift('unshare', UNSHARE, 'sh', '-c', READ_ONLY, 'sh');
    const options = { env: this.env, stdio: ['ignore', 'ignore', 'inherit'] };
    this.child = spawn(command[0], command.slice(1), options);
    this.exited = once(this.child, 'exit');
  }

  async replace(release) {
    this.child.kill('SIGTERM');
    assert.deepEqual(await this.exited, [0, null]);
    await this.probe();
    this.start(release);
  }

  async call(method, path, body) {
    const init = { method, body: JSON.stringify(body), headers: { connection: 'close' } };
    const response = await fetch(`http://127.0.0.1:${this.env.PORT}${path}`, init);
    return { status: response.status, body: await response.json() };
  }

  /** Resolves to undefined while nothing listens. */
  async probe() {
    const { status } = await this.call('GET', '/readyz').catch(() => ({}));
    this.isReady = status === 200;
    return status;
  }

  whenReady() {
    return eventually(`${this.env.MEMBER} is ready`, () => this.isReady, WAIT_MS);
  }
}

/** A load balancer with its probes, and customers who read each order back at any process. */
function startLoad(pods) {
  const load = { items: new Map(), failures: [], isOn: true };
  let turn = 0;
  const nextPod = () =>
    eventually(
      'a process is ready',
      () => {
        const ready = pods.filter(({ isReady }) => isReady);
        return ready[turn++ % ready.length];
      },
      WAIT_MS,
    );
  const order = async (email) => {
    const item = `item ${turn} of ${email}`;
    const placed = await (await nextPod()).call('POST', '/orders', { email, item });
    assert.equal(placed.status, 200, placed.body.error);
    assert.ok(!load.items.has(placed.body.id), `the id ${placed.body.id} is given twice`);
    load.items.set(placed.body.id, item);
    const { body } = await (await nextPod()).call('GET', `/orders/${placed.body.id}`);
    assert.deepEqual([body.orders?.item, body.customers?.email], [item, email], body.error);
  };
  const repeat = async (pauseMs, step) => {
    for (; load.isOn; await sleep(pauseMs))
      await step().catch((error) => load.failures.push(String(error.cause ?? error)));
  };
  const loops = [
    ...pods.map((pod) => repeat(PROBE_MS, () => pod.probe())),
    ...['a', 'b', 'c', 'd'].map((name) => repeat(20, () => order(`${name}@example.com`))),
  ];
  load.more = (count) => {
    const wanted = load.items.size + count;
    return eventually(`${wanted} orders`, () => load.items.size >= wanted, WAIT_MS);
  };
  load.stop = () => {
    load.isOn = false;
    return Promise.all(loops);
  };
  return load;
}

test('the example compiles under strict TypeScript', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-orders-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const config = {
    extends: join(REPOSITORY, 'tsconfig.verify.json'),
    compilerOptions: { rootDir: REPOSITORY, typeRoots: [join(REPOSITORY, 'node_modules/@types')] },
    include: [EXAMPLE],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const compiler = join(REPOSITORY, 'node_modules/@typescript/native/bin/tsc');
  const { status, stdout } = spawnSync(process.execPath, [compiler, '-p', folder]);
  assert.equal(status, 0, String(stdout));
});

test('a faulty release stops at its first process, and a good one fails no request', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-orders-'));
  if (!canMount) t.diagnostic('the temporary folders stay writable, because unshare is refused');
  await bundle(folder);
  const ports = await findFreePorts(6);
  const PEERS = [0, 1, 2].map((i) => `n${i}:127.0.0.1:${ports[i]}`).join();
  const pods = [0, 1, 2].map(
    (i) => new Pod(folder, { PEERS, MEMBER: `n${i}`, PORT: ports[3 + i], DATA: `${folder}/n${i}` }),
  );
  for (const pod of pods) pod.start('first');
  const load = startLoad(pods);
  t.after(async () => {
    const stopped = load.stop();
    await Promise.all(pods.map(({ child, exited }) => child.kill('SIGKILL') && exited));
    await stopped;
    rmSync(folder, { recursive: true, force: true });
  });
  for (const pod of pods) await pod.whenReady();
  await load.more(100);
  const [first] = pods;

  await first.replace('faulty');
  await eventually('it listens', async () => (await first.probe()) !== undefined, WAIT_MS);
  for (let round = 0; round < 10; round++) {
    await load.more(20);
    assert.equal(await first.probe(), 503);
  }
  await first.replace('first');
  await first.whenReady();

  for (const pod of pods) {
    await pod.replace('second');
    await pod.whenReady();
    await load.more(50);
    const { status } = await pod.call('POST', '/orders/1/ship');
    assert.equal(status, pod === pods.at(-1) ? 200 : 503);
  }
  await load.more(50);
  await load.stop();
  assert.deepEqual(load.failures, []);
  for (const pod of pods) {
    assert.equal(await pod.probe(), 200);
    assert.deepEqual((await pod.call('GET', '/count')).body, { orders: load.items.size });
  }
  for (const [id, item] of load.items)
    assert.equal((await pods[id % 3].call('GET', `/orders/${id}`)).body.orders.item, item);
  assert.equal((await first.call('POST', '/orders', { email: 'none' })).status, 400);
  t.diagnostic(`${load.items.size} orders`);
});
