import { setMaxListeners } from 'node:events';
import type { Logger, Runtime } from 'kontiki';
import { backUpToDisks } from '../../client/admin/backup.js';
import {
  hasFailedBackup,
  isBeforeRotation,
  keyGenerationOf,
} from '../../client/status/backup-findings.js';
import type { StatusSource } from '../../client/status/status.js';
import type { Task } from '../../common/scheduler.js';
import { sleep } from '../../common/time.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { durationText } from '../../model/text.js';
import type { LatestBackup } from '../../rpc/role.js';

export interface BackupRoundsDependencies {
  readonly client: StatusSource;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly task: Task;
  readonly intervalMs: number;
  /** That of this node. */
  readonly address: string;
  /** Whether this node's member leads the OM. */
  isLeader(): boolean;
  /** The latest backup of the metadata on this node's disks. */
  latest(): Promise<LatestBackup | undefined>;
}

/** How often it is checked whether a round is due, and so also the wait for the first. */
const CHECK_MS = 60_000;
/** A large store waits this many times as long as its last round took. */
const PAUSE_RATIO = 20;
/** But at most this many intervals after its end, since that round may merely have stalled. */
const MAX_PAUSE_INTERVALS = 4;

/** A round of this leadership that has stored the metadata. */
interface Round {
  readonly durationMs: number;
  readonly nextMs: number;
  /** It doubles with each round in a row that a node has failed, and is otherwise 0. */
  readonly retryMs: number;
  readonly keyGeneration: number | undefined;
  /** This node's own disks have got a backup. */
  readonly isHere: boolean;
}

/** On the node that leads the OM, has the datanodes back up the metadata to their disks. */
export class BackupRounds {
  readonly #deps: BackupRoundsDependencies;
  readonly #closer = new AbortController();
  readonly #running: Promise<void>;
  #last: Round | undefined;
  /** Since when a round has been due, and whether a backup was known then. */
  #due: { readonly sinceMs: number; readonly hasBackup: boolean } | undefined;

  constructor(dependencies: BackupRoundsDependencies) {
    // A round calls every node at once.
    setMaxListeners(0, this.#closer.signal);
    this.#deps = dependencies;
    this.#running = this.#run();
  }

  /** A round gets one interval, and as long as the last one took (spec: O-97b). */
  get findings(): Finding[] {
    const { runtime, intervalMs, isLeader } = this.#deps;
    if (this.#due === undefined || !isLeader()) return [];
    const lateMs = runtime.clock.nowMs() - this.#due.sinceMs;
    if (lateMs <= Math.max(intervalMs, CHECK_MS) + (this.#last?.durationMs ?? 0)) return [];
    const what = this.#due.hasBackup
      ? `The backup of the metadata is ${durationText(lateMs)} overdue`
      : `The metadata has had no backup on the disks for ${durationText(lateMs)}`;
    const next = 'Run `kontiki-objectstore backup`, which says why it fails';
    return [finding('BackupOverdue', {}, what, next)];
  }

  async close(): Promise<void> {
    this.#closer.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { runtime, logger, intervalMs, isLeader } = this.#deps;
    const { signal } = this.#closer;
    while (!signal.aborted) {
      try {
        await sleep(runtime, Math.min(intervalMs, CHECK_MS), signal);
        if (isLeader()) await this.#check();
        else {
          this.#last = undefined;
          this.#due = undefined;
        }
      } catch (error) {
        const level = signal.aborted || isStoreError(error, 'Unavailable') ? 'debug' : 'warn';
        logger.log(level, `the metadata was not backed up: ${messageOf(error)}`);
      }
    }
  }

  async #check(): Promise<void> {
    const { client, runtime, latest } = this.#deps;
    // An unreadable one is replaced at once.
    const own = await latest().catch(() => undefined);
    const keyGeneration = await keyGenerationOf(client.om, { signal: this.#closer.signal });
    const known = this.#last?.isHere === false ? this.#last : own;
    const hasBackup = known !== undefined;
    const backedUp = known?.keyGeneration ?? 1;
    const isCurrent = hasBackup && !this.#isTime(own) && !isBeforeRotation(backedUp, keyGeneration);
    if (isCurrent && !(await this.#hasInheritedFailure())) {
      this.#due = undefined;
      return;
    }
    this.#due ??= { sinceMs: runtime.clock.nowMs(), hasBackup };
    await this.#deps.task.run(1, () => this.#round(keyGeneration));
  }

  /** A new leader goes by the backups on its own disks, and replaces those of 0.4.0 at once. */
  #isTime(own: LatestBackup | undefined): boolean {
    const { runtime, intervalMs } = this.#deps;
    if (this.#last !== undefined) return runtime.clock.nowMs() >= this.#last.nextMs;
    if (own === undefined || own.mayShareFiles) return true;
    return Math.abs(runtime.clock.wallTimeMs() - own.createdMs) >= intervalMs;
  }

  /** Only the datanodes can tell a new leader that a round of the former leader has failed. */
  async #hasInheritedFailure(): Promise<boolean> {
    if (this.#last !== undefined) return false;
    return await hasFailedBackup(this.#deps.client, this.#closer.signal);
  }

  async #round(keyGeneration: number | undefined): Promise<void> {
    const { client, runtime, logger, intervalMs, address } = this.#deps;
    const startMs = runtime.clock.nowMs();
    const { metadata, failures } = await backUpToDisks(client, this.#closer.signal, true);
    const durationMs = runtime.clock.nowMs() - startMs;
    const mostMs = durationMs + MAX_PAUSE_INTERVALS * intervalMs;
    const usualMs = Math.max(intervalMs, Math.min(PAUSE_RATIO * durationMs, mostMs));
    // A drive may have been full or replaced, so a round with a failure is repeated early. The
    // failure itself may have made the round slow, so `PAUSE_RATIO` does not apply to the retry.
    const backoffMs = Math.max(CHECK_MS, 2 * durationMs, 2 * (this.#last?.retryMs ?? 0));
    const retryMs = failures.length > 0 ? backoffMs : 0;
    const pauseMs = Math.min(usualMs, retryMs || usualMs);
    // The check comes a little after its time, and must not miss the round by that much.
    const nextMs = startMs + pauseMs - Math.min(intervalMs, CHECK_MS) / 2;
    if (metadata.length > 0) {
      const isHere = metadata.includes(address);
      this.#last = { durationMs, nextMs, retryMs, keyGeneration, isHere };
      this.#due = undefined;
    }
    // A node whose disks are the cause also reports that in `status`.
    for (const { node, message } of failures) {
      logger.log('info', `${node} has not stored a backup: ${message}`);
    }
    if (metadata.length === 0) throw new StoreError('Unavailable', 'no datanode has stored it');
  }
}
