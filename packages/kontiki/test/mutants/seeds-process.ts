/**
 * Runs seeds for the process that forked it: an order is answered by the first one that fails, or
 * by none.
 */

import { messageOf } from '#src/common/errors.js';
import { RandomCluster } from '#src/core/scenario/cluster.test-support.js';
import { InvariantViolation } from '#src/testing/sim/invariants/violation.js';
import { drawScenario } from '#src/testing/sim/scenario.js';
import { simulate } from '#src/testing/sim/simulate.js';
import { simulateRestore } from '../sim/restore/restore.js';
import { type StoryName, simulateStory, storyOf } from '../sim/stories/stories.js';

/**
 * What runs: `engines` alone, by the hundred in a second, or whole `servers` with their storage,
 * state machines and clients, or servers that go through `restores` from old copies, or a story.
 */
export type Level = 'engines' | 'servers' | 'restores' | StoryName;

export interface SeedsOrder {
  readonly level: Level;
  readonly from: number;
  readonly to: number;
}

export interface FailedSeed {
  readonly seed: number;
  /**
   * Of the list of invariants, such as `I-2`; or `own acts`, when the library noticed by itself.
   */
  readonly invariant: string;
  readonly message: string;
}

export interface SeedsAnswer {
  readonly failed: FailedSeed | undefined;
}

const STEPS = { engines: 4_000, servers: 3_000 };

let seed = 0;

function answer(failed: FailedSeed | undefined): void {
  const message: SeedsAnswer = { failed };
  process.send?.(message);
}

function report(failure: unknown): void {
  const message = messageOf(failure);
  const named = failure instanceof InvariantViolation ? failure.invariant : undefined;
  const invariant = named ?? /\bI-\d+\b/.exec(message)?.[0] ?? 'own acts';
  const failed: FailedSeed = { seed, invariant, message };
  answer(failed);
}

/** Every other seed has leases, which need longer runs. */
function runEngines(): unknown {
  const hasLeases = seed % 2 === 0;
  const cluster = hasLeases ? new RandomCluster(seed, 'leases') : new RandomCluster(seed);
  try {
    for (let i = 0; i < STEPS.engines * (hasLeases ? 4 : 1); i++) cluster.step();
    if (!hasLeases) cluster.recover(30_000);
    return undefined;
  } catch (error) {
    return error;
  }
}

async function failureAt(level: Level): Promise<unknown> {
  if (level === 'engines') return runEngines();
  if (level === 'restores') return (await simulateRestore(seed)).failure;
  if (level !== 'servers') return storyOf(seed) === level ? simulateStory(seed) : undefined;
  return (await simulate(drawScenario(seed, STEPS.servers))).failure;
}

async function run({ level, from, to }: SeedsOrder): Promise<void> {
  for (seed = from; seed < to; seed++) {
    const failure = await failureAt(level);
    if (failure !== undefined) return report(failure);
  }
  answer(undefined);
}

process.on('uncaughtException', (error) => {
  report(error);
  // What it left behind belongs to no seed that comes after.
  process.disconnect();
});
process.on('message', (order: SeedsOrder) => void run(order));
process.on('disconnect', () => process.exit(0));
