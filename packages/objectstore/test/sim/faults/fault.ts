import type { SeededRandom } from 'kontiki/internal/simulator';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';

export interface FaultContext {
  readonly run: Run;
  readonly random: SeededRandom;
  /** A node that is drawn at random. */
  readonly machine: Machine;
  /** From a moment to longer than it takes to declare a node dead. */
  readonly durationMs: number;
  /** Says in the timeline what happens. A fault that never calls it counts as not reached. */
  tell(text: string): void;
  /** Holds all other faults back, and resolves to whether the cluster has become healthy. */
  alone(): Promise<boolean>;
}

/** A script that does some harm, waits with `Run.during`, and undoes what can be undone. */
export interface Fault {
  readonly name: string;
  readonly weight: number;
  run(context: FaultContext): Promise<void>;
}

/** Keeps the machines down from `end` until `meanwhile` has finished. */
export async function whileDown(
  machines: readonly Machine[],
  end: (machine: Machine) => unknown,
  meanwhile: () => unknown,
): Promise<void> {
  for (const machine of machines) machine.hold();
  await Promise.all(machines.map(end));
  await meanwhile();
  for (const machine of machines) machine.release();
}

/** Any way in which a node ends. */
export function anyEnd(random: SeededRandom): (machine: Machine) => unknown {
  const way = random.below(3);
  return (machine) =>
    way === 0 ? machine.stop() : way === 1 ? machine.kill() : machine.losePower();
}

/** Runs a mistake of the operator, unless another one is being made on one of these machines. */
export async function mishandling(
  machines: readonly Machine[],
  mistake: () => Promise<void>,
): Promise<void> {
  if (machines.some(({ isMishandled, isRetired }) => isMishandled || isRetired)) return;
  for (const machine of machines) machine.isMishandled = true;
  await mistake();
  for (const machine of machines) machine.isMishandled = false;
}
