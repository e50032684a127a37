import type { StateMachine } from './types.js';

/** Makes a state machine write a snapshot of everything applied so far. */
export async function takeSnapshotOf(
  machine: StateMachine,
  captured?: () => void,
): Promise<number> {
  machine.events?.notifySnapshotBegins?.();
  try {
    return await machine.takeSnapshot(captured);
  } finally {
    machine.events?.notifySnapshotEnds?.();
  }
}
