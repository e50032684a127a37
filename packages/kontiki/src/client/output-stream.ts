import { InvalidArgumentError } from '../common/errors.js';
import { AlreadyClosedException, RaftIOException } from '../protocol/exceptions.js';
import type { RaftClientReply } from '../protocol/requests.js';

/** The part of a client that an output stream uses. */
export interface OutputStreamClient {
  async(): { send(message: Uint8Array): Promise<RaftClientReply> };
  close(): Promise<void>;
}

/**
 * Sends bytes to the state machine in order, in messages of at most one buffer each. Closing the
 * stream closes its client.
 */
export class RaftOutputStream {
  readonly #client: OutputStreamClient;
  readonly #bufferBytes: number;
  #buffer: Uint8Array;
  #filled = 0;
  #positionBytes = 0;
  /**
   * Sent parts that are not known to be written. A failed part stays, so every flush reports it.
   */
  readonly #pending = new Set<Promise<RaftClientReply>>();
  /** True after a part has failed: later parts would be written with a gap before them. */
  #isBroken = false;
  #closing: Promise<void> | undefined;

  /** Throws InvalidArgumentError unless `bufferBytes` is a positive integer. */
  constructor(client: OutputStreamClient, bufferBytes: number) {
    if (!Number.isInteger(bufferBytes) || bufferBytes <= 0) {
      throw new InvalidArgumentError(`buffer size ${bufferBytes} is not a positive whole number`);
    }
    this.#client = client;
    this.#bufferBytes = bufferBytes;
    this.#buffer = new Uint8Array(bufferBytes);
  }

  /**
   * Buffers `bytes`. Full buffers are sent without waiting for replies; nothing is sent after a
   * part has failed. Throws AlreadyClosedException after close, and InvalidArgumentError if `bytes`
   * is not a Uint8Array.
   */
  write(bytes: Uint8Array): void {
    this.#requireOpen();
    const given: unknown = bytes;
    if (!(given instanceof Uint8Array)) {
      throw new InvalidArgumentError(`cannot write a ${typeof given}: expected a Uint8Array`);
    }
    let taken = 0;
    while (taken < bytes.length) {
      const part = bytes.subarray(taken, taken + this.#bufferBytes - this.#filled);
      this.#buffer.set(part, this.#filled);
      this.#filled += part.length;
      taken += part.length;
      if (this.#filled === this.#bufferBytes) this.#sendBuffer();
    }
  }

  /**
   * Sends the buffered bytes and waits for all replies. Rejects with RaftIOException if any part
   * has failed, now or earlier; the stream is then unusable.
   */
  async flush(): Promise<void> {
    this.#requireOpen();
    await this.#flush();
  }

  /** Flushes and closes the client; further calls return the same promise. */
  close(): Promise<void> {
    this.#closing ??= this.#flushAndClose();
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #flushAndClose(): Promise<void> {
    try {
      await this.#flush();
    } finally {
      await this.#client.close();
    }
  }

  #sendBuffer(): void {
    if (this.#filled === 0) return;
    const message = this.#buffer.subarray(0, this.#filled);
    this.#buffer = new Uint8Array(this.#bufferBytes);
    this.#positionBytes += this.#filled;
    this.#filled = 0;
    if (this.#isBroken) return;
    const reply = this.#client.async().send(message);
    this.#pending.add(reply);
    reply.then(
      ({ success }) => {
        if (!success) this.#isBroken = true;
      },
      () => {
        this.#isBroken = true;
      },
    );
  }

  async #flush(): Promise<void> {
    this.#sendBuffer();
    const pending = [...this.#pending];
    const results = await Promise.allSettled(pending);
    for (const [i, reply] of pending.entries()) {
      const result = results[i];
      if (result?.status === 'fulfilled' && result.value.success) {
        this.#pending.delete(reply);
        continue;
      }
      const text = `Failed to flush at position ${this.#positionBytes}`;
      const cause: unknown = result?.status === 'rejected' ? result.reason : undefined;
      throw new RaftIOException(text, cause === undefined ? undefined : { cause });
    }
  }

  #requireOpen(): void {
    if (this.#closing !== undefined) throw new AlreadyClosedException(`${this} was closed.`);
  }

  toString(): string {
    return `RaftOutputStream(${this.#bufferBytes} bytes)`;
  }
}
