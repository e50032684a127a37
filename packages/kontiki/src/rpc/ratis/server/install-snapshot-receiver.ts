import { toError } from '../../../common/errors.js';
import {
  decodeInstallSnapshotRequest,
  encodeInstallSnapshotReply,
} from '../../../proto/convert/index.js';
import {
  type InstallSnapshotRequest,
  InstallSnapshotResult,
} from '../../../protocol/server-messages.js';
import { OK_STATUS, type ServerStream, type StreamListener } from '../../transport.js';
import { checkAddressee } from './addressee.js';
import type { InstallSnapshotAnswer, RaftServerHandler } from './handler.js';
import { admit } from './identity-check.js';
import { decodeOrReport } from './malformed.js';
import { statusOfError } from './status.js';

const REFUSED = {
  success: false,
  result: InstallSnapshotResult.NOT_LEADER,
  body: undefined,
  acceptsRetryCache: false,
} as const;

/**
 * The follower's side of a snapshot transfer (spec: wire-grpc 7.5, 7.6). Requests are executed one
 * at a time, and nothing more is read meanwhile.
 */
export class InstallSnapshotStream implements StreamListener {
  readonly #stream: ServerStream;
  readonly #handler: RaftServerHandler;
  readonly #waiting: Uint8Array[] = [];
  #busy = false;
  #isFull = false;
  #halfClosed = false;
  #isOver = false;

  constructor(stream: ServerStream, handler: RaftServerHandler) {
    this.#stream = stream;
    this.#handler = handler;
  }

  onMessage(message: Uint8Array): void {
    if (this.#isOver) return;
    this.#waiting.push(message);
    if (!this.#busy) this.#next();
  }

  onHalfClose(): void {
    this.#halfClosed = true;
    if (!this.#busy) this.#next();
  }

  onEnd(): void {
    this.#isOver = true;
    this.#waiting.length = 0;
  }

  #next(): void {
    if (this.#isOver) return;
    const message = this.#waiting.shift();
    if (message === undefined) {
      if (this.#halfClosed) this.#end(undefined);
      return;
    }
    let request: InstallSnapshotRequest;
    try {
      request = decodeOrReport(this.#handler, this.#stream, message, decodeInstallSnapshotRequest);
      checkAddressee(this.#handler, request);
    } catch (error) {
      this.#end(toError(error));
      return;
    }
    this.#busy = true;
    this.#stream.pause();
    const check = this.#handler.identityCheckOf?.(request.groupId);
    const done = (
      error: Error | undefined,
      reply?: InstallSnapshotAnswer,
      refusal?: Uint8Array,
    ) => {
      this.#busy = false;
      if (this.#isOver) return;
      if (reply === undefined) {
        this.#end(error ?? new Error('no reply'));
        return;
      }
      // Back-pressure: stop reading from a peer that does not read the replies.
      this.#busy = !this.#reply(request, reply, refusal ?? check?.claimFor(request.requestorId));
      if (!this.#busy) this.#continue();
    };
    const { requestorId: from, identity: claim, leaderTerm, body } = request;
    const position = body?.kind === 'chunk' ? body.termIndex : body?.firstAvailable;
    const commitIndex = body?.kind === 'chunk' ? body.termIndex.index : undefined;
    admit(
      check,
      { from, claim, leaderTerm, position, commitIndex },
      {
        proceed: () => this.#handler.installSnapshot(request, done),
        refuse: (refusal) => done(undefined, { ...REFUSED, term: leaderTerm }, refusal),
        onFailure: done,
      },
    );
  }

  onDrain(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#busy = false;
    this.#continue();
  }

  #continue(): void {
    if (this.#isOver) return;
    this.#stream.resume();
    this.#next();
  }

  /** Returns false when there is no capacity for another reply. */
  #reply(
    request: InstallSnapshotRequest,
    reply: InstallSnapshotAnswer,
    identity: Uint8Array | undefined,
  ): boolean {
    const { requestorId, groupId, callId } = request;
    const head = { requestorId, replyId: this.#handler.id, groupId, callId, identity };
    this.#isFull = !this.#stream.send(encodeInstallSnapshotReply({ ...head, ...reply }));
    return !this.#isFull;
  }

  #end(error: Error | undefined): void {
    this.onEnd();
    this.#stream.end(error === undefined ? OK_STATUS : statusOfError(error));
  }
}
