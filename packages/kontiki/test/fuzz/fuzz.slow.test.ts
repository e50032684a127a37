import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Coverage, intersectionOf, notRun } from '../coverage.test-support.js';
import { fuzz, shrink } from './fuzzer.test-support.js';
import { type FuzzTarget, textBytes } from './target.test-support.js';
import { TARGETS } from './targets/index.test-support.js';

const RUNS = 256;

describe('Hostile input', () => {
  for (const target of TARGETS) {
    it(`is parsed or rejected without harm: ${target.name}`, async () => {
      const enough = target.seeds.length + RUNS;
      const report = await fuzz(target, { seed: 1, isEnough: (runs) => runs >= enough });
      assert.ok(report.runs >= enough || report.finding !== undefined);
      const { input = new Uint8Array(0), error } = report.finding ?? {};
      assert.equal(error, undefined, Buffer.from(input).toString('hex'));
    });
  }
});

/** Fails for a string that can only be found incrementally. */
const NESTED: FuzzTarget = {
  name: 'nested',
  seeds: [textBytes('....')],
  sizeMaxBytes: 4,
  run: (input) => {
    if (input[0] !== 0x66) return;
    if (input[1] !== 0x75) return;
    if (input[2] === 0x7a) throw new Error('found');
  },
};

describe('The search', () => {
  it('mutates inputs that reached new code, and shrinks its findings', async () => {
    const coverage = new Coverage((url) => url === import.meta.url);
    const report = await fuzz(NESTED, {
      seed: 1,
      coverage,
      isEnough: (runs) => runs > 400_000,
    });
    coverage.close();
    const { input } = report.finding ?? assert.fail(`not found in ${report.runs} runs`);
    assert.equal(Buffer.from(await shrink(NESTED, input)).toString(), 'fuz');
  });

  it('reports an uncaught exception as a finding', async () => {
    const report = await fuzz(
      {
        name: 'later',
        seeds: [textBytes('a')],
        run: () =>
          new Promise((resolve) => {
            setImmediate(() => {
              setImmediate(resolve);
              throw new Error('too late');
            });
          }),
      },
      { seed: 1, isEnough: () => true },
    );
    assert.match(String(report.finding?.error), /too late/);
  });

  it('knows which parts of a function did not run', () => {
    const at = (startOffset: number, endOffset: number, count: number) => ({
      startOffset,
      endOffset,
      count,
    });
    const ranges = [at(0, 100, 2), at(10, 40, 0), at(20, 30, 1), at(50, 60, 0)];
    const missing = notRun(ranges);
    assert.deepEqual(missing, [
      [10, 20],
      [30, 40],
      [50, 60],
    ]);
    assert.deepEqual(intersectionOf(missing, [[15, 55]]), [
      [15, 20],
      [30, 40],
      [50, 55],
    ]);
  });
});
