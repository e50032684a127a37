/** The recipes on servers in processes of their own, which are killed and frozen. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { SeededRandom } from '../../common/seeded-random.js';
import { eventually } from '../../testing/eventually.js';
import { ProcessCluster } from '../../testing/process/index.js';
import { StoreClient } from '../index.js';
import { ElectionTrial } from './election-trial.test-support.js';
import { ItemTrial } from './item-trial.test-support.js';
import { LockTrial } from './lock-trial.test-support.js';
import { QueueTrial } from './queue-trial.test-support.js';
import { WatchTrial } from './watch-trial.test-support.js';

const COMMAND = fileURLToPath(new URL('../../../bin/kontiki.cjs', import.meta.url));
const ROUNDS = 6;
const CLIENTS = 2;
const PAUSE_MS = 1_000;
/** Leadership must last for a few calls. */
const LEADERSHIP_MS = 3_000;
/** Election timeouts longer than the scheduling delays of a busy machine. */
const PROPERTIES = {
  'raft.server.rpc.timeout.min': '500ms',
  'raft.server.rpc.timeout.max': '1s',
  'raft.server.snapshot.auto.trigger.enabled': 'true',
  'raft.server.snapshot.auto.trigger.threshold': '200',
};

/** Kills or pauses one server after another, mostly the leader. */
async function injectFaults(cluster: ProcessCluster, random: SeededRandom): Promise<void> {
  for (let round = 0; round < ROUNDS; round++) {
    const leader = await cluster.waitForLeader();
    const id = random.chance(70) ? leader : (random.pick(cluster.peers)?.id ?? leader);
    const isKill = round % 2 === 0;
    if (isKill) await cluster.killServer(id);
    else cluster.freezeServer(id);
    await sleep(random.below(2 * PAUSE_MS));
    if (isKill) await cluster.startServer(id);
    else cluster.thawServer(id);
    await sleep(random.below(PAUSE_MS));
  }
}

test('all recipes keep their guarantees while servers fail', async (t) => {
  await using cluster = await ProcessCluster.start({
    stateMachine: 'store',
    properties: PROPERTIES,
  });
  const clients = Array.from({ length: 5 * CLIENTS + 1 }, () => cluster.client());
  // Otherwise the clients would retry forever after a failure.
  t.after(() => Promise.all(clients.map((client) => client.close())));
  const [first, ...stores] = clients.map((client) => new StoreClient(client));
  assert.ok(first !== undefined);
  const trials = [
    new ItemTrial(() => performance.now()),
    new WatchTrial(first),
    new LockTrial(),
    new ElectionTrial([first, first], LEADERSHIP_MS),
    new QueueTrial(),
  ];
  let isOver = false;
  const workers = stores.map((store, i) => trials[i % trials.length]?.play(store, () => isOver));
  const ended = Promise.all(workers);
  const seed = Date.now() % 1_000_000;
  t.diagnostic(`seed ${seed}`);
  await Promise.race([injectFaults(cluster, new SeededRandom(seed)), ended]);
  // On a busy machine, some trials make no progress while servers fail.
  const haveWorked = eventually('all have worked', () => trials.every(({ count }) => count > 0));
  await Promise.race([haveWorked, ended]);
  isOver = true;
  await ended;
  for (const trial of trials) {
    await trial.judge(first);
    t.diagnostic(`${trial.constructor.name}: ${trial.count}`);
    assert.ok(trial.count > 0);
  }
  assert.deepEqual(cluster.failures, []);
});

/** Starts a lock holder, and returns it with the token that its command printed. */
async function startHolder(cluster: ProcessCluster) {
  // On a busy machine the lock may be lost before the command has started.
  for (let ttlSeconds = 1; ; ttlSeconds *= 2) {
    const holder = lockedCommand(cluster, ttlSeconds);
    let errors = '';
    holder.stderr.on('data', (data) => {
      errors += data;
    });
    const ended = once(holder, 'close');
    const lines = createInterface({ input: holder.stdout });
    const token = await Promise.race([once(lines, 'line'), ended.then(() => undefined)]);
    if (token !== undefined) {
      return { holder, token: Number(token[0]), ended, errorsOf: () => errors };
    }
    assert.match(errors, /the (lock was|lease \d+ is) lost/);
  }
}

/** `kontiki lock` with a command that prints its token and keeps running. */
function lockedCommand(cluster: ProcessCluster, ttlSeconds: number) {
  const peers = cluster.peers.map(({ id, address }) => `${id}:${address}`).join();
  const script = 'console.log(process.env.KONTIKI_LOCK_TOKEN); setInterval(() => {}, 1000)';
  const options = [
    '--ttl',
    `${ttlSeconds}`,
    '--peers',
    peers,
    '--raftGroup',
    cluster.group.groupId.uuid,
  ];
  return spawn(
    process.execPath,
    [COMMAND, 'lock', 'job', ...options, '--', process.execPath, '-e', script],
    { stdio: ['ignore', 'pipe', 'pipe'] },
  );
}

test('a holder that is paused past its TTL has the lower token, and notices the loss', async () => {
  await using cluster = await ProcessCluster.start({ stateMachine: 'store', tls: false });
  const { holder, token, ended, errorsOf } = await startHolder(cluster);
  try {
    holder.kill('SIGSTOP');
    await using client = cluster.client();
    await using lock = await new StoreClient(client).lock('job');
    assert.ok(lock.token > token, `${lock.token} after ${token}`);
    holder.kill('SIGCONT');
    assert.deepEqual(await ended, [1, null]);
    assert.match(errorsOf(), /the lock was lost/);
    assert.ok(lock.isHeld);
  } finally {
    holder.kill('SIGKILL');
  }
});
