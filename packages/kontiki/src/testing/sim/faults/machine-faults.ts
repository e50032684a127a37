import type { Fault } from './fault.js';

export const MACHINE_FAULTS = {
  slowMachine: {
    expected:
      'Replies to writes wait for the slow state machine; heartbeats, elections and other work ' +
      'that does not depend on it continue.',
    begin: ({ target: { machine }, random }) => {
      machine.slowMs = 1 + random.below(300);
      return () => {
        machine.slowMs = 0;
      };
    },
  },
  failingMachine: {
    expected:
      'The division closes, and the entry does not count as applied. The other servers continue; ' +
      'the next start applies the entry again.',
    begin: ({ target: { machine } }) => {
      machine.isToFail = true;
      return () => {
        machine.isToFail = false;
      };
    },
  },
} satisfies Record<string, Fault>;
