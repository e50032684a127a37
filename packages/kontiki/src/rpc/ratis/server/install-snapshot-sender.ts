import { toError } from '../../../common/errors.js';
import {
  decodeInstallSnapshotReply,
  encodeInstallSnapshotParts,
  encodeInstallSnapshotRequest,
} from '../../../proto/convert/index.js';
import { misroutedError } from '../../../protocol/misrouting.js';
import type {
  InstallSnapshotReply,
  InstallSnapshotRequest,
} from '../../../protocol/server-messages.js';
import {
  type ClientStream,
  type RpcChannel,
  StatusCode,
  type StreamListener,
} from '../../transport.js';
import type { ReplyCheck } from './identity-check.js';
import { Paths } from './method-paths.js';
import { errorOfStatus } from './status.js';

/** The events of a snapshot stream, for its sender. Nothing is called after `onEnd`. */
export interface InstallStreamListener {
  onReply(reply: InstallSnapshotReply): void;
  /** There is capacity again after `send` returned false. */
  onDrain(): void;
  /** The stream has ended. Without an error, the follower completed it. */
  onEnd(error: Error | undefined): void;
}

/** The leader's side of one snapshot transfer, or of one notification. */
export class InstallStream implements StreamListener {
  readonly #listener: InstallStreamListener;
  readonly #stream: ClientStream;
  readonly #identity: ReplyCheck | undefined;
  #ended = false;
  /** The peer that the requests were meant for. */
  #addressee = '';

  constructor(channel: RpcChannel, listener: InstallStreamListener, identity?: ReplyCheck) {
    this.#identity = identity;
    this.#listener = listener;
    this.#stream = channel.openStream(Paths.installSnapshot, this);
  }

  /**
   * Returns false when the stream is full; then wait for `onDrain`. The memory of a chunk may be
   * used again after its reply.
   */
  send(request: InstallSnapshotRequest): boolean {
    this.#addressee = request.replyId;
    const encode = this.#stream.forgetsMessages
      ? encodeInstallSnapshotParts
      : encodeInstallSnapshotRequest;
    return this.#stream.send(encode({ ...request, identity: this.#identity?.claimFor() }));
  }

  /** No more requests. */
  halfClose(): void {
    this.#stream.halfClose();
  }

  /** Cancels the stream; no more events are delivered. */
  cancel(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#stream.cancel();
  }

  onMessage(message: Uint8Array): void {
    if (this.#ended) return;
    let reply: InstallSnapshotReply;
    try {
      reply = decodeInstallSnapshotReply(message);
      if (reply.replyId !== this.#addressee) throw misroutedError(this.#addressee, reply.replyId);
      const foreign = this.#identity?.checkReply(reply.replyId, reply.identity);
      if (foreign !== undefined) throw foreign;
    } catch (error) {
      this.cancel();
      this.#listener.onEnd(toError(error));
      return;
    }
    this.#listener.onReply(reply);
  }

  onDrain(): void {
    if (!this.#ended) this.#listener.onDrain();
  }

  onEnd(status: Parameters<typeof errorOfStatus>[0]): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#listener.onEnd(status.code === StatusCode.OK ? undefined : errorOfStatus(status));
  }
}
