import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { InvalidArgumentError } from '../common/errors.js';
import { eventually } from '../testing/eventually.js';
import { LeaseLostError, StoreFullError, StoreStateMachine } from './index.js';
import { startStore } from './test-cluster.test-support.js';

const LASTING = { ttlMs: 60_000 };

test('an item with a TTL expires, unless it is written again', async () => {
  await using group = await startStore();
  const { store } = group;
  await store.put('kept', 'first', { ttlMs: 1 });
  await store.put('kept', 'again');
  const later = await Promise.all(
    ['a', 'b'].map((key) => store.put(key, '', { ttlMs: 3_600_000 })),
  );
  assert.equal(later[0]?.leaseId, later[1]?.leaseId, 'simultaneous writes share a lease');
  assert.equal((await store.create('brief', 'x', { ttlMs: 150 }))?.text(), 'x');
  await eventually('it expires', async () => (await store.get('brief')) === undefined);
  assert.deepEqual(
    (await store.list('')).items.map(({ key }) => key),
    ['a', 'b', 'kept'],
  );
});

test('a lock with a callback is released however the callback ends', async (t) => {
  await using group = await startStore();
  const { store } = group;
  const any = t.mock.method(AbortSignal, 'any');
  const { signal } = new AbortController();
  assert.equal(await store.lock('job', { ...LASTING, signal }, (lock) => lock.isHeld), true);
  await assert.rejects(
    store.lock('job', () => Promise.reject(new Error('failed')), LASTING),
    /failed/,
  );
  await store.lock('job', (lock) => lock.release(), LASTING);
  assert.deepEqual((await store.list('locks/')).items, []);
  await store.queue('jobs').send('');
  await using consumer = store.queue('jobs').consumer(LASTING);
  await consumer.receive({ signal });
  // On Node 20, AbortSignal.any leaves a reference on each of its signals.
  assert.deepEqual([getEventListeners(signal, 'abort').length, any.mock.callCount()], [0, 0]);

  const losing = store.lock('job', { ttlMs: 3_000 }, async (lock) => {
    await store.deletePrefix('locks/');
    await eventually('it is lost', () => lock.signal.aborted);
  });
  await assert.rejects(losing, LeaseLostError);
});

test('released methods warn about misused options, and new ones throw', async (t) => {
  await using group = await startStore();
  const { store } = group;
  const warn = t.mock.method(process, 'emitWarning', () => undefined);
  const queue = store.queue('jobs');
  const wrong = (options: object) => options as never;
  await store.putJson(
    'a',
    { list: [1, null] },
    { signal: new AbortController().signal, ...LASTING },
  );
  assert.deepEqual(await store.getJson('a'), { list: [1, null] });
  await store.put('a', '', wrong({ ttl: 5 }));
  await store.transaction({ do: [wrong({ put: 'a', value: '', ttlMs: 5 })] });
  await queue.send('', wrong({ delayMs: '5' }));
  await (
    await store.tryLock(
      'job',
      wrong(() => undefined),
    )
  )?.release();
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[0]),
    [
      'StoreClient.put: unknown option "ttl"; did you mean "ttlMs"?',
      'the operation "put": unknown option "ttlMs"; there are: put, value, sequential, lease',
      'StoreQueue.send: option "delayMs" must be a number, not a string',
      'StoreClient.tryLock: the options must be an object, not a function',
    ],
  );
  const refused = [
    () => store.putJson('a', 1, wrong({ ttl: 5 })),
    () => store.putJson('a', undefined),
    () => store.putJson('a', { nested: new Map() }),
    () => store.put('a', '', { ttlMs: Number.NaN }),
    () => queue.send('', { delayMs: -1 }),
    () => queue.sendJson(Number.NaN),
    () => store.lock('job', wrong({ timeout: 1 }), () => undefined),
    async () => queue.work(() => undefined, { concurrency: 0 }),
    async () => queue.work(() => undefined, { deadLetterQueue: 'jobs' }),
    async () => queue.work(wrong({})),
  ];
  for (const call of refused) await assert.rejects(call, InvalidArgumentError);
});

test('a full store refuses growth, while reads, deletes, locks and consumers go on', async () => {
  await using group = await startStore(StoreStateMachine, { quotaBytes: 100_000 });
  const { store } = group;
  const queue = store.queue('jobs');
  const value = new Uint8Array(1_000);
  await store.put('a', value);
  const sends = await Promise.allSettled(Array.from({ length: 100 }, () => queue.send(value)));
  const refused = sends.filter((send) => send.status === 'rejected');
  assert.ok(refused.length > 30 && refused.length < 40, `${refused.length} were refused`);
  assert.ok(refused.every(({ reason }) => reason instanceof StoreFullError));
  await assert.rejects(store.put('b', new Uint8Array(2_000)), /store is full.*kontiki.store.quota/);
  await store.put('a', value);
  await store.lock('job', LASTING, () => store.get('a'));
  await using consumer = queue.consumer(LASTING);
  await (await consumer.receive()).moveTo('jobs/dead');
  for (let i = 0; i < 3; i++) await (await consumer.receive()).acknowledge();
  await store.put('b', new Uint8Array(2_000));
});
