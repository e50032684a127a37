import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock, Timers } from 'kontiki';
import { freeBytes } from '../../common/free-bytes.js';
import { S3Error } from '../errors.js';
import type { S3Settings } from '../settings.js';

/** A response is written in slices, so that the idle limit sees the progress of a slow reader. */
const SLICE_BYTES = 512 * 1024;
/** What the kernel may hold of a response. The client reads that before a write goes on. */
const KERNEL_BYTES = 8 * 1024 * 1024;
/** An unread request body up to this size is skipped, and the connection is kept. */
const SKIPPED_BYTES = 256 * 1024;
/** The least that a client must send within the idle limit, so that a trickle holds no slot. */
const PROGRESS_BYTES = 16 * 1024;

export interface ExchangeContext {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly timers: Pick<Timers, 'schedule'>;
  readonly settings: Pick<S3Settings, 'idleTimeoutMs' | 'lingerMs'>;
  /** Whether the response that begins now is the last of its connection. */
  endsConnection(message: IncomingMessage): boolean;
}

/** The client has closed the connection, or is too slow: there is nobody to reply. */
export function clientGone(): S3Error {
  return new S3Error('IncompleteBody', 'The connection closed before the request was complete.');
}

/** One HTTP request and its response: back-pressure, idle limits, and `100 Continue`. */
export class Exchange {
  readonly id: string;
  readonly message: IncomingMessage;
  /** Headers for any response to this request, errors included: names and values, alternating. */
  readonly commonHeaders: string[];
  /** 0 until the head of the response is written. */
  status = 0;
  /** Whether that head has a Content-Length, so that no error document can follow it. */
  hasPromisedLength = false;
  bytesIn = 0;
  bytesOut = 0;
  /** Is called once, when the request first waits for its client. */
  onWait: (() => void) | undefined;
  readonly #socket: Socket;
  readonly #response: ServerResponse;
  readonly #context: ExchangeContext;
  #owesContinue: boolean;
  #mustClose = false;
  /** The time spent waiting for the client since `bytesIn` was `#progressBytes`. */
  #waitedMs = 0;
  #waitStartMs = 0;
  #progressBytes = 0;
  /** The bytes of the response that a client at the lowest rate would have read by now. */
  #dueBytes = 0;
  #controller: AbortController | undefined;

  constructor(
    id: string,
    message: IncomingMessage,
    response: ServerResponse,
    expectsContinue: boolean,
    context: ExchangeContext,
  ) {
    this.id = id;
    this.message = message;
    this.commonHeaders = ['x-amz-request-id', id];
    this.#socket = message.socket;
    this.#response = response;
    this.#owesContinue = expectsContinue;
    this.#context = context;
  }

  get isGone(): boolean {
    return this.#socket.destroyed;
  }

  get isSecure(): boolean {
    return 'encrypted' in this.#socket;
  }

  /** Aborts when the connection closes before the response is complete. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      const controller = new AbortController();
      this.#controller = controller;
      const abort = (): void => controller.abort(clientGone());
      // The socket, because a pipelined response that waits for its turn hears nothing.
      const socket = this.#socket;
      if (socket.destroyed) abort();
      socket.once('close', abort);
      this.#response.once('finish', () => socket.off('close', abort));
    }
    return this.#controller.signal;
  }

  /** The next bytes of the request body, or undefined at its end. */
  async read(): Promise<Buffer | undefined> {
    this.#sendContinue();
    for (;;) {
      const chunk: Buffer | null = this.message.read();
      if (chunk !== null) {
        this.bytesIn += chunk.length;
        this.#noteProgress();
        return chunk;
      }
      if (this.message.complete) return undefined;
      await this.#waitForBody((timeoutMs) => this.#wait(this.message, 'readable', timeoutMs));
    }
  }

  /**
   * Passes the body to `take` as it arrives, until that returns false (true), or the body ends
   * (false). Each chunk is freed after the call.
   */
  async flow(take: (bytes: Buffer) => boolean): Promise<boolean> {
    this.#sendContinue();
    let wantsMore = true;
    const pass = (chunk: Buffer): boolean => {
      this.bytesIn += chunk.length;
      this.#noteProgress();
      wantsMore = take(chunk);
      freeBytes(chunk);
      return wantsMore;
    };
    while (wantsMore) {
      const chunk: Buffer | null = this.message.read();
      if (chunk !== null) pass(chunk);
      else if (this.message.complete) return false;
      else await this.#waitForBody((timeoutMs) => this.#listen(pass, timeoutMs));
    }
    return true;
  }

