import { IdTable } from '../../../common/id-table.js';
import type {
  AppendEntriesReplyMessage,
  AppendEntriesRequestHeader,
  LogEntry,
} from '../../../proto/wire/types.js';
import type { CallId, RaftGroupId } from '../../../protocol/ids.js';
import type { RpcStatus, StandIn } from '../../transport.js';
import type { AppendSender, AppendStreamListener } from './append-entries-sender.js';

/** One group's share of the stream. */
class Share implements AppendSender {
  readonly group: Uint8Array;
  readonly listener: AppendStreamListener;
  /** True while the group waits for capacity. */
  isWaiting = false;
  readonly #owner: HeartbeatStream;

  constructor(owner: HeartbeatStream, group: Uint8Array, listener: AppendStreamListener) {
    this.#owner = owner;
    this.group = group;
    this.listener = listener;
  }

  send(header: AppendEntriesRequestHeader, entries: readonly LogEntry[]): boolean {
    const hasCapacity = this.#owner.send(header, entries);
    if (!hasCapacity) this.isWaiting = true;
    return hasCapacity;
  }

  standIn(header: AppendEntriesRequestHeader): StandIn | undefined {
    return this.#owner.standIn(header);
  }

  halfClose(): void {
    this.#owner.leave(this);
  }

  cancel(): void {
    this.#owner.leave(this);
  }
}

/**
 * One stream to a peer for the heartbeats of all groups: heartbeats that are due together go out in
 * one write, and a thousand groups do not need a thousand streams. Replies are routed by group id.
 * Ratis uses one stream per group, but its servers do not bind a stream to a group (spec: wire-grpc
 * 7.3).
 */
export class HeartbeatStream {
  readonly #open: (listener: AppendStreamListener) => AppendSender;
  readonly #shares = new IdTable<Share>();
  #stream: AppendSender | undefined;

  constructor(open: (listener: AppendStreamListener) => AppendSender) {
    this.#open = open;
  }

  /**
   * Creates a group's share; its previous share gets no more events. Opens the stream if there is
   * none, and passes on any error that the transport throws.
   */
  join(groupId: RaftGroupId, listener: AppendStreamListener): AppendSender {
    this.#stream ??= this.#open({
      onReply: (reply) => this.#onReply(reply),
      onDrain: () => this.#onDrain(),
      onMoveRequested: () => this.#onMoveRequested(),
      onEnd: (failed, clean, status) => this.#onEnd(failed, clean, status),
    });
    const share = new Share(this, groupId.bytes, listener);
    this.#shares.set(groupId.bytes, share);
    return share;
  }

  send(header: AppendEntriesRequestHeader, entries: readonly LogEntry[]): boolean {
    return this.#stream?.send(header, entries) ?? false;
  }

  standIn(header: AppendEntriesRequestHeader): StandIn | undefined {
    return this.#stream?.standIn(header);
  }

  /** Removes a share. The stream ends with its last share. */
  leave(share: Share): void {
    if (this.#shares.get(share.group) !== share) return;
    this.#shares.delete(share.group);
    if (this.#shares.size > 0) return;
    this.#stream?.halfClose();
    this.#stream = undefined;
  }

  #onReply(reply: AppendEntriesReplyMessage): void {
    this.#shares.get(reply.raftGroupId)?.listener.onReply(reply);
  }

  #onDrain(): void {
    for (const share of this.#shares.values()) {
      if (!share.isWaiting) continue;
      share.isWaiting = false;
      share.listener.onDrain();
    }
  }

  /** Every group joins a new stream. Heartbeats in flight arrive, but their replies are dropped. */
  #onMoveRequested(): void {
    const shares = this.#shares.values();
    this.#shares.clear();
    this.#stream?.halfClose();
    this.#stream = undefined;
    for (const share of shares) share.listener.onMoveRequested?.();
  }

  /** Call ids are per group, so the failed request cannot be identified. */
  #onEnd(
    _failed: { readonly callId: CallId; readonly isHeartbeat: boolean } | undefined,
    clean: boolean,
    status: RpcStatus,
  ): void {
    const shares = this.#shares.values();
    this.#shares.clear();
    this.#stream = undefined;
    for (const share of shares) share.listener.onEnd(undefined, clean, status);
  }
}
