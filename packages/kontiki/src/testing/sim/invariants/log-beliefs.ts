import { EntryKind } from '../../../proto/wire/types.js';
import type { RaftConfiguration } from '../../../protocol/configuration.js';
import { RaftPeerRole } from '../../../protocol/peer.js';
import type { DivisionInspection } from '../../../server/division/division-context.js';
import type { SnapshotInfo } from '../../../statemachine/types.js';
import type { DurableState } from '../disk/durable-state.js';
import { InvariantViolation } from './violation.js';

/** The ground truth that a server's in-memory view of its log is compared with. */
export interface LogTruth {
  readonly id: string;
  readonly disk: DurableState;
  /** False where the disk is not expected to hold the log: after corruption, or without fsync. */
  isDiskReliable(): boolean;
  latestSnapshot(): SnapshotInfo | undefined;
}

/**
 * Compares the engine's view of its log with the log and the disk, for one incarnation of a server.
 * Only changes since the last event are checked.
 */
export class LogBeliefs {
  readonly #life: DivisionInspection;
  readonly #truth: LogTruth;
  /** The indices up to which the engine's terms were compared with the log, and with the disk. */
  #comparedIndex = -1;
  #flushIndex = -1;
  #startIndex: number;
  /** Indices of the configuration entries in the log, ascending. */
  readonly #configurations: number[] = [];
  /** Indices of the configurations that leaders sent with snapshots; they override the log. */
  readonly #adopted = new Set<number>();
  #configuration: RaftConfiguration | undefined;

  constructor(life: DivisionInspection, truth: LogTruth) {
    this.#life = life;
    this.#truth = truth;
    const { engine, log, storage } = life;
    if (storage.toldIndex >= 0) this.#adopted.add(storage.toldIndex);
    const adoptConfiguration = engine.adoptConfiguration.bind(engine);
    engine.adoptConfiguration = (configuration, nowMs) => {
      const isAdopted = adoptConfiguration(configuration, nowMs);
      if (isAdopted) this.#adopted.add(configuration.index);
      return isAdopted;
    };
    this.#startIndex = log.startIndex;
    const truncate = log.truncate.bind(log);
    log.truncate = (index, generation) => {
      this.#truncated(index);
      truncate(index, generation);
    };
  }

  /** Runs after each event. Throws InvariantViolation. */
  look(): void {
    const { engine, log } = this.#life;
    if (engine.lifeCycle === 'closed') return;
    if (engine.lastIndex !== log.lastIndex) this.#lookAtEnd();
    if (log.lastIndex > this.#comparedIndex) this.#lookAtEntries();
    if (engine.configuration !== this.#configuration) this.#lookAtConfiguration();
    if (engine.flushIndex !== this.#flushIndex) this.#lookAtFlush();
    if (log.startIndex !== this.#startIndex) this.#lookAtStart();
    if (engine.commitIndex > engine.flushIndex) {
      this.#fail(`commits ${engine.commitIndex}, and has flushed ${engine.flushIndex}`);
    }
  }

  /**
   * Describes why the entry at `index` is not durable; undefined if the log or a snapshot has it.
   */
  missingAt(index: number): string | undefined {
    const { engine, log } = this.#life;
    if (index < log.startIndex || !this.#truth.isDiskReliable()) return undefined;
    const term = engine.termAt(index);
    const durable = this.#truth.disk.termAt(index);
    if (durable !== undefined && durable === term) return undefined;
    const found = durable === undefined ? 'no such entry' : `one of term ${durable}`;
    return `entry (${term}, ${index}), and its disk has ${found}`;
  }

  #truncated(index: number): void {
    this.#comparedIndex = Math.min(this.#comparedIndex, index - 1);
    this.#flushIndex = Math.min(this.#flushIndex, index - 1);
    while ((this.#configurations.at(-1) ?? -1) >= index) this.#configurations.pop();
    this.#configuration = undefined;
  }

  #lookAtEnd(): void {
    const { engine, log } = this.#life;
    // A leader hands its proposals to the log at the end of the event-loop tick.
    if (engine.role === RaftPeerRole.LEADER && engine.lastIndex > log.lastIndex) return;
    this.#fail(`believes that its log ends at ${engine.lastIndex}; it ends at ${log.lastIndex}`);
  }

  #lookAtEntries(): void {
    const { engine, log } = this.#life;
    const { lastIndex } = log;
    for (
      let index = Math.max(log.startIndex, this.#comparedIndex + 1);
      index <= lastIndex;
      index++
    ) {
      const believed = engine.termAt(index);
      const term = log.termAt(index);
      if (believed !== term) this.#fail(`takes entry (${term}, ${index}) for one of ${believed}`);
      if (log.kindAt(index) !== EntryKind.CONFIGURATION) continue;
      this.#configurations.push(index);
      this.#configuration = undefined;
    }
    this.#comparedIndex = lastIndex;
  }

  /** The active configuration must be the last one in the log, or have come with a snapshot. */
  #lookAtConfiguration(): void {
    const { engine, log } = this.#life;
    this.#configuration = engine.configuration;
    const { index } = engine.configuration;
    const last = this.#configurations.at(-1) ?? -1;
    const isPurged = index > last && index < log.startIndex;
    if (index === last || isPurged || this.#adopted.has(index)) return;
    this.#fail(`uses the configuration of entry ${index}; the last one in its log is ${last}`);
  }

  #lookAtFlush(): void {
    const { engine, log } = this.#life;
    const { flushIndex } = engine;
    for (let index = Math.max(log.startIndex, this.#flushIndex + 1); index <= flushIndex; index++) {
      const missing = this.missingAt(index);
      if (missing !== undefined) this.#fail(`believes that it has flushed ${missing}`);
    }
    this.#flushIndex = flushIndex;
  }

  /** Entries may be purged only if a durable snapshot covers them. */
  #lookAtStart(): void {
    this.#startIndex = this.#life.log.startIndex;
    if (!this.#truth.isDiskReliable()) return;
    for (const { path } of this.#truth.latestSnapshot()?.files ?? []) {
      if (this.#truth.disk.hasFile(path)) continue;
      this.#fail(`purges its log below ${this.#startIndex}, and ${path} is not durable`);
    }
  }

  #fail(what: string): never {
    throw new InvariantViolation('log beliefs', `${this.#truth.id} ${what}`);
  }
}
