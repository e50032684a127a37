import { deepEqual } from 'node:assert/strict';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { loggerInto, ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { MajorityStream } from './majority-stream.js';
import { PACKET_BYTES } from './stream-leg.js';
import { StreamRoutes } from './stream-routes.js';

const LARGE = 2 * PACKET_BYTES;
const SMALL = PACKET_BYTES;
const NEVER = 1e9;

/** A pipeline led by `a`. The members `a` and `b` take 100 ms for a block, and `c` takes `cMs`. */
function pipeline() {
  const runtime = new ManualRuntime();
  const routes = new StreamRoutes();
  const start = async (length: number, cMs: number) => {
    const startMs = runtime.clock.nowMs();
    const holders: string[] = [];
    const ids = ['a', 'b', 'c'];
    const stream = () => {
      const id = ids.shift() as string;
      const output = new Writable({ write: (_bytes, _encoding, done) => done() });
      const close = async () => {
        await new Promise<void>((done) => runtime.timers.schedule(id === 'c' ? cMs : 100, done));
        holders.push(id);
      };
      return Object.assign(output, { close, bytesAcknowledged: 0 });
    };
    const data = [new Uint8Array(length)];
    const write = { id: { containerId: 1, localId: 1 }, data, length, signal: undefined };
    await new MajorityStream(write, {
      ...{ runtime, routes, logger: loggerInto([]), isBusy: false },
      pipeline: { id: 'p', members: ids.map((id) => ({ id })) },
      client: { dataStream: () => ({ stream }) },
      leaderId: () => 'a',
      onProgress: () => undefined,
      commit: async () => ({}),
    } as never).run();
    return `${holders.toSorted().join('')} after ${runtime.clock.nowMs() - startMs} ms`;
  };
  /** Writes blocks at once, and names the members that had each block at its commit. */
  const write = async (length: number, cMs: number, count = 1): Promise<string> => {
    const results: string[] = [];
    for (let n = 0; n < count; n++) void start(length, cMs).then((one) => results.push(one));
    await runtime.advance(0);
    while (results.length < count) await runtime.advance(50);
    return [...new Set(results)].join();
  };
  return { write, idle: (ms: number) => runtime.advance(ms) };
}

test('a member that is late for a moment gets this block and the next (O-172b)', async () => {
  const { write } = pipeline();
  deepEqual(await write(LARGE, 900, 8), 'abc after 900 ms');
  deepEqual(await write(LARGE, 100), 'abc after 100 ms');
});

test('a member that is late for four blocks in a row is left out (O-172b)', async () => {
  const { write } = pipeline();
  const results = [];
  for (let n = 0; n < 5; n++) results.push(await write(LARGE, 300));
  deepEqual(results, [...Array(3).fill('abc after 300 ms'), 'ab after 200 ms', 'ab after 100 ms']);
});

test('a silent member delays one large block by a second, and no later one (O-172b)', async () => {
  const { write } = pipeline();
  const results = [];
  for (let n = 0; n < 12; n++) results.push(await write(LARGE, NEVER));
  deepEqual(results, ['ab after 1200 ms', ...Array(10).fill('ab after 100 ms'), 'ab after 200 ms']);
});

test('a small block does not wait for a late member, which gets the next (O-172b)', async () => {
  const { write } = pipeline();
  deepEqual(await write(SMALL, 900), 'ab after 200 ms');
  deepEqual(await write(SMALL, 100), 'abc after 100 ms');
});

test('a block with which all members keep up clears their record (O-172b)', async () => {
  const { write } = pipeline();
  for (let round = 0; round < 3; round++) {
    for (let n = 0; n < 3; n++) deepEqual(await write(SMALL, 900), 'ab after 200 ms');
    deepEqual(await write(SMALL, 100), 'abc after 100 ms');
  }
});

test('small blocks do not clear the record of a member that is late for large ones', async () => {
  const { write, idle } = pipeline();
  const results = [];
  for (let n = 0; n < 4; n++) {
    results.push(await write(LARGE, 300));
    await write(SMALL, 100);
    // After this idle time the next block goes to each member on a stream of its own.
    await idle(60_000);
  }
  deepEqual(results, [...Array(3).fill('abc after 300 ms'), 'ab after 200 ms']);
});
