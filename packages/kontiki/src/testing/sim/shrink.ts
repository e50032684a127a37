import type { PlannedFault } from './faults/index.js';
import { InvariantViolation } from './invariants/violation.js';
import type { Scenario } from './scenario.js';
import type { SimulationResult } from './simulate.js';

/** Parts of a scenario that it may do without. */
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

/** Runs a scenario; `simulate`, with the workload that failed. */
export type Run = (scenario: Scenario) => Promise<SimulationResult>;

/** What makes two failures the same: the invariant, or the class of the error. */
function kindOf({ failure }: SimulationResult): string | undefined {
  return failure instanceof InvariantViolation ? failure.invariant : failure?.name;
}

/**
 * Makes a scenario that fails smaller, as long as it fails by the same invariant: shorter, with
 * fewer faults, clients, options and servers. At most `maxRuns` runs; gives the smallest that it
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

/** Leaves out larger parts first, then single ones. */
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

/** Faults that a run never came to are of no use to it. */
export function reachedFaults(
  faults: readonly PlannedFault[],
  disturbedMs: number,
): readonly PlannedFault[] {
  return faults.filter(({ atMs }) => atMs <= disturbedMs);
}
