import assert from 'node:assert/strict';
import { hash, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { loanOf, MessagePool } from 'kontiki/internal';
import { Md5Kernel, type Md5Lane } from '../../model/codec/md5-kernel.js';
import { overwriteReturnedBuffers } from '../../rpc/loans.test-support.js';
import { MAX_WAITING_BYTES, type Md5Job, Md5Lanes } from './md5-lanes.js';

const MIB = 1024 * 1024;
const { timers } = nodeRuntime();
const BYTES = randomBytes(2 * MIB);

const hexOf = async (job: Md5Job): Promise<string> => (await job.digest()).toString('hex');

/** `calls` has the number of lanes and of bytes of each call of the kernel. */
function watchedLanes() {
  const kernel = new Md5Kernel();
  const calls: [lanes: number, length: number][] = [];
  const advance = (all: readonly Md5Lane[], length: number): void => {
    calls.push([all.length, length]);
    kernel.advance(all, length);
  };
  return { calls, lanes: new Md5Lanes(timers, NULL_LOGGER, () => ({ advance })) };
}

test('one to six bodies of any length have the MD5 that Node computes', async () => {
  const { lanes } = watchedLanes();
  for (let length = 0; length < 200; length++) {
    const bodies = Array.from({ length: 1 + (length % 6) }, (_, n) =>
      BYTES.subarray(n, n + length + 64 * n),
    );
    const jobs = bodies.map(() => lanes.start());
    for (const [n, job] of jobs.entries()) job.update(bodies[n]!);
    const expected = bodies.map((body) => hash('md5', body));
    assert.deepEqual(await Promise.all(jobs.map(hexOf)), expected);
  }
});

test('bodies in lent buffers keep their MD5 while others end or are given up', async (t) => {
  const returned = overwriteReturnedBuffers(t);
  const { lanes } = watchedLanes();
  const pool = new MessagePool(timers);
  let lent = 0;
  async function upload(n: number): Promise<void> {
    const body = BYTES.subarray(n, n + 70_001 * (n + 1));
    const step = 64 * (300 + 97 * n);
    const job = lanes.start();
    for (let at = 0; at < body.length; at += step) {
      const part = body.subarray(at, at + step);
      const bytes = pool.lend(part.length)!;
      lent++;
      bytes.set(part);
      job.update(bytes);
      loanOf(bytes)!.release();
      for (let tick = 0; tick <= n % 3; tick++) await undefined;
    }
    if (n % 4 !== 1) assert.equal(await hexOf(job), hash('md5', body));
    job.release();
  }
  await Promise.all(Array.from({ length: 11 }, (_, n) => upload(n)));
  assert.equal(returned.count, lent);
});

test('bytes wait for full lanes, and those of a single body do not', () => {
  const { lanes, calls } = watchedLanes();
  const first = lanes.start();
  first.update(BYTES.subarray(0, 640));
  assert.deepEqual(calls.splice(0), [[1, 640]]);
  const others = Array.from({ length: 100 }, () => lanes.start());
  for (const job of others.slice(0, 3)) job.update(BYTES.subarray(0, MIB));
  assert.deepEqual(calls, []);
  first.update(BYTES.subarray(0, MIB));
  assert.deepEqual(calls, [[4, MIB]]);
});

test('a body that is far ahead of the others is hashed alone', () => {
  const { lanes, calls } = watchedLanes();
  const job = lanes.start();
  lanes.start();
  for (let n = 0; n < MAX_WAITING_BYTES / MIB + 1; n++) job.update(BYTES.subarray(0, MIB));
  assert.deepEqual(calls, [[1, MIB]]);
});

test('bytes after a part of a block are refused', () => {
  const job = watchedLanes().lanes.start();
  job.update(BYTES.subarray(0, 65));
  assert.throws(() => job.update(BYTES.subarray(0, 64)), { reason: 'Internal' });
});

test('without WebAssembly, Node computes the MD5, and the log says so once', async () => {
  const lines: string[] = [];
  const logger = { isEnabled: () => true, log: (_: string, line: string) => void lines.push(line) };
  const lanes = new Md5Lanes(timers, logger, () => {
    throw new Error('no memory');
  });
  for (const job of [lanes.start(), lanes.start()]) {
    job.update(BYTES);
    assert.equal(await hexOf(job), hash('md5', BYTES));
  }
  assert.deepEqual(lines, [
    'uploads take more CPU time, because WebAssembly SIMD is not available: no memory',
  ]);
});
