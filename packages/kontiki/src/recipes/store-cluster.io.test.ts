/** The recipes with three servers, whose leader is killed or changed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidArgumentError } from '../common/errors.js';
import { AlreadyClosedException, StateMachineException } from '../protocol/exceptions.js';
import { createDeferred } from '../runtime/deferred.js';
import { nodeRuntime } from '../runtime/index.js';
import { eventually } from '../testing/eventually.js';
import { MiniCluster } from '../testing/mini-cluster.js';
import {
  type Delivery,
  DeliveryLostError,
  HeldLock,
  HistoryCompactedError,
  LeaseLostError,
  StoreClient,
  StoreStateMachine,
} from './index.js';
import { enqueue, waitUntilFirst } from './wait-queue.js';

/** A TTL long enough for a holder to keep its lock on a busy machine. */
const LASTING = { ttlMs: 60_000 };

function startCluster(): Promise<MiniCluster> {
  return MiniCluster.start({
    stateMachine: (_id, _group, { fileSystem }) => new StoreStateMachine({ fs: fileSystem }),
  });
}

test('stores, compares, lists and deletes; rejects invalid requests', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const created = await store.create('a/1', 'one');
  assert.equal(created?.text(), 'one');
  const written = await store.transaction({ do: [{ put: 'x', value: '1' }, { delete: 'x' }] });
  assert.equal(written.results[0]?.items[0]?.text(), '1');
  assert.equal(await store.create('a/1', 'again'), undefined);
  assert.equal(await store.compareAndSet('a/1', created.revision + 1, 'no'), undefined);
  assert.equal((await store.compareAndSet('a/1', created.revision, '{"n":1}'))?.version, 2);
  assert.deepEqual((await store.get('a/1'))?.json(), { n: 1 });
  await Promise.all(['a/2', 'a/3', 'b'].map((key) => store.put(key, key)));
  const keys: string[] = [];
  for await (const { key } of store.entries('a/', { reverse: true })) keys.push(key);
  assert.deepEqual(keys, ['a/3', 'a/2', 'a/1']);
  assert.equal(await store.delete('b', { revision: 1 }), false);
  assert.equal(await store.delete('b'), true);
  assert.equal(await store.deletePrefix('a/'), 3);
  assert.deepEqual((await store.list('')).items, []);
  await assert.rejects(store.put('', 'x'), StateMachineException);
  const unreadable = new Uint8Array(16 << 20);
  await assert.rejects(store.put('x', unreadable), /is too large: the limit is/);
  await assert.rejects(store.lease(1), StateMachineException);
});

test('a watch misses nothing while leaders change and servers restart', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const { revision } = await store.put('n/0', '0');
  const seen: string[] = [];
  const watching = (async () => {
    for await (const change of store.watch('n/', { prefix: true, after: revision })) {
      seen.push(`${change.kind} ${change.item?.text() ?? change.key}`);
      if (change.kind === 'delete') return;
    }
  })();
  for (let i = 1; i <= 6; i++) {
    await store.put(`n/${i % 2}`, String(i));
    if (i === 2) await cluster.restartServer(await cluster.killLeader());
    if (i === 4) await cluster.changeLeader();
  }
  await store.delete('n/1');
  await watching;
  assert.deepEqual(seen, [...[1, 2, 3, 4, 5, 6].map((i) => `put ${i}`), 'delete n/1']);
  const ofLostLog = store.watch('n/', { prefix: true, after: 1_000_000 }).next();
  await assert.rejects(ofLostLog, HistoryCompactedError);
});

test('a lock has one holder at a time, with growing tokens; a dead one loses it', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const first = await store.lock('job', { ...LASTING, value: 'me' });
  assert.equal(await store.tryLock('job'), undefined);
  const order: string[] = [];
  const others = ['second', 'third'].map(async (name) => {
    await using lock = await store.lock('job', LASTING);
    order.push(name);
    assert.ok(lock.isHeld);
    return lock.token;
  });
  const giveUp = new AbortController();
  const impatient = store.lock('job', { signal: giveUp.signal });
  giveUp.abort(new Error('no time'));
  await assert.rejects(impatient, /no time/);
  assert.deepEqual(order, []);
  await first.release();
  assert.ok(first.signal.aborted && !first.isHeld);
  const tokens = await Promise.all(others);
  assert.ok(tokens.every((token) => token > first.token));
  assert.equal(new Set(tokens).size, 2);

  const dying = cluster.client();
  const lost = await new StoreClient(dying).lock('job', { ttlMs: 1_000 });
  await dying.close();
  const heir = await store.lock('job');
  assert.ok(heir instanceof HeldLock && heir.token > lost.token);
  assert.equal(lost.isHeld, false, 'the holder knows before the next one has it');
  await heir.release();
});

