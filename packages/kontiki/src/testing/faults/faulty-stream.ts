import { toError } from '../../common/errors.js';
import {
  type ClientStream,
  type OutgoingMessage,
  type RpcStatus,
  StatusCode,
  type StreamListener,
} from '../../rpc/transport.js';
import type { DisturbedStream, Links } from './links.js';
import { type Item, Passage } from './passage.js';

/** Options of a stream with fault injection. */
export interface DisturbedStreamOptions {
  readonly links: Links;
  readonly route: DisturbedStream['route'];
  readonly listener: StreamListener;
  /** The high-water mark: the stream is full when more bytes than this are queued. */
  readonly markBytes: number;
  /** Opens the underlying stream. */
  readonly open: (listener: StreamListener) => ClientStream;
}

/** A stream whose messages, in both directions, are subject to the rules of its links. */
export class DisturbedClientStream implements ClientStream, DisturbedStream {
  readonly #options: DisturbedStreamOptions;
  readonly #inner: ClientStream | undefined;
  readonly #requests: Passage;
  readonly #replies: Passage;
  #isFull = false;
  #isReaderPaused = false;
  #isReading = true;
  /** The status to end with, overriding that of the underlying stream. */
  #verdict: RpcStatus | undefined;
  #isCancelled = false;
  #isOver = false;

  constructor(options: DisturbedStreamOptions) {
    this.#options = options;
    const { links } = options;
    const { kind, from, to } = options.route;
    const failed = (error: unknown): void =>
      this.#breakOff(status(StatusCode.UNAVAILABLE, 'an interceptor threw', toError(error)));
    this.#requests = new Passage(
      links,
      { kind, from, to, phase: 'request' },
      { deliver: (item) => this.#send(item), failed },
    );
    this.#replies = new Passage(
      links,
      { kind, from: to, to: from, phase: 'reply' },
      { deliver: (item) => this.#receive(item), failed },
    );
    if (links.isCut(options.route)) {
      this.breakOff();
      return;
    }
    links.add(this);
    this.#inner = options.open({
      onMessage: (content) => {
        this.#replies.push({ what: 'message', content });
        this.#updateReading();
      },
      onDrain: () => this.#notifyDrain(),
      onMoveRequested: () => options.listener.onMoveRequested?.(),
      onEnd: (end) => this.#onInnerEnd(end),
    });
  }

  get route(): DisturbedStream['route'] {
    return this.#options.route;
  }

  get bufferedBytes(): number {
    return this.#requests.queuedBytes + (this.#inner?.bufferedBytes ?? 0);
  }

  send(message: OutgoingMessage): boolean {
    this.#requests.push({ what: 'message', content: message });
    if (this.#requests.queuedBytes > this.#options.markBytes) this.#isFull = true;
    return !this.#isFull;
  }

  halfClose(): void {
    this.#requests.push({ what: 'halfClose' });
  }

  /** Also drops the requests that are still queued for the peer. */
  cancel(): void {
    if (this.#isOver || this.#verdict !== undefined) return;
    this.#isCancelled = true;
    this.#stop();
    this.#inner?.cancel();
  }

  pause(): void {
    this.#isReaderPaused = true;
    this.#replies.pause();
    this.#updateReading();
  }

  resume(): void {
    this.#isReaderPaused = false;
    this.#replies.resume();
    this.#updateReading();
  }

  breakOff(): void {
    this.#breakOff(status(StatusCode.UNAVAILABLE, 'the link is cut'));
  }

  rulesChanged(): void {
    if (this.#requests.isBroken || this.#replies.isBroken) {
      this.#breakOff(status(StatusCode.UNAVAILABLE, 'messages were lost'));
      return;
    }
    this.#requests.pump();
    this.#replies.pump();
  }

  #send(item: Item): void {
    if (item.what === 'halfClose') this.#inner?.halfClose();
    else if (item.what === 'message' && this.#inner?.send(item.content) === false) {
      this.#isFull = true;
    }
    if (this.#isFull && this.#requests.isEmpty)
      this.#options.links.later(() => this.#notifyDrain());
  }

  #receive(item: Item): void {
    if (this.#isOver) return;
    if (item.what === 'end') this.#end(item.status);
    else if (item.what === 'message') {
      const { content } = item;
      try {
        this.#options.listener.onMessage(
          content instanceof Uint8Array ? content : Buffer.concat(content),
        );
      } catch (error) {
        const text = 'the listener of the stream failed';
        this.#breakOff(status(StatusCode.INTERNAL, text, toError(error)));
      }
      this.#updateReading();
    }
  }

  /** Bounds the queue: a slow reader applies back-pressure to its peer. */
  #updateReading(): void {
    if (this.#isOver) return;
    const isBehind = this.#replies.queuedBytes > this.#options.markBytes;
    const isReading = !isBehind && !this.#isReaderPaused;
    if (isReading === this.#isReading) return;
    this.#isReading = isReading;
    if (isReading) this.#inner?.resume();
    else this.#inner?.pause();
  }

  #notifyDrain(): void {
    if (!this.#isFull || this.#isOver || !this.#requests.isEmpty) return;
    if ((this.#inner?.bufferedBytes ?? 0) > this.#options.markBytes) return;
    this.#isFull = false;
    this.#options.listener.onDrain?.();
  }

  /** A local end (a lost connection or a timeout) is not a message, so rules cannot hold it. */
  #onInnerEnd(end: RpcStatus): void {
    if (this.#verdict !== undefined) return;
    const isLocal = end.cause !== undefined || end.code === StatusCode.DEADLINE_EXCEEDED;
    if (isLocal || this.#isCancelled) this.#end(end);
    else this.#replies.push({ what: 'end', status: end });
  }

  #breakOff(verdict: RpcStatus): void {
    if (this.#isOver || this.#isCancelled || this.#verdict !== undefined) return;
    this.#verdict = verdict;
    this.#stop();
    this.#options.links.later(() => this.#end(verdict));
    this.#inner?.cancel();
  }

  #stop(): void {
    this.#requests.stop();
    this.#replies.stop();
  }

  #end(end: RpcStatus): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.links.remove(this);
    this.#stop();
    this.#options.listener.onEnd(end);
  }
}

function status(code: StatusCode, message: string, cause = new Error(message)): RpcStatus {
  return { code, message, metadata: {}, cause };
}
