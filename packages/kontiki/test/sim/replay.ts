import { writeFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { InvariantViolation } from '#src/testing/sim/invariants/violation.js';
import type { Scenario } from '#src/testing/sim/scenario.js';
import { reachedFaults, shrinkScenario } from '#src/testing/sim/shrink.js';
import { simulate } from '#src/testing/sim/simulate.js';
import { drawDiagram } from '#src/testing/sim/timeline/diagram.js';
import { Timeline } from '#src/testing/sim/timeline/timeline.js';

export interface ReplayOptions {
  readonly scenario: Scenario;
  /** Looks for a smaller scenario that fails in the same way. */
  readonly shrink: boolean;
  readonly timeline: boolean;
  /** The path of the HTML diagram. */
  readonly html: string | undefined;
  print(text: string): void;
}

const LINES = 400;
/** How much time after a failure is shown. */
const AFTERMATH_MS = 5;

/** Runs one scenario and prints what happened. Returns true if it passed. */
export async function replay(options: ReplayOptions): Promise<boolean> {
  const { print } = options;
  let { scenario } = options;
  const first = await simulate(scenario);
  const reached = (one: Scenario, ms: number): Scenario => ({
    ...one,
    faults: reachedFaults(one.faults, ms),
  });
  if (options.shrink) {
    if (first.failure === undefined) print('it does not fail: there is nothing to shrink');
    else {
      const { disturbedMs } = first;
      scenario = await shrinkScenario(reached(scenario, disturbedMs), (one) => simulate(one));
    }
  }
  const timeline = new Timeline();
  const { failure, events, virtualMs, disturbedMs, hash } = await simulate(scenario, { timeline });
  // If a violation was detected late, show the time at which it happened.
  const seenMs = failure instanceof InvariantViolation ? failure.atMs : undefined;
  const untilMs = seenMs === undefined ? undefined : seenMs + AFTERMATH_MS;
  if (options.timeline) {
    const all = timeline.entries.length;
    if (all > LINES) print(`${LINES} of ${all} lines; --html has more`);
    print(timeline.describe(LINES, untilMs));
  }
  print(`scenario: ${JSON.stringify(reached(scenario, disturbedMs))}`);
  print(`${events} events in ${virtualMs.toFixed(0)} virtual ms, hash ${hash}`);
  print(failure === undefined ? 'no violation' : inspect(failure));
  if (options.html !== undefined) {
    const title = `seed ${scenario.seed}: ${failure?.message.split('\n', 1)[0] ?? 'all well'}`;
    writeFileSync(options.html, drawDiagram(title, timeline.entries, untilMs));
    print(`drawn in ${options.html}`);
  }
  return failure === undefined;
}
