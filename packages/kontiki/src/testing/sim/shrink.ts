import type { PlannedFault } from './faults/index.js';
import { InvariantViolation } from './invariants/violation.js';
import type { Scenario } from './scenario.js';
import type { SimulationResult } from './simulate.js';

/** The optional parts of a scenario. */
const PARTS = [
  'clocks',
  'fetchesSnapshots',
  'hasDataBesideLog',
  'idleMs',
  'lostPerMille',
  'spares',
] as const;

function without(scenario: Scenario, part: (typeof PARTS)[number]): Scenario {
  const { [part]: _, ...rest } = scenario;
  return rest;
}

/** Runs a scenario: `simulate` with the workload that failed. */
export type Run = (scenario: Scenario) => Promise<SimulationResult>;

/** Two failures are the same if they have the same invariant or error class. */
function kindOf({ failure }: SimulationResult): string | undefined {
  return failure instanceof InvariantViolation ? failure.invariant : failure?.name;
}

/**
 * Shrinks a failing scenario while it still violates the same invariant: fewer events, faults,
 * clients, settings and servers. Makes at most `maxRuns` runs and returns the smallest scenario
 * found.
 */
export async function shrinkScenario(
  scenario: Scenario,
  run: Run,
  maxRuns = 300,
): Promise<Scenario> {
  const wanted = kindOf(await run(scenario));
  if (wanted === undefined) return scenario;
  let best = scenario;
  let runs = 0;
  const attempt = async (candidate: Scenario): Promise<boolean> => {
    if (runs++ >= maxRuns || kindOf(await run(candidate)) !== wanted) return false;
    best = candidate;
    return true;
  };
  for (let before: Scenario | undefined; before !== best; ) {
    before = best;
    while (best.events > 50 && (await attempt({ ...best, events: best.events >> 1 })));
    await attempt({ ...best, events: Math.floor(best.events * 0.8) });
    await removeParts(best.faults, (faults) => attempt({ ...best, faults }));
    await removeParts(Object.entries(best.options), (options) =>
      attempt({ ...best, options: Object.fromEntries(options) }),
    );
    for (const part of PARTS) if (best[part] !== undefined) await attempt(without(best, part));
    if (best.clients > 1) await attempt({ ...best, clients: 1 });
    if (best.habits.depth > 1) await attempt({ ...best, habits: { ...best.habits, depth: 1 } });
    if (best.servers > 3) await attempt({ ...best, servers: 3 });
  }
  return best;
}

/** Removes large chunks first, then single elements. */
async function removeParts<T>(
  all: readonly T[],
  attempt: (rest: readonly T[]) => Promise<boolean>,
): Promise<void> {
  let rest = all;
  for (let size = Math.ceil(rest.length / 2); size >= 1; size = size === 1 ? 0 : size >> 1) {
    for (let from = 0; from < rest.length; ) {
      const without = [...rest.slice(0, from), ...rest.slice(from + size)];
      if (await attempt(without)) rest = without;
      else from += size;
    }
  }
}

/** Drops the faults that a run never reached. */
export function reachedFaults(
  faults: readonly PlannedFault[],
  disturbedMs: number,
): readonly PlannedFault[] {
  return faults.filter(({ atMs }) => atMs <= disturbedMs);
}
