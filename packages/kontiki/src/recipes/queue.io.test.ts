import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createDeferred } from '../runtime/deferred.js';
import { eventually } from '../testing/eventually.js';
import { RELEASES, recordRequests, startStore } from './test-cluster.test-support.js';

const LASTING = { ttlMs: 60_000 };
const HOUR_MS = 3_600_000;

for (const [release, Machine] of RELEASES) {
  test(`messages arrive in send order, and delayed ones later, on ${release} servers`, async () => {
    await using group = await startStore(Machine);
    const queue = group.store.queue('jobs');
    await Promise.all([1, 2].map(() => queue.send('much later', { delayMs: HOUR_MS })));
    const sent = Array.from({ length: 20 }, (_, i) => `${i}`);
    await Promise.all(sent.map((text) => queue.send(text)));
    await using consumer = queue.consumer(LASTING);
    for (const text of sent) {
      const message = await consumer.receive();
      assert.equal(message.text(), text);
      await (text === '3' ? message.release({ delayMs: HOUR_MS }) : message.acknowledge());
    }
    const id = await queue.sendJson({ soon: true }, { delayMs: 200 });
    const soon = await consumer.receive();
    assert.deepEqual([soon.json(), soon.id, soon.attempt], [{ soon: true }, id, 1]);
    assert.equal((await group.store.list('queues/jobs/messages/')).items.length, 4);
  });
}

test('a message costs one claim, however many consumers wait or compete', async () => {
  await using group = await startStore();
  const { store } = group;
  const queue = store.queue('jobs');
  const requests = recordRequests(store);
  const consumers = Array.from({ length: 30 }, () => queue.consumer(LASTING));
  const received = consumers.map((consumer) => consumer.receive());
  await queue.send('0');
  await received[0];
  await Promise.all(consumers.slice(1).map((_, i) => queue.send(`${i + 1}`)));
  const messages = await Promise.all(received);
  assert.equal(new Set(messages.map((message) => message.text())).size, 30);
  assert.ok(messages.every(({ attempt }) => attempt === 1));
  assert.equal(requests.filter((kind) => kind === 'transaction').length, 2 * 30);
  await Promise.all(consumers.map((consumer) => consumer.close()));
});

test('a worker runs handlers concurrently, and waits for them when it closes', async () => {
  await using group = await startStore();
  const queue = group.store.queue('jobs');
  for (let i = 0; i < 5; i++) await queue.sendJson(i);
  const started: number[] = [];
  const gate = createDeferred();
  const handler = (message: { json(): unknown }) => {
    started.push(Number(message.json()));
    return gate.promise;
  };
  const worker = queue.work(handler, { ...LASTING, concurrency: 3 });
  await eventually('three run', () => started.length === 3);
  const closed = worker.close();
  gate.resolve();
  await closed;
  assert.deepEqual(started.sort(), [0, 1, 2]);
  const left = (await group.store.list('queues/')).items;
  assert.deepEqual(
    left.map((item) => item.text()),
    ['3', '4'],
  );
});

test('a worker retries, and then moves a message to the dead-letter queue', async () => {
  await using group = await startStore();
  const { store } = group;
  const queue = store.queue('jobs');
  await queue.send('crashes');
  for (let i = 0; i < 2; i++) {
    await using dying = queue.consumer(LASTING);
    await dying.receive();
  }
  for (const text of ['fails', 'recovers', 'settles']) await queue.send(text);
  const calls: string[] = [];
  const errors: string[] = [];
  const worker = queue.work(
    async (message) => {
      const call = `${message.text()} ${message.attempt}`;
      calls.push(call);
      if (call === 'settles 1') await message.acknowledge();
      else if (call !== 'recovers 2') throw new Error(call);
    },
    { ...LASTING, retries: 1, retryDelayMs: 100, onError: ({ message }) => errors.push(message) },
  );
  await eventually(
    'the queue is empty',
    async () => (await store.list('queues/jobs/')).items.length === 0,
  );
  await worker.close();
  assert.deepEqual(calls.sort(), ['fails 1', 'fails 2', 'recovers 1', 'recovers 2', 'settles 1']);
  const crashed = 'the consumer of its last attempt did not finish';
  assert.deepEqual(errors.sort(), ['fails 1', 'fails 2', 'recovers 1', crashed]);
  await using dead = store.queue(worker.deadLetterQueue).consumer(LASTING);
  assert.deepEqual(
    [(await dead.receive()).text(), (await dead.receive()).text()],
    ['crashes', 'fails'],
  );
});
