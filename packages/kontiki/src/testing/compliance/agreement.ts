import type { Outcome, Run, RunEntry } from './entries.js';
import { indexAfter } from './entries.js';
import type { Environment } from './environment.js';
import type { MachinePromise } from './errors.js';
import type { MachineHost } from './machine-host.js';
import { shown } from './outcome.js';

/** The maximum number of entries in one burst. */
const BURST = 5;

/**
 * Applies a run's entries from `from` (inclusive) to `to` (exclusive) as a follower would, and
 * checks that the results match the run's. Entries before `appended` are already in the log.
 */
export async function follow(
  environment: Environment,
  host: MachineHost,
  run: Run,
  from: number,
  to: number,
  promise: MachinePromise,
  appended = from,
): Promise<void> {
  for (let next = from; next < to; ) {
    const until = Math.min(to, next + 1 + environment.below(BURST));
    const burst = run.entries.slice(next, until);
    await appendAll(host, run.entries.slice(Math.max(next, appended), until));
    const outcomes = await host.apply(burst);
    for (const [i, outcome] of outcomes.entries()) {
      checkResult(environment, host, run, next + i, outcome, promise);
    }
    next = until;
  }
}

/** The number of a run's entries up to and including a log index. */
export function countAt(run: Run, index: number): number {
  return run.entries.filter((entry) => entry.position.index <= index).length;
}

/** Writes and flushes the state machine data of entries. */
export async function appendAll(host: MachineHost, entries: readonly RunEntry[]): Promise<void> {
  await Promise.all(entries.map((entry) => host.append(entry)));
  const last = entries.at(-1);
  if (last !== undefined) await host.flush(last.position.index);
}

/** Checks that a machine's result for the entry at a position matches the run's. */
export function checkResult(
  environment: Environment,
  host: MachineHost,
  run: Run,
  place: number,
  outcome: Outcome,
  promise: MachinePromise,
): void {
  const expected = run.outcomes[place];
  if (outcome === expected) return;
  const index = run.entries[place]?.position.index ?? -1;
  const text = `${host.name} returned ${shown(outcome)}, expected ${shown(expected)}`;
  environment.broken(promise, index, text);
}

/** Checks that a machine's state matches the run's after the given number of entries. */
export async function checkState(
  environment: Environment,
  host: MachineHost,
  run: Run,
  count: number,
  promise: MachinePromise,
): Promise<void> {
  host.checkPosition();
  const answers = await host.ask();
  const expected = run.answers[count] ?? [];
  for (const [i, answer] of answers.entries()) {
    if (answer === expected[i]) continue;
    const text =
      `${host.name} replied to query ${i} with ${shown(answer)}, ` +
      `expected ${shown(expected[i])}`;
    environment.broken(promise, indexAfter(run, count), text);
  }
}
