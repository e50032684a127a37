/**
 * Without a hand-over, each thread gets its copy of a listening socket through a child process.
 * While Linux forks that child, it copies the page tables, and all threads of this process stand
 * still.
 */
import { toError } from '../../../common/errors.js';
import type { MovableContext } from './pool-member.js';

/** The pause of one fork for each gigabyte of resident memory, as measured on a 2 GHz core. */
const PAUSE_MS_PER_GB = 40;
/** The time between two turns, beyond twice their pause, in which heartbeats can be sent. */
const GAP_MS = 50;
/** Each child takes five tasks while it lives. */
const FORKS_PER_TURN_MAX = 4;

/** Resolves after the latest turn and its gap. All ports of the process take turns. */
let lastTurn: Promise<void> = Promise.resolve();

/** Waits for all promises, and returns the error of the first one that was rejected. */
export async function firstFailureOf(all: readonly Promise<void>[]): Promise<Error | undefined> {
  const failure = (await Promise.allSettled(all)).find((result) => result.status === 'rejected');
  return failure && toError(failure.reason);
}

/**
 * Starts steps that each fork once, in turns that are so far apart that their pauses do not add up.
 * Steps share a turn while their pauses stay well below the limit, because a saturated main thread
 * is late for every turn. Starts none if a single pause could cause an election. Returns the first
 * failure, or the reason for not starting.
 */
export async function runForks(
  steps: readonly (() => Promise<void>)[],
  { runtime, pauseMsMax }: Pick<MovableContext, 'runtime' | 'pauseMsMax'>,
  isCancelled: () => boolean,
  residentBytes: number = process.memoryUsage.rss(),
): Promise<Error | undefined> {
  const pauseMs = Math.round((PAUSE_MS_PER_GB * residentBytes) / 1e9);
  if (pauseMs > pauseMsMax) {
    return new Error(
      `starting a child process would pause this large process for about ${pauseMs} ms, which ` +
        'is more than half of raft.server.rpc.timeout.min. Set the size of the worker group, so ' +
        'that its threads start with the server',
    );
  }
  const results: Promise<Error | undefined>[] = [];
  const harmless = Math.floor(pauseMsMax / 2 / Math.max(1, pauseMs));
  const perTurn = Math.max(1, Math.min(FORKS_PER_TURN_MAX, harmless));
  for (let at = 0; at < steps.length; at += perTurn) {
    const together = steps.slice(at, at + perTurn);
    const turn = lastTurn.then(async () => {
      if (isCancelled()) return;
      results.push(firstFailureOf(together.map((step) => step())));
      const gapMs = GAP_MS + 2 * together.length * pauseMs;
      await new Promise<void>((resolve) => runtime.timers.schedule(gapMs, resolve));
    });
    lastTurn = turn;
    await turn;
  }
  return (await Promise.all(results)).find((failure) => failure !== undefined);
}
