import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Scenario } from '../scenario.js';
import { simulate } from '../simulate.js';

const FAULT_MS = 500;

/** Busy clients, and no other fault than power failures in writes, on each server in turn. */
function scenarioOf(seed: number): Scenario {
  return {
    seed,
    servers: 3,
    clients: 2,
    habits: { pauseMs: 100, depth: 1, ways: ['ordered'] },
    options: { 'raft.server.rpc.timeout.min': 150, 'raft.server.rpc.timeout.max': 300 },
    networkDelayUs: [50, 150],
    diskSpeed: { accessUs: [5, 50], syncUs: [50, 100] },
    faults: Array.from({ length: 100 }, (_, i) => {
      const atMs = i * (FAULT_MS + 100);
      return { atMs, kind: 'powerLossInWrite', target: i % 3, forMs: FAULT_MS, choice: i };
    }),
    events: 3_000,
  };
}

test('power failures in writes often tear a record, and the servers recover', async () => {
  let faults = 0;
  let torn = 0;
  for (let seed = 1; seed <= 8; seed++) {
    const result = await simulate(scenarioOf(seed));
    assert.equal(result.failure, undefined);
    faults += result.faults.get('powerLossInWrite') ?? 0;
    torn += result.behaviours.get('torn record cut') ?? 0;
  }
  // The disk keeps the whole write in half of the cases, and nothing of it in many others.
  assert.ok(torn > 0 && torn >= faults / 12, `${faults} faults tore ${torn} records`);
});
