import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { ManualRuntime } from '../db/manual-runtime.test-support.js';
import { DAY_MS } from '../model/lifecycle.js';
import { Upkeep } from './upkeep.js';

test('a node that is restarted every five days still scrubs its metadata each week', async (t) => {
  const runtime = new ManualRuntime();
  const days: number[] = [];
  t.mock.method(Upkeep.prototype, 'scrub', async () => days.push(runtime.clock.nowMs() / DAY_MS));
  const mirror = { copies: { voters: [], members: [], recordProgress: async () => undefined } };
  const times = { checkMs: DAY_MS / 24, scrubIntervalMs: 7 * DAY_MS };
  for (let start = 0; start < 3; start++) {
    const upkeep = new Upkeep({ mirror, runtime, logger: NULL_LOGGER, wish() {}, ...times });
    await runtime.advance(5 * DAY_MS);
    await upkeep.close();
  }
  assert.deepEqual(days, [7, 14]);
});
