import type { RaftClientReply } from '../../protocol/requests.js';
import type { Updater } from '../apply/updater.js';
import type { ServerConfig } from '../shared/server-config.js';
import type { PendingWrite } from '../write/pending-write.js';
import { RepliedIndex } from './replied-index.js';

/**
 * The index that linearizable reads must see at least, by `read-index.type` (spec: consensus 7.4).
 * Followers must not show more than the leader answers for: with a type below the commit index they
 * are told that index instead, and what a read at the leader showed counts from then on.
 */
export class ReadBase {
  readonly #updater: Updater;
  readonly #usesApplied: boolean;
  readonly #replied: RepliedIndex | undefined;

  constructor(config: ServerConfig, updater: Updater) {
    this.#updater = updater;
    this.#usesApplied = config.readIndexType === 'APPLIED_INDEX';
    this.#replied =
      config.readIndexType === 'REPLIED_INDEX'
        ? new RepliedIndex(config.repliedIndexBatchIntervalMs, updater.appliedIndex)
        : undefined;
  }

  /** Undefined: the commit index. */
  get index(): number | undefined {
    if (this.#replied !== undefined) return this.#replied.index;
    // Whatever the state machine was given may show.
    return this.#usesApplied ? this.#updater.calledIndex : undefined;
  }

  /** What followers may be told to be committed; undefined: all that is. */
  get visibleIndex(): number | undefined {
    if (this.#replied !== undefined) return this.#replied.index;
    return this.#usesApplied ? this.#updater.appliedIndex : undefined;
  }

  /** When `update` must be called at the latest. */
  get deadlineMs(): number {
    return this.#replied?.deadlineMs ?? Number.POSITIVE_INFINITY;
  }

  update(nowMs: number): void {
    this.#replied?.update(this.#updater.appliedIndex, nowMs);
  }

  /** A linearizable read shows the state machine as it is now. */
  shown(): void {
    this.#replied?.raise(this.#updater.calledIndex);
  }

  /** Somebody is told that the write at `index` is done. */
  told(index: number): void {
    this.#replied?.raise(index);
  }

  /** A write was applied: its client is told now, or with a batch. */
  reply(write: PendingWrite, reply: RaftClientReply, nowMs: number): void {
    if (this.#replied === undefined) write.reply(reply);
    else this.#replied.hold(write, reply, nowMs);
  }

  /** The office ends, or the division stops: nothing is held any more. */
  flush(): void {
    this.#replied?.flush();
  }
}
