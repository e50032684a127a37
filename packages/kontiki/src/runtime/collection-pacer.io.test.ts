import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { ManualRuntime } from '../common/manual-runtime.test-support.js';
import { CollectionPacer } from './collection-pacer.js';

const MEBIBYTE = 1 << 20;

/** A pacer that has counted its first buffer after a period with this many MiB. */
function pacerAfter(mebibytes: number, heapLimitMebibytes = 4_096) {
  const manual = new ManualRuntime();
  const pacer = new CollectionPacer(manual.runtime.timers, heapLimitMebibytes * MEBIBYTE);
  for (let n = 0; n < mebibytes; n++) pacer.count(MEBIBYTE);
  assert.equal(pacer.ballastBytes, 0);
  manual.turn();
  pacer.count(MEBIBYTE);
  return { manual, pacer, ballast: () => pacer.ballastBytes / MEBIBYTE };
}

test('a light flow gets no ballast, and a heavy one as much as the heap limit allows', () => {
  const ballasts = [pacerAfter(3), pacerAfter(10), pacerAfter(500), pacerAfter(500, 256)];
  assert.deepEqual(
    ballasts.map(({ ballast }) => ballast()),
    [0, 36, 92, 28],
  );
});

test('as much ballast is freed as has arrived, also for a buffer larger than a batch', () => {
  const { pacer, ballast } = pacerAfter(10);
  pacer.count(11 * MEBIBYTE);
  assert.equal(ballast(), 28);
  pacer.count(100 * MEBIBYTE);
  assert.equal(ballast(), 8);
});

test('the ballast is dropped when the flow ends, and leaves no timer', () => {
  const { manual, ballast } = pacerAfter(100);
  manual.turn();
  assert.deepEqual([ballast(), manual.timers.length], [0, 0]);
});

/** Counts the full collections while 2 GiB of buffers pass, of which 60 MiB live at a time. */
async function collectionsWith(count: string): Promise<number> {
  const program = `
    import { constants, PerformanceObserver } from 'node:perf_hooks';
    import { setImmediate } from 'node:timers/promises';
    import { CollectionPacer } from '${new URL('./collection-pacer.js', import.meta.url).href}';
    let [endPeriod, collections] = [undefined, 0];
    const pacer = new CollectionPacer({ schedule: (_ms, end) => (endPeriod = end) }, 2 ** 32);
    pacer.count(2 ** 30);
    endPeriod();
    new PerformanceObserver((list) => {
      const kinds = list.getEntries().map(({ detail }) => detail.kind);
      collections += kinds.filter((kind) => kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
    }).observe({ type: 'gc' });
    const live = [];
    for (let n = 0; n < 2_048; n++) {
      ${count};
      live[n % 60] = Buffer.allocUnsafeSlow(2 ** 20);
      for (let turn = 0; turn < 100; turn++) await setImmediate();
    }
    console.log(collections);`;
  // Without helper threads, a collection ends after a number of steps, however busy the machine is.
  const flags = ['--single-threaded-gc', '--no-memory-reducer', '--input-type=module'];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, '--eval', program]);
  return Number(stdout);
}

test('V8 collects about once for each batch, and more often without the pacer', async () => {
  const paced = await collectionsWith('pacer.count(2 ** 20)');
  const unpaced = await collectionsWith('');
  assert.ok(paced <= 24 && unpaced > 24, `${paced} collections, and ${unpaced} without the pacer`);
});

test('a system that refuses the ballast fails no message, and is asked again later', (t) => {
  const { manual, pacer, ballast } = pacerAfter(10);
  const { mock } = t.mock.method(globalThis, 'ArrayBuffer', function refuse() {
    throw new RangeError('Array buffer allocation failed');
  });
  for (let n = 0; n < 100; n++) pacer.count(MEBIBYTE);
  assert.deepEqual([ballast(), mock.callCount()], [0, 1]);
  mock.restore();
  manual.turn();
  pacer.count(8 * MEBIBYTE);
  assert.equal(ballast(), 92);
});
