import type { Timer, Timers } from '../../../common/runtime.js';
import { RaftIOException, TimeoutIOException } from '../../../protocol/exceptions.js';
import type {
  InstallSnapshotReply,
  InstallSnapshotRequest,
} from '../../../protocol/server-messages.js';
import type {
  InstallStream,
  InstallStreamListener,
} from '../../../rpc/ratis/server/install-snapshot-sender.js';

export interface InstallCallOptions {
  readonly request: InstallSnapshotRequest;
  readonly timeoutMs: number;
  readonly timers: Timers;
  open(listener: InstallStreamListener): InstallStream;
  /** Called once with the reply or an error, unless the call was stopped. */
  onEnd(reply: InstallSnapshotReply | undefined, error: Error | undefined): void;
}

/**
 * A single request and reply on its own snapshot stream: a notification (spec: consensus 5.4), or a
 * probe.
 */
export class InstallCall implements InstallStreamListener {
  readonly #options: InstallCallOptions;
  readonly #stream: InstallStream;
  readonly #timer: Timer;
  #ended = false;

  constructor(options: InstallCallOptions) {
    this.#options = options;
    this.#stream = options.open(this);
    this.#timer = options.timers.schedule(options.timeoutMs, () => {
      this.#end(undefined, new TimeoutIOException('a snapshot request timed out'));
    });
    this.#stream.send(options.request);
    this.#stream.halfClose();
  }

  stop(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#timer.cancel();
    this.#stream.cancel();
  }

  onReply(reply: InstallSnapshotReply): void {
    if (reply.body?.kind === 'snapshotIndex') this.#end(reply, undefined);
    else this.#end(undefined, new RaftIOException('the reply is not of the kind of the request'));
  }

  onDrain(): void {
    // There is only one request.
  }

  onEnd(error: Error | undefined): void {
    this.#end(undefined, error ?? new RaftIOException('the follower hung up'));
  }

  #end(reply: InstallSnapshotReply | undefined, error: Error | undefined): void {
    if (this.#ended) return;
    this.stop();
    this.#options.onEnd(reply, error);
  }
}