  /** Until `turn` resolves, what the client sends stays in the kernel. */
  async pauseBody(turn: Promise<void>): Promise<void> {
    // The last `read` may have asked the socket to resume in the next tick.
    process.nextTick(() => this.#socket.pause());
    await turn;
    this.#socket.resume();
  }

  /** Writes the head. `Content-Length` comes last: Node alters a Content-Disposition after it. */
  begin(status: number, headers: readonly string[], length: number | undefined): void {
    if (status < 400) this.#sendContinue();
    const all = [...this.commonHeaders, ...headers];
    if (!this.message.complete && !this.#canSkipBody()) this.#mustClose = true;
    if (this.#mustClose || this.#context.endsConnection(this.message)) {
      all.push('Connection', 'close');
    }
    if (length !== undefined) all.push('Content-Length', String(length));
    this.#response.writeHead(status, all);
    this.status = status;
    this.hasPromisedLength = length !== undefined;
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let offset = 0; offset < bytes.length; offset += SLICE_BYTES) {
      if (!this.offer(bytes.subarray(offset, offset + SLICE_BYTES))) await this.drained();
    }
  }

  /**
   * Returns false if the connection should drain first. `onSent` is called when it no longer needs
   * the bytes, if it stays open.
   */
  offer(bytes: Uint8Array, onSent?: () => void): boolean {
    this.bytesOut += bytes.length;
    return this.#response.write(bytes, onSent);
  }

  /**
   * Passes what was offered to the connection now, and not in the next tick. Returns true if the
   * kernel has taken all of it.
   */
  flush(): boolean {
    this.#response.socket?.uncork();
    return this.#socket.writable && this.#response.writableLength === 0;
  }

  async drainsWithin(timeoutMs: number): Promise<boolean> {
    if (this.isGone) throw clientGone();
    return (
      !this.#response.writableNeedDrain || (await this.#wait(this.#response, 'drain', timeoutMs))
    );
  }

  /** Waits for as long as the client keeps the lowest rate. */
  async drained(): Promise<void> {
    if (!this.isGone && (!this.#response.writableNeedDrain || (await this.#waitForReader('drain'))))
      return;
    this.abort();
    throw clientGone();
  }

  /** Lets another request begin, since this one lasts as long as its client wants. */
  leaveQueue(): void {
    const { onWait } = this;
    this.onWait = undefined;
    onWait?.();
  }

  /** Writes a few bytes, without back-pressure. */
  writeNow(bytes: Uint8Array): void {
    this.bytesOut += bytes.length;
    this.#response.write(bytes);
  }

  /** Completes the response, and resolves once the connection has taken all of it. */
  async end(bytes?: Uint8Array): Promise<void> {
    const response = this.#response;
    let last = this.message.method === 'HEAD' ? undefined : bytes;
    if (last !== undefined && (last.length > SLICE_BYTES || this.#mustClose)) {
      await this.write(last);
      last = undefined;
    }
    if (this.#mustClose) await this.#linger();
    else if (!this.message.complete) this.message.resume();
    this.bytesOut += last?.length ?? 0;
    response.end(last);
    if (response.writableLength === 0) return;
    if (!(await this.#waitForReader('finish'))) this.abort();
  }

  /** Makes this response the last one of its connection. */
  closeAfterwards(): void {
    this.#mustClose = true;
  }

  /** Breaks the connection, so that the client cannot take a short body for a whole one. */
  abort(): void {
    this.#socket.destroy();
  }

  /** The kernel hides a reader's progress, so each byte that it has taken earns the client time. */
  async #waitForReader(event: 'drain' | 'finish'): Promise<boolean> {
    const { clock, settings } = this.#context;
    const msPerByte = settings.idleTimeoutMs / SLICE_BYTES;
    this.#dueBytes = Math.max(this.#dueBytes, this.bytesOut - KERNEL_BYTES);
    const earnedMs = Math.max(0, this.bytesOut - this.#dueBytes) * msPerByte;
    const startMs = clock.nowMs();
    this.leaveQueue();
    const hasHappened = await this.#wait(
      this.#response,
      event,
      Math.max(settings.idleTimeoutMs, earnedMs),
    );
    this.#dueBytes = Math.min(
      this.bytesOut,
      this.#dueBytes + (clock.nowMs() - startMs) / msPerByte,
    );
    return hasHappened;
  }

  #noteProgress(): void {
    if (this.bytesIn - this.#progressBytes < PROGRESS_BYTES) return;
    this.#progressBytes = this.bytesIn;
    this.#waitedMs = 0;
    this.#waitStartMs = this.#context.clock.nowMs();
  }

  /** Throws if the client is gone, or has used up its time. `wait` is false after its timeout. */
  async #waitForBody(wait: (timeoutMs: number) => Promise<boolean>): Promise<void> {
    const { clock, settings } = this.#context;
    const remainingMs = settings.idleTimeoutMs - this.#waitedMs;
    const progressBytes = this.#progressBytes;
    this.#waitStartMs = clock.nowMs();
    this.leaveQueue();
    const hasArrived = remainingMs > 0 && (await wait(remainingMs));
    this.#waitedMs += clock.nowMs() - this.#waitStartMs;
    if (hasArrived) return;
    if (this.isGone) throw clientGone();
    if (this.#progressBytes !== progressBytes) return;
    this.#mustClose = true;
    throw new S3Error('RequestTimeout', 'The client sent too little for too long. Try again.');
  }

  /**
   * Lets the body flow to `pass`. Waiting for each chunk would stop and start the socket for each.
   * True when `pass` has returned false or the body has ended; otherwise as `#wait`.
   */
  #listen(pass: (chunk: Buffer) => boolean, timeoutMs: number): Promise<boolean> {
    const { message } = this;
    const socket = this.#socket;
    return new Promise((resolve, reject) => {
      if (socket.destroyed) return resolve(false);
      const stop = (): void => {
        timer.cancel();
        message.pause().off('data', onData).off('end', succeed);
        socket.off('close', fail);
      };
      const settle = (hasHappened: boolean): void => {
        stop();
        resolve(hasHappened);
      };
      const succeed = (): void => settle(true);
      const fail = (): void => settle(false);
      const onData = (chunk: Buffer): void => {
        try {
          if (!pass(chunk)) succeed();
        } catch (error) {
          stop();
          reject(error);
        }
      };
      const timer = this.#context.timers.schedule(timeoutMs, fail);
      socket.on('close', fail);
      message.on('data', onData).on('end', succeed).resume();
    });
  }

  #sendContinue(): void {
    if (!this.#owesContinue) return;
    this.#owesContinue = false;
    this.#response.writeContinue();
  }

  #canSkipBody(): boolean {
    const { 'content-length': length = 0, 'transfer-encoding': coding } = this.message.headers;
    return !this.#owesContinue && coding === undefined && Number(length) <= SKIPPED_BYTES;
  }

  /** Closing with unread bytes would reset the connection, and the client would lose the reply. */
  async #linger(): Promise<void> {
    this.#response.flushHeaders();
    if (this.message.complete) return;
    // This client was told to send nothing, and may read until the connection ends.
    if (this.#owesContinue) this.#response.socket?.end();
    this.message.resume();
    await this.#wait(this.message, 'end', this.#context.settings.lingerMs);
  }

  /** True after the event; false after the timeout, or once the connection is closed. */
  #wait(source: IncomingMessage | ServerResponse, event: string, timeoutMs: number) {
    const socket = this.#socket;
    return new Promise<boolean>((resolve) => {
      if (socket.destroyed) return resolve(false);
      const settle = (hasHappened: boolean): void => {
        timer.cancel();
        source.removeListener(event, succeed);
        socket.removeListener('close', fail);
        resolve(hasHappened);
      };
      const succeed = (): void => settle(true);
      const fail = (): void => settle(false);
      const timer = this.#context.timers.schedule(timeoutMs, fail);
      source.on(event, succeed);
      socket.on('close', fail);
    });
  }
}