test('waiters survive more writes than the change history holds', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const first = await store.lock('job', LASTING);
  const next = store.lock('job', LASTING);
  const message = store.queue('mail').consumer().receive();
  for (let i = 0; i < 11; i++) {
    const operations = Array.from({ length: 1_000 }, (_, n) => ({ put: `busy/${n}`, value: '' }));
    await store.transaction({ do: operations });
  }
  await store.queue('mail').send('hello');
  await (await message).acknowledge();
  await first.release();
  await (await next).release();
});

test('a watch gets a reply before a short request timeout expires', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client, { requestTimeoutMs: 400 });
  const asked: number[] = [];
  const read = store.read.bind(store);
  store.read = (query, options) => {
    if (query?.case === 'watch') asked.push(query.value.waitMs ?? 0);
    return read(query, options);
  };
  const change = store.watch('a').next();
  await eventually('it asks again', () => asked.length > 1);
  await store.put('a', '');
  await change;
  assert.deepEqual([...new Set(asked)], [200]);
  assert.equal(new StoreClient(client, { requestTimeoutMs: 60_000 }).watchMs, 1_500);
});

test('names may contain slashes, and nested names do not interfere', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  await using inner = await store.lock('job/0', LASTING);
  await using outer = await store.tryLock('job', LASTING);
  assert.ok(inner.isHeld && outer?.isHeld);
  await store.queue('mail/messages').send('not for mail');
  await store.queue('mail').send('for mail');
  await using consumer = store.queue('mail').consumer();
  assert.equal(Buffer.from((await consumer.receive()).value).toString(), 'for mail');
  await assert.rejects(store.lock(''), InvalidArgumentError);
});

test('an election names one leader, and the next one when it resigns', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const election = store.election('scheduler');
  const leadership = await election.campaign('host-1');
  const next = election.campaign('host-2');
  const seen: (string | undefined)[] = [];
  for await (const leader of election.observe()) {
    seen.push(leader?.text());
    if (seen.length === 1) await leadership.proclaim('host-1:80');
    if (seen.length === 2) await leadership.resign();
    if (leader?.text() === 'host-2') break;
  }
  assert.deepEqual(seen.filter(Boolean), ['host-1', 'host-1:80', 'host-2']);
  await assert.rejects(leadership.proclaim('too late'), LeaseLostError);
  await (await next).resign();
  assert.equal(await election.leader(), undefined);

  // A leader whose item was deleted cannot get back ahead of the next one.
  const removed = await election.campaign('host-3');
  const elected = election.campaign('host-4');
  await store.delete((await election.leader())?.key ?? '');
  await elected;
  await assert.rejects(removed.proclaim('host-3, again'), LeaseLostError);
  assert.equal((await election.leader())?.text(), 'host-4');
});

test('an aborted lock waiter leaves the wait queue before its client is closed', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const held = await store.lock('job', LASTING);
  const waiting = new AbortController();
  const second = store.lock('job', { ...LASTING, signal: waiting.signal });
  while ((await store.list('locks/job/')).items.length < 2);
  waiting.abort(new Error('enough'));
  await assert.rejects(second, /enough/);
  await store.settled();
  assert.equal((await store.list('locks/job/')).items.length, 1);
  await held.release();
});

test('a lock is not granted if its lease expired during the acquisition', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const runtime = nodeRuntime();
  // Time jumps right after the lease is granted, as in a process pause.
  let jumpMs = 0;
  const clock = { ...runtime.clock, nowMs: () => runtime.clock.nowMs() + jumpMs };
  const store = new StoreClient(client, {
    runtime: { ...runtime, clock },
    onAnswer: () => {
      replies++;
      if (replies === 3) jumpMs = 2 * LASTING.ttlMs;
    },
  });
  let replies = 0;
  await assert.rejects(store.tryLock('job', LASTING), LeaseLostError);
  jumpMs = 0;
  replies = 0;
  const lock = await store.lock('other', LASTING);
  assert.ok(lock.isHeld, 'it has enqueued again');
  await lock.release();
  await store.settled();
  assert.deepEqual((await store.list('locks/')).items, []);
});

test('a waiter that loses its queue position enqueues again', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const held = await store.lock('job', LASTING);
  const waiting = store.lock('job', LASTING);
  const line = () => store.list('locks/job/');
  const place = await eventually('it waits', async () => (await line()).items[1]);
  await store.delete(place.key);
  await held.release();
  await using lock = await waiting;
  assert.ok(lock.token > place.createdRevision);
});

test('a lock holder or leader is notified when its item is deleted', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const lock = await store.lock('job', { ttlMs: 9_000 });
  const leadership = await store.election('job', { ttlMs: 9_000 }).campaign('host-1');
  await store.delete((await store.list('locks/job/')).items[0]?.key ?? '');
  await store.delete((await store.election('job').leader())?.key ?? '');
  await eventually('both are notified', () => lock.signal.aborted && leadership.signal.aborted);
  assert.match(String(lock.signal.reason), /its item was deleted/);
});

