import { Deque } from '../../../common/deque.js';
import { toError } from '../../../common/errors.js';
import { type Loan, loanOf } from '../../../common/loans.js';
import { clientRequestFromWire } from '../../../proto/convert/index.js';
import { decodeClientRequest } from '../../../proto/wire/index.js';
import type { RaftClientReply, RaftClientRequest } from '../../../protocol/requests.js';
import { OK_STATUS, type ServerStream, type StreamListener } from '../../transport.js';
import type { RaftServerHandler, ReplySink } from './handler.js';
import { LentMessages } from './lent-messages.js';
import { ReadLimiter } from './read-limiter.js';
import type { ReplyEncoder } from './reply-encoder.js';
import { statusOfError } from './status.js';

/** The sink for one reply. It may long outlive its stream, so it must not hold the request. */
class Reply implements ReplySink {
  readonly #stream: UnorderedStream;
  readonly #isQuery: boolean;
  #loan: Loan | undefined;

  constructor(stream: UnorderedStream, isQuery: boolean, loan: Loan | undefined) {
    this.#loan = loan;
    this.#stream = stream;
    this.#isQuery = isQuery;
  }

  get isOver(): boolean {
    return this.#stream.isOver;
  }

  onReply(reply: RaftClientReply): void {
    this.#stream.replied(this.#isQuery, reply);
    this.#release();
  }

  onFailure(error: Error): void {
    this.#stream.fail(error);
    this.#release();
  }

  #release(): void {
    this.#loan?.release();
    this.#loan = undefined;
  }
}

/**
 * The server side of an unordered client stream. Replies are sent as they become ready; an error of
 * one request ends the stream (spec: wire-grpc 5.5).
 */
export class UnorderedStream implements StreamListener {
  readonly #stream: ServerStream;
  readonly #handler: RaftServerHandler;
  readonly #encoder: ReplyEncoder;
  readonly #readLimiter = new ReadLimiter();
  /** Requests that wait for capacity, oldest first. The stream is paused meanwhile. */
  readonly #waiting = new Deque<RaftClientRequest>();
  readonly #lent: LentMessages;
  #submitting = false;
  #paused = false;
  #outstanding = 0;
  #halfClosed = false;
  /** True if the stream has had no request since the last `onMoveRequested`. */
  #isIdleSinceMove = false;
  #isOver = false;

  constructor(stream: ServerStream, handler: RaftServerHandler, encoder: ReplyEncoder) {
    this.#stream = stream;
    this.#handler = handler;
    this.#encoder = encoder;
    this.#lent = new LentMessages(stream, handler);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  onMessage(message: Uint8Array): void {
    if (this.#isOver) return;
    this.#isIdleSinceMove = false;
    try {
      const request = clientRequestFromWire(decodeClientRequest(message));
      this.#waiting.push(this.#lent.ofClient(message, request));
    } catch (error) {
      this.fail(toError(error));
      return;
    }
    this.#submitWaiting();
  }

  onHalfClose(): void {
    this.#halfClosed = true;
    this.#finishIfDone();
  }

  /**
   * The client is one that keeps its stream after a GOAWAY, such as Ratis'. The stream is completed
   * only if it is idle from one call to the next, so a stream in use stays where it is.
   */
  onMoveRequested(): void {
    const isIdle = this.#outstanding + this.#waiting.length === 0;
    if (isIdle && this.#isIdleSinceMove) this.onHalfClose();
    this.#isIdleSinceMove = isIdle;
  }

  onDrain(): void {
    this.#readLimiter.isFull = false;
    this.#submitWaiting();
  }

  onEnd(): void {
    this.#isOver = true;
    this.#waiting.takeFrom(0);
  }

  #submitWaiting(): void {
    // A reply may arrive synchronously while its request is being submitted.
    if (this.#submitting) return;
    this.#submitting = true;
    while (!this.#isOver) {
      const request = this.#waiting.at(0);
      if (request === undefined || !this.#readLimiter.admits(request)) break;
      this.#waiting.shift();
      this.#submit(request);
    }
    this.#submitting = false;
    if (this.#isOver) return;
    this.#pauseOrResume();
    this.#finishIfDone();
  }

  #submit(request: RaftClientRequest): void {
    this.#outstanding++;
    const isQuery = this.#readLimiter.enter(request);
    this.#handler.submitClientRequest(request, new Reply(this, isQuery, loanOf(request.message)));
  }

  /** Sends the reply to an executed request. */
  replied(isQuery: boolean, reply: RaftClientReply): void {
    this.#outstanding--;
    if (isQuery) this.#readLimiter.leave(reply);
    if (this.#isOver) return;
    if (!this.#stream.send(this.#encoder.encode(reply))) this.#readLimiter.isFull = true;
    this.#submitWaiting();
  }

  /** Ends the stream for a failure that no reply can carry. */
  fail(error: Error): void {
    if (this.#isOver) return;
    this.onEnd();
    this.#stream.end(statusOfError(error));
  }

  #pauseOrResume(): void {
    const pauses = this.#waiting.length > 0 || this.#readLimiter.isFull;
    if (pauses === this.#paused) return;
    this.#paused = pauses;
    if (pauses) this.#stream.pause();
    else this.#stream.resume();
  }

  #finishIfDone(): void {
    const open = this.#outstanding + this.#waiting.length;
    if (!this.#halfClosed || open > 0 || this.#isOver || this.#submitting) return;
    this.#isOver = true;
    this.#stream.end(OK_STATUS);
  }
}
