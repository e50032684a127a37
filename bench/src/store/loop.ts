/** A closed loop, which ends after `count` tasks or after `seconds`. */
export interface Loop {
  readonly inFlight: number;
  readonly count?: number;
  readonly seconds?: number;
}

export interface Timing {
  /** From the first task's start to the last one's end. */
  readonly seconds: number;
  /** One for each task. */
  readonly taskSeconds: readonly number[];
}

/** Runs tasks with consecutive indices. Rejects with the first failure, once all have stopped. */
export async function runLoop(
  { inFlight, count = Number.POSITIVE_INFINITY, seconds = Number.POSITIVE_INFINITY }: Loop,
  task: (index: number, lane: number) => Promise<unknown>,
): Promise<Timing> {
  const taskSeconds: number[] = [];
  const failures: unknown[] = [];
  const started = performance.now();
  let next = 0;
  const run = async (_: unknown, lane: number): Promise<void> => {
    let now = performance.now();
    while (next < count && now - started < seconds * 1000 && failures.length === 0) {
      const before = now;
      await task(next++, lane).catch((error: unknown) => failures.push(error));
      now = performance.now();
      taskSeconds.push((now - before) / 1000);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, run));
  if (failures.length > 0) throw failures[0];
  return { seconds: (performance.now() - started) / 1000, taskSeconds };
}

export const perSecond = ({ seconds, taskSeconds }: Timing): number => taskSeconds.length / seconds;