test('a queue position created by a write whose reply was lost is adopted', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  await using lease = await store.lease(LASTING.ttlMs);
  const take = () => enqueue(store, 'locks/job/', '', lease, lease.signal);
  const [first, second] = [await take(), await take()];
  assert.deepEqual(await waitUntilFirst(store, 'locks/job/', second, lease, lease.signal), first);
});

test('an aborted receive does not wait for the servers', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const queue = store.queue('mail');
  await queue.send('hello');
  const consumer = queue.consumer();
  const transact = store.transaction.bind(store);
  const servers = createDeferred();
  store.transaction = async (...args) => {
    await servers.promise;
    return await transact(...args);
  };
  const enough = new AbortController();
  const message = consumer.receive({ signal: enough.signal });
  setTimeout(() => enough.abort(new Error('enough')), 50);
  await assert.rejects(message, /enough/);
  servers.resolve();
  const delivery = await consumer.receive();
  assert.equal(new TextDecoder().decode(delivery.value), 'hello');
  await delivery.acknowledge();
  await consumer.close();
});

test('a message is redelivered when the reply to its claim is lost', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const queue = store.queue('mail');
  await queue.send('hello');
  const consumer = queue.consumer(LASTING);
  const transact = store.transaction.bind(store);
  const loseReply: typeof transact = async (...args) => {
    store.transaction = transact;
    await transact(...args);
    throw new Error('the reply is lost');
  };
  store.transaction = loseReply;
  await assert.rejects(consumer.receive(), /the reply is lost/);
  await using other = queue.consumer(LASTING);
  assert.equal((await other.receive()).attempt, 2);

  // The same applies when a message claimed after an abort cannot be released.
  await queue.send('again');
  const enough = new AbortController();
  const tried = createDeferred();
  store.transaction = async (...args) => {
    const result = await transact(...args);
    enough.abort(new Error('enough'));
    store.transaction = () => {
      tried.resolve();
      return Promise.reject(new Error('it is away'));
    };
    return result;
  };
  await assert.rejects(consumer.receive({ signal: enough.signal }), /enough/);
  await tried.promise;
  store.transaction = transact;
  assert.equal((await other.receive()).attempt, 2);
});

test('an observer sees every brief leader, and no candidate that never led', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  // The third one is not in the first page of the list.
  const address = 'x'.repeat(600_000);
  const keys = ['1', '2', '3', '4', '5'].map((place) => `elections/scheduler/${place}`);
  for (const key of keys) await store.put(key, address);
  const observer = store.election('scheduler').observe();
  const seen = [(await observer.next()).value?.key];
  const [first = '', second = '', third = '', fourth = ''] = keys;
  await store.delete(first);
  await store.delete(second);
  for (let i = 0; i < 2; i++) seen.push((await observer.next()).value?.key);
  await store.transaction({ do: [{ delete: third }, { delete: fourth }] });
  seen.push((await observer.next()).value?.key);
  assert.deepEqual(seen, [first, second, third, keys[4]]);
  await observer.return();
});

test('closing a consumer releases all the messages that it holds', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const queue = store.queue('mail');
  for (const message of ['first', 'second', 'third']) await queue.send(message);
  const consumer = queue.consumer();
  await Promise.all([consumer.receive(), consumer.receive(), consumer.receive()]);
  await consumer.close();
  assert.deepEqual((await store.list('queues/mail/claims/')).items, []);
});

test('a closed consumer receives nothing more', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const queue = new StoreClient(client).queue('mail');
  const closed = queue.consumer();
  const waiting = closed.receive();
  waiting.catch(() => undefined);
  const loop = (async () => {
    for await (const delivery of closed) return delivery;
    return 'it has ended';
  })();
  await closed.close();
  await assert.rejects(waiting, AlreadyClosedException);
  await assert.rejects(closed.receive(), AlreadyClosedException);
  assert.equal(await loop, 'it has ended');
  await queue.send('for others');
  await using other = queue.consumer();
  assert.equal((await other.receive()).attempt, 1);
});

test('a queue redelivers a message that was not acknowledged', async () => {
  await using cluster = await startCluster();
  await using client = cluster.client();
  const store = new StoreClient(client);
  const queue = store.queue('mail');
  const waiting = queue.consumer();
  const early = waiting.receive();
  await queue.send('first');
  const delivery = await early;
  assert.deepEqual([Buffer.from(delivery.value).toString(), delivery.attempt], ['first', 1]);
  await queue.send('second');
  const second = await waiting.receive();
  await second.acknowledge();
  await assert.rejects(second.acknowledge(), DeliveryLostError);
  // The consumer closes without acknowledging the first message.
  await waiting.close();
  await using other = queue.consumer();
  const again: Delivery = await other.receive();
  assert.deepEqual([again.id, again.attempt], [delivery.id, 2]);
  await assert.rejects(delivery.acknowledge(), DeliveryLostError);
  await again.release();
  await (await other.receive()).acknowledge();
  assert.deepEqual((await store.list('queues/')).items, []);
});
