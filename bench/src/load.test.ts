import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closedLoop } from './load.js';

/** Long enough for some requests to complete on a busy machine. */
const SECONDS = 1;
const QUIET = { onPhase: () => undefined, onProgress: () => undefined };

test('a closed loop keeps the given number of requests in flight', async () => {
  let inFlight = 0;
  let most = 0;
  const numbers: number[] = [];
  const phases: string[] = [];
  const result = await closedLoop({
    ...QUIET,
    inFlight: 4,
    warmupSeconds: 0.2,
    seconds: SECONDS,
    onPhase: (phase) => phases.push(phase),
    send: async (number) => {
      numbers.push(number);
      most = Math.max(most, ++inFlight);
      await new Promise((resolve) => setTimeout(resolve, 2));
      inFlight--;
    },
  });
  assert.equal(most, 4);
  assert.equal(inFlight, 0);
  assert.equal(result.total, numbers.length);
  assert.deepEqual(
    numbers,
    numbers.map((_, i) => i),
  );
  assert.ok(result.count > 0 && result.count < result.total);
  assert.ok(Math.abs(result.perSecond * SECONDS - result.count) < 1e-6);
  assert.ok(result.latencyMs.percentile(0.5) >= 1);
  assert.deepEqual(phases, ['measure', 'drain']);
});

test('a closed loop ends when a request fails', async () => {
  const send = async (number: number) => {
    await new Promise((resolve) => setTimeout(resolve, 1));
    if (number === 5) throw new Error('refused');
  };
  const load = closedLoop({ ...QUIET, inFlight: 2, warmupSeconds: 0, seconds: 60, send });
  await assert.rejects(load, /refused/);
});
