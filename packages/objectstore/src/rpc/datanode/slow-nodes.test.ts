import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SlowNodes, timedRead } from './slow-nodes.js';

function setUp() {
  const time = { nowMs: 0 };
  const slowNodes = new SlowNodes({ nowMs: () => time.nowMs } as never);
  const read = (id: string, response: Promise<unknown>) =>
    timedRead(
      slowNodes,
      id,
      (async function* () {
        yield new Uint8Array(1);
        await response;
      })(),
      () => false,
    );
  return { time, slowNodes, read };
}

test('a node is slow while a read still waits for it, and not for long afterwards', async () => {
  const { time, slowNodes, read } = setUp();
  let respond = (_: unknown): void => undefined;
  const silent = read('silent', new Promise((resolve) => (respond = resolve)));
  await read('other', Promise.resolve()).next();
  await silent.next();
  const waiting = silent.next();
  await Promise.resolve();
  const slowAt = (nowMs: number) => {
    time.nowMs = nowMs;
    return ['other', 'silent'].filter((id) => slowNodes.has(id));
  };
  assert.deepEqual([slowAt(1900), slowAt(2100), slowAt(14_000)], [[], ['silent'], ['silent']]);
  respond(undefined);
  await waiting;
  assert.deepEqual(slowAt(19_000), []);
});

test('a consumer that pauses makes no node slow', async () => {
  const { time, slowNodes, read } = setUp();
  await read('node', Promise.resolve()).next();
  time.nowMs = 60_000;
  assert.equal(slowNodes.has('node'), false);
});
