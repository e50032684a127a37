import { IdTable } from '../../../common/id-table.js';
import type {
  AppendEntriesReplyMessage,
  AppendEntriesRequestHeader,
  LogEntry,
} from '../../../proto/wire/types.js';
import type { CallId, RaftGroupId } from '../../../protocol/ids.js';
import type { RpcStatus, StandIn } from '../../transport.js';
import type { AppendSender, AppendStreamListener } from './append-entries-sender.js';

/** The part of one group. */
class Share implements AppendSender {
  readonly group: Uint8Array;
  readonly listener: AppendStreamListener;
  /** It was told to wait until there is room. */
  waits = false;
  readonly #owner: HeartbeatStream;

  constructor(owner: HeartbeatStream, group: Uint8Array, listener: AppendStreamListener) {
    this.#owner = owner;
    this.group = group;
    this.listener = listener;
  }

  send(header: AppendEntriesRequestHeader, entries: readonly LogEntry[]): boolean {
    const room = this.#owner.send(header, entries);
    if (!room) this.waits = true;
    return room;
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
 * One stream to a peer for the heartbeats of all groups: those that are due together leave in one
 * write, and a thousand groups cost no thousand streams. Replies find their group by its id. Ratis
 * has a stream for each group, but its servers keep no group with a stream (spec: wire-grpc 7.3).
 */
export class HeartbeatStream {
  readonly #open: (listener: AppendStreamListener) => AppendSender;
  readonly #shares = new IdTable<Share>();
  #stream: AppendSender | undefined;

  constructor(open: (listener: AppendStreamListener) => AppendSender) {
    this.#open = open;
  }

  /**
   * The part of a group, whose earlier one is told nothing more. The stream is opened when there is
   * none; what the transport throws then is passed on.
   */
  join(groupId: RaftGroupId, listener: AppendStreamListener): AppendSender {
    this.#stream ??= this.#open({
      onReply: (reply) => this.#onReply(reply),
      onDrain: () => this.#onDrain(),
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

  /** The stream ends when nobody has a part of it. */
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
      if (!share.waits) continue;
      share.waits = false;
      share.listener.onDrain();
    }
  }

  /** Call ids are those of one group: which one failed is not known. */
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
