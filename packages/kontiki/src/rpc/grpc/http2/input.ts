import type { Socket } from 'node:net';
import type { Timers } from '../../../common/runtime.js';
import { installOnRead } from '../../on-read.js';

/** A connection yields to others after this many bytes; Node would read megabytes at a time. */
const TURN_BYTES = 256 * 1_024;
const READ_BYTES = 128 * 1_024;

/** All connections of a thread read into one buffer, since each read is consumed at once. */
let readBuffer: Uint8Array | undefined;

/** Reads from a socket without allocating. */
export class Input {
  /** The number of bytes received so far. */
  bytesRead = 0;
  readonly #socket: Socket;
  readonly #timers: Timers;
  readonly #consume: (bytes: Uint8Array, length: number) => void;
  #turnBytes = 0;
  #isYielding = false;
  #isHeld = false;

  /** The bytes are valid only while `consume` runs. */
  constructor(
    socket: Socket,
    timers: Timers,
    consume: (bytes: Uint8Array, length: number) => void,
  ) {
    this.#socket = socket;
    this.#timers = timers;
    this.#consume = consume;
    readBuffer ??= new Uint8Array(READ_BYTES);
    const buffer = readBuffer;
    // Whatever the socket has read already comes as events, so it must not be overtaken.
    if (socket.readableLength === 0) {
      installOnRead(socket, {
        buffer: () => buffer,
        callback: (length) => this.#onRead(buffer, length),
      });
    }
    socket.on('data', (chunk: Buffer) => this.#onRead(chunk, chunk.length));
    socket.resume();
  }

  /** Stops or continues reading. */
  hold(isHeld: boolean): void {
    if (isHeld === this.#isHeld) return;
    this.#isHeld = isHeld;
    if (isHeld) this.#socket.pause();
    else if (!this.#isYielding) this.#socket.resume();
  }

  #onRead(bytes: Uint8Array, length: number): boolean {
    this.bytesRead += length;
    this.#turnBytes += length;
    if (this.#turnBytes >= TURN_BYTES && !this.#isYielding) {
      this.#isYielding = true;
      this.#socket.pause();
      this.#timers.defer(this.#nextTurn);
    }
    this.#consume(bytes, length);
    return true;
  }

  readonly #nextTurn = (): void => {
    this.#isYielding = false;
    this.#turnBytes = 0;
    if (!this.#isHeld) this.#socket.resume();
  };
}
