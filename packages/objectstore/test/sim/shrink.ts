import type { Scenario, Visitors } from './scenario.js';
import { simulate } from './simulate.js';
import { ERRANDS } from './workload/visitors/crowd.js';

const MAX_RUNS = 150;

function* withoutOne<Item>(items: readonly Item[]): Generator<Item[]> {
  for (let at = items.length - 1; at >= 0; at--) yield items.toSpliced(at, 1);
}

function* withFewerVisitors(
  { clients }: Scenario,
  visitors: Visitors,
): Generator<Partial<Scenario>> {
  const { count, perWave, errands = ERRANDS.map(({ name }) => name) } = visitors;
  if (clients > 0) yield { visitors: undefined };
  if (count > 2) yield { visitors: { ...visitors, count: Math.max(2, count >> 1) } };
  // Without a half of the errands, then without a quarter, and so on down to single ones.
  for (let size = errands.length >> 1; size > errands.length >> 4; size >>= 1) {
    for (let at = 0; at < errands.length; at += size) {
      yield { visitors: { ...visitors, errands: errands.toSpliced(at, size) } };
    }
  }
  if (perWave > 1) yield { visitors: { ...visitors, perWave: perWave >> 1 } };
}

/** The scenarios that are one step simpler, those that gain most first. */
function* simpler(scenario: Scenario): Generator<Partial<Scenario>> {
  const { faults, startFaults, operations, durationMs, clients } = scenario;
  if (faults.length > 0) yield { faults: [] };
  if (startFaults.length > 0) yield { startFaults: [] };
  for (const rest of faults.length > 1 ? withoutOne(faults) : []) yield { faults: rest };
  const lastMs = Math.max(0, ...faults.map(({ atMs }) => atMs));
  const shorterMs = lastMs + ((durationMs - lastMs) >> 1);
  if (durationMs - shorterMs > 500) yield { durationMs: shorterMs };
  const idleMs = Math.min(...faults.map(({ atMs }) => atMs)) >> 1;
  if (idleMs > 300 && faults.length > 0) {
    const earlier = faults.map((fault) => ({ ...fault, atMs: fault.atMs - idleMs }));
    yield { faults: earlier, durationMs: durationMs - idleMs };
  }
  if (scenario.visitors) yield* withFewerVisitors(scenario, scenario.visitors);
  if (clients > 1) yield { clients: 1 };
  if (scenario.joiners > 0) yield { joiners: 0 };
  if (scenario.pipelinesPerNode > 1) yield { pipelinesPerNode: 1 };
  if (operations.length > 1) yield { operations: operations.slice(0, operations.length >> 1) };
}

/** The simplest scenario found that still violates the same invariant. */
export async function shrink(scenario: Scenario, invariant: string): Promise<Scenario> {
  let best = scenario;
  let runs = 0;
  for (let before: Scenario | undefined; before !== best; ) {
    before = best;
    for (const change of simpler(best)) {
      if (++runs > MAX_RUNS) return best;
      const candidate = { ...best, ...change };
      if ((await simulate(candidate)).violation?.invariant !== invariant) continue;
      best = candidate;
      break;
    }
  }
  return best;
}
