import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { KeyValueStateMachine, keyValueWorkload } from './key-value-workload.js';
import { drawScenario } from './scenario.js';
import { simulate } from './simulate.js';
import type { SimMachineContext } from './workload.js';

/** Forbidden calls, each with the name that the failure reports. */
const FORBIDDEN_CALLS: readonly (readonly [string, () => unknown])[] = [
  ['Date.now', () => Date.now()],
  ['new Date()', () => new Date()],
  ['performance.now', () => performance.now()],
  ['process.hrtime', () => process.hrtime()],
  ['process.hrtime.bigint', () => process.hrtime.bigint()],
  ['process.uptime', () => process.uptime()],
  ['Math.random', () => Math.random()],
  ['crypto.getRandomValues', () => crypto.getRandomValues(new Uint8Array(1))],
  ['crypto.randomBytes', () => randomBytes(1)],
  ['setTimeout', () => setTimeout(() => undefined, 1)],
  ['setImmediate', () => setImmediate(() => undefined)],
  ['timers/promises setTimeout', () => sleep(1)],
  ['AbortSignal.timeout', () => AbortSignal.timeout(1)],
  ['fs.readFileSync', () => readFileSync('/dev/null')],
  ['fs/promises stat', () => stat('/dev/null')],
];

for (const [name, trespass] of FORBIDDEN_CALLS) {
  test(`a simulation fails when simulated code calls ${name}`, async () => {
    class ImpureMachine extends KeyValueStateMachine {
      override applyTransaction(
        context: Parameters<KeyValueStateMachine['applyTransaction']>[0],
      ): Uint8Array {
        trespass();
        return super.applyTransaction(context);
      }
    }
    const workload = {
      ...keyValueWorkload,
      stateMachine: ({ fileSystem }: SimMachineContext) => new ImpureMachine({ fs: fileSystem }),
    };
    const scenario = { ...drawScenario(1, 100), faults: [] };
    const { failure } = await simulate(scenario, { workload });
    assert.ok(failure?.message.startsWith(`determinism: ${name} was called`), failure?.message);
    trespass();
  });
}
