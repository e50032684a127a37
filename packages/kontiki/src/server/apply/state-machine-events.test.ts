import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StateMachine } from '../../statemachine/types.js';
import { notifyStateMachine } from './state-machine-events.js';

test('an event listener that throws or rejects is only logged', async () => {
  const lines: string[] = [];
  const logger = {
    isEnabled: () => true,
    log: (_level: string, message: string) => void lines.push(message),
  };
  const listeners = [
    () => {
      throw new Error('at once');
    },
    async () => {
      throw new Error('later');
    },
  ];
  for (const notifyLeaderReady of listeners) {
    const stateMachine = { events: { notifyLeaderReady } } as unknown as StateMachine;
    notifyStateMachine({ stateMachine, logger }, (events) => events.notifyLeaderReady?.());
  }
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(lines, ['an event failed: at once', 'an event failed: later']);
});
