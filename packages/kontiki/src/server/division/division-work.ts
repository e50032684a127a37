import type { EngineCommand } from '../../core/commands.js';
import { CommandRunner } from './command-runner.js';
import type { DivisionComponents } from './division-components.js';
import type { DivisionContext } from './division-context.js';
import type { DriverHooks } from './driver.js';
import type { EngineEvents } from './engine-events.js';

/** How often the log cache is updated with the entries that are still needed. */
const POSITIONS_INTERVAL_MS = 25;

/** What a division does in each step of its driver. */
export class DivisionWork implements DriverHooks {
  readonly #parts: DivisionContext;
  readonly #components: DivisionComponents;
  readonly #events: EngineEvents;
  readonly #runner: CommandRunner;
  #isApplyDeferred = false;
  #positionsAtMs = 0;

  constructor(parts: DivisionContext, components: DivisionComponents, events: EngineEvents) {
    this.#parts = parts;
    this.#components = components;
    this.#events = events;
    const { appends, appenders, votes, membership, reads, updater } = components;
    const targets = { appends, appenders, votes, membership, reads, updater, events };
    this.#runner = new CommandRunner(parts, targets);
  }

  flushProposals(): void {
    this.#components.writes.flush();
  }

  run(command: EngineCommand): void {
    this.#runner.run(command);
    if (command.kind === 'appendEntries') this.#applyLater();
  }

  work(nowMs: number): void {
    const { engine, identity, retryCache } = this.#parts;
    const { appenders, readBase, reads, snapshots, updater, watches } = this.#components;
    identity.update();
    reads.indices.start(nowMs);
    appenders.pump(nowMs);
    if (!this.#isApplyDeferred && updater.step() && !this.#events.isClosing) {
      engine.onApplied(updater.appliedIndex, nowMs);
    }
    this.#supervise(nowMs);
    readBase.update(nowMs);
    reads.waiters.update(this.#components.readableIndex, nowMs);
    // The reads that were just served may have raised it.
    const { visibleIndex } = readBase;
    if (visibleIndex !== undefined) engine.setVisibleIndex(visibleIndex, nowMs);
    watches.update(nowMs);
    engine.setCommitUrgent(watches.waitForCommit, nowMs);
    snapshots.update(nowMs);
    retryCache.update(nowMs);
    if (nowMs >= this.#positionsAtMs) this.#updatePositions(nowMs);
  }

  workAtMs(): number {
    const { appenders, readBase, reads, snapshots, updater, watches } = this.#components;
    return Math.min(
      appenders.pumpAtMs(),
      reads.waiters.deadlineMs,
      readBase.deadlineMs,
      watches.deadlineMs,
      snapshots.deadlineMs,
      updater.deadlineMs,
      this.#parts.retryCache.deadlineMs,
    );
  }

  failed(error: Error): void {
    this.#parts.fail(error);
  }

  #supervise(nowMs: number): void {
    const { installs, replacement, reports, stalls, writes } = this.#components;
    const { hasStarting } = writes;
    this.#parts.engine.setStartingWrites(hasStarting);
    stalls.update(nowMs, hasStarting);
    if (reports === undefined) return;
    reports.update(nowMs);
    if (!installs.inProgress) replacement.update(nowMs);
  }

  #updatePositions(nowMs: number): void {
    const { engine, log, stateMachine } = this.#parts;
    if (!log.isCaching) return;
    this.#positionsAtMs = nowMs + POSITIONS_INTERVAL_MS;
    log.setPositions({
      appliedIndex: this.#components.updater.appliedIndex,
      snapshotIndex: stateMachine.getLatestSnapshot()?.termIndex.index ?? -1,
      followerNextIndices: engine.followers(nowMs).map((follower) => follower.matchIndex + 1),
    });
  }

  /** A follower first starts writing new entries, so that applying overlaps with the fsync. */
  #applyLater(): void {
    if (this.#isApplyDeferred) return;
    this.#isApplyDeferred = true;
    this.#parts.runtime.timers.defer(this.#resumeApplies);
  }

  readonly #resumeApplies = (): void => {
    this.#isApplyDeferred = false;
    this.#parts.submit(nothing);
  };
}

function nothing(): void {
  // The step that follows an input does the work.
}
