import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { SinkQueue } from './sink-queue.js';

function queueTo(deliver, more = {}) {
  const logged = [];
  const queue = new SinkQueue(
    { name: 'the sink', batchLines: 2, concurrency: 1, deliver, ...more },
    {
      runtime: nodeRuntime(),
      logger: { log: (_, text) => logged.push(text) },
      gapLine: (dropped) => `-${dropped}`,
      maxCharacters: 5,
    },
  );
  return { queue, logged };
}

test('a sink that was down gets what has waited, and then the size of the gap', async () => {
  const got = [];
  let isUp = false;
  const { queue, logged } = queueTo(async (lines) => {
    if (!isUp) throw new Error('down');
    return got.push(...lines) > 0;
  });
  for (const round of [1, 2]) {
    isUp = false;
    for (const line of 'abcdefg') queue.add(line);
    await eventually('it fails', () => queue.failure === 'down');
    assert.deepEqual([queue.waiting, queue.dropped], [5, 2 * round]);
    isUp = true;
    await eventually('it has all', () => queue.waiting === 0);
    assert.deepEqual([got.splice(0), queue.failure], [[...'abcde', '-2'], undefined]);
  }
  assert.match(logged.join('\n'), /being dropped.*\n.*wait for the sink: down/);
});

test('lines that a sink refuses for good are counted, and hold up no others', async () => {
  const got = [];
  const { queue } = queueTo(async ([line]) => line !== 'b' && got.push(line) > 0, {
    batchLines: 1,
  });
  for (const line of 'abc') queue.add(line);
  await queue.close();
  assert.deepEqual([got, queue.dropped], [['a', 'c'], 1]);
});

test('a close does not wait for a sink that is down, and says what is lost', async () => {
  const { queue, logged } = queueTo(() => Promise.reject(new Error('down')));
  for (const line of 'abc') queue.add(line);
  await eventually('it fails', () => queue.failure !== undefined);
  await queue.close();
  assert.equal(logged.at(-1), 'the node stops, so the sink lacks 3 audit records');
});
