import type { RaftClientReply } from '../../protocol/requests.js';
import type { Updater } from '../apply/updater.js';
import type { ServerConfig } from '../shared/server-config.js';
import type { PendingWrite } from '../write/pending-write.js';
import { RepliedIndex } from './replied-index.js';

/**
 * The minimum index that linearizable reads must observe, according to `read-index.type` (spec:
 * consensus 7.4). Followers must not expose more than the leader guarantees. So with a type that
 * trails the commit index, followers are sent that index instead, and anything that a read on the
 * leader has observed raises it.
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

  /** The minimum read index; undefined means the commit index. */
  get index(): number | undefined {
    if (this.#replied !== undefined) return this.#replied.index;
    // Any entry passed to the state machine may already be visible.
    return this.#usesApplied ? this.#updater.calledIndex : undefined;
  }

  /** The highest commit index that followers may be sent; undefined means no limit. */
  get visibleIndex(): number | undefined {
    if (this.#replied !== undefined) return this.#replied.index;
    return this.#usesApplied ? this.#updater.appliedIndex : undefined;
  }

  /** The deadline for the next `update`. */
  get deadlineMs(): number {
    return this.#replied?.deadlineMs ?? Number.POSITIVE_INFINITY;
  }

  update(nowMs: number): void {
    this.#replied?.update(this.#updater.appliedIndex, nowMs);
  }

  /** Records that a linearizable read observes the current state. */
  onRead(): void {
    this.#replied?.raise(this.#updater.calledIndex);
  }

  /** Records that a client learns that the write at `index` has completed. */
  onReplied(index: number): void {
    this.#replied?.raise(index);
  }

  /** Replies to an applied write, immediately or with the next batch. */
  reply(write: PendingWrite, reply: RaftClientReply, nowMs: number): void {
    if (this.#replied === undefined) write.reply(reply);
    else this.#replied.hold(write, reply, nowMs);
  }

  /** Sends all held replies, when the leader steps down or the division stops. */
  flush(): void {
    this.#replied?.flush();
  }
}
