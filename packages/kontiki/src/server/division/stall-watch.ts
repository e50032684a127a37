import { StallDetector } from '../../core/stall-detector.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { DivisionContext } from './division-context.js';

type StallWatchDependencies = Pick<
  DivisionContext,
  'calls' | 'config' | 'engine' | 'isRunning' | 'logger' | 'nowMs'
>;

const INTERVAL_MS = 100;
/** An entry counts as stored only after these calls have finished. */
const STORING_CALLS = ['dataApi.write', 'dataApi.flush', 'dataApi.truncate'];

/** Says which step of the write path has stopped on this member, for its operator. */
export class StallWatch {
  /** Undefined while all steps move, or have nothing to do. */
  reason: string | undefined;
  readonly #deps: StallWatchDependencies;
  readonly #steps: Record<'flush' | 'apply' | 'commit' | 'start', StallDetector>;
  #lookedAtMs: number;
  /** A clock that leaves out the times in which this member did not look. */
  #watchedMs = 0;

  constructor(deps: StallWatchDependencies) {
    this.#deps = deps;
    this.#lookedAtMs = deps.nowMs();
    const step = (): StallDetector => new StallDetector(0);
    this.#steps = { flush: step(), apply: step(), commit: step(), start: step() };
  }

  update(nowMs: number, hasStartingWrites: boolean): void {
    if (nowMs - this.#lookedAtMs < INTERVAL_MS) return;
    const { calls, config, engine, isRunning, logger } = this.#deps;
    const { stallTimeoutMs } = config.engine;
    this.#watchedMs += Math.min(nowMs - this.#lookedAtMs, stallTimeoutMs / 2);
    this.#lookedAtMs = nowMs;
    const { lastIndex, flushIndex, commitIndex, appliedIndex } = engine;
    const isLeader = engine.role === RaftPeerRole.LEADER;
    const { flush, apply, commit, start } = this.#steps;
    const call = calls.oldestOf(STORING_CALLS);
    const storage = call === undefined ? 'its disk' : `its disk or ${call}`;
    const steps = [
      [flush, flushIndex, lastIndex, `${storage} does not store`],
      [apply, appliedIndex, commitIndex, 'its state machine does not apply'],
      [commit, commitIndex, isLeader ? lastIndex : -1, 'no quorum stores'],
      [
        start,
        lastIndex,
        isLeader && hasStartingWrites ? lastIndex + 1 : -1,
        'startTransaction does not finish for',
      ],
    ] as const;
    let reason: string | undefined;
    for (const [step, index, target, what] of steps) {
      step.observe(index, isRunning() ? target : -1, this.#watchedMs);
      if (this.#watchedMs - step.sinceMs >= stallTimeoutMs) reason ??= `${what} entry ${index + 1}`;
    }
    if (reason !== undefined && this.reason === undefined)
      logger.log('warn', `makes no progress: ${reason}`);
    this.reason = reason;
  }
}
