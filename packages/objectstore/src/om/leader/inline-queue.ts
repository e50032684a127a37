import type { Logger, Runtime, Timer } from 'kontiki';
import { numberKey, numberOfKey } from '../../db/keys.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { type BlockAccess, moveInline } from '../inline-moves.js';
import { DEFAULT_OM_SETTINGS } from '../settings.js';
import { inlineTotalOf } from '../state/inline.js';
import { INLINE } from '../state/tables.js';
import type { Maintenance } from './maintenance.js';

export interface InlineQueueDependencies {
  readonly access: BlockAccess;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly logger: Logger;
  /** The number of the OM's voters. */
  voters(): number;
}

export type Admission = 'accepted' | 'no-pipeline' | 'too-few-voters' | 'moves-fail' | 'backlog';

/** The objects of one move. */
const MOVE_ROWS = 256;
/** A move costs all drives many fsyncs, so it waits for this many objects that come slowly. */
const GATHERED = 8;
/** That wait is at most this share of `leaseMs`. */
const LONGEST_WAIT = 1 / 5;

/** Decides whether the leader takes inline bytes, and moves them to blocks in batches. */
export class InlineQueue {
  /** Whether the SCM had no space for new blocks when `watchPipelines` last asked. */
  isClusterFull = false;
  readonly #work: Maintenance;
  readonly #deps: InlineQueueDependencies;
  /** The members of the largest pipeline that takes writes. Undefined if none is known to. */
  #pipelineSize: number | undefined;
  #areMovesFailing = false;
  /** All rows before this key were moved. Ids grow, so no upload adds a row there. */
  #from = '';
  #moving: Promise<void> | undefined;
  #next: { readonly timer: Timer; readonly atMs: number } | undefined;
  #admittedMs: number | undefined;

  constructor(work: Maintenance, dependencies: InlineQueueDependencies) {
    this.#work = work;
    this.#deps = dependencies;
  }

  /**
   * Inline bytes must have as many durable copies as their block would have (spec: O-34). They are
   * also refused while blocks cannot be written, so that a full cluster still refuses uploads
   * (spec: O-34a).
   */
  admit(): Admission {
    const { maxInlineBytes = DEFAULT_OM_SETTINGS.maxInlineBytes } = this.#work.settings;
    if (this.#pipelineSize === undefined) return 'no-pipeline';
    if (this.#deps.voters() < this.#pipelineSize) return 'too-few-voters';
    if (this.#areMovesFailing) return 'moves-fail';
    if (this.#work.read(inlineTotalOf) >= maxInlineBytes) return 'backlog';
    const nowMs = this.#deps.runtime.clock.nowMs();
    const gatherMs = GATHERED * (nowMs - (this.#admittedMs ?? nowMs));
    this.#admittedMs = nowMs;
    this.#moveSoon(Math.min(gatherMs, LONGEST_WAIT * this.#work.settings.leaseMs));
    return 'accepted';
  }

  /** Looks whether blocks can be written. */
  async watchPipelines(): Promise<void> {
    const { scm, settings, signal } = this.#work;
    try {
      const options = { signal, timeoutMs: settings.scmTimeoutMs };
      const { containers } = await scm.call('writableContainers', {}, options);
      const sizes = containers.map(({ pipeline }) => pipeline.members.length);
      this.#pipelineSize = sizes.length === 0 ? undefined : Math.max(...sizes);
      this.isClusterFull = false;
    } catch (error) {
      this.#pipelineSize = undefined;
      this.isClusterFull = isStoreError(error, 'ClusterFull');
      // Writers now ask for blocks, and get this error themselves.
      if (!isStoreError(error)) throw error;
    }
  }

  /** Moves what an earlier leader or a failed move has left, unless a move is due anyway. */
  async moveRemaining(): Promise<void> {
    const hasLostVoters = this.#deps.voters() < (this.#pipelineSize ?? 0);
    if (this.#next === undefined || hasLostVoters) await this.#move();
  }

  #move(): Promise<void> {
    this.#moving ??= this.#moveAll().finally(() => {
      this.#moving = undefined;
    });
    return this.#moving;
  }

  #moveSoon(gatherMs = 0): void {
    const { clock, timers } = this.#deps.runtime;
    const { settings, signal } = this.#work;
    const { inlineDelayMs = DEFAULT_OM_SETTINGS.inlineDelayMs } = settings;
    const start = (): void => {
      this.#next = undefined;
      if (signal.aborted) return;
      if (this.#moving !== undefined) this.#moveSoon();
      // The next round of maintenance tries again, and reports a failure.
      else this.#move().catch((error) => this.#deps.logger.log('debug', messageOf(error)));
    };
    const delayMs = Math.max(inlineDelayMs, gatherMs);
    const atMs = clock.nowMs() + delayMs;
    if (this.#next !== undefined && this.#next.atMs <= atMs) return;
    this.#next?.timer.cancel();
    this.#next = { timer: timers.schedule(delayMs, start, true), atMs };
  }

  async #moveAll(): Promise<void> {
    const { read, signal } = this.#work;
    for (let isLast = false; !isLast && read(inlineTotalOf) > 0; ) {
      const rows = await read((reader) =>
        reader.scan(INLINE, { from: this.#from }).take(MOVE_ROWS),
      );
      const items = new Map(rows.map(([key, row]) => [numberOfKey(key), row]));
      await moveInline(this.#deps.access, items, signal).catch((error) => {
        this.#areMovesFailing = true;
        throw error;
      });
      // If the total counts rows that this scan lacks, a point of a copy has brought them back.
      this.#from = rows.length > 0 ? numberKey(Math.max(...items.keys()) + 1) : '';
      isLast = rows.length < MOVE_ROWS;
    }
    this.#areMovesFailing = false;
  }
}
