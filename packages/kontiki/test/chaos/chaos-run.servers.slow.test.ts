import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ChaosPart, runChaos } from './chaos-run.js';
import { PROFILES } from './profiles.js';

test('a group of three processes loses and repeats nothing while servers are killed', async () => {
  const parts: ChaosPart[] = [];
  const passed = await runChaos({
    profile: { ...PROFILES.kill, calmMaxMs: 2_000 },
    minutes: 0.05,
    members: 3,
    seed: 7,
    tls: true,
    atLeast: { serverFaults: 2, writes: 2_000 },
    onPart: (part) => parts.push(part),
    onSkipped: () => undefined,
  });
  assert.deepEqual(
    parts.map(({ findings }) => findings),
    [[]],
  );
  const { faults, records } = parts[0] as ChaosPart;
  assert.ok([...faults.values()].reduce((sum, count) => sum + count) >= 2);
  assert.ok(records >= 2_000);
  assert.equal(passed, true);
});
