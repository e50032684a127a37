import type { Socket } from 'node:net';
import type { Timers } from '../../common/runtime.js';

/** Writes frames to a socket; those of one call stack go out in one system call. */
export class FrameWriter {
  readonly #socket: Socket;
  readonly #timers: Timers;
  readonly #markBytes: number;
  #isCorked = false;

  constructor(socket: Socket, timers: Timers, markBytes: number) {
    this.#socket = socket;
    this.#timers = timers;
    this.#markBytes = markBytes;
  }

  /** True above the high-water mark. The socket's `drain` event then follows. */
  get isFull(): boolean {
    return this.#socket.writableNeedDrain && this.#socket.writableLength > this.#markBytes;
  }

  write(frame: readonly Uint8Array[]): void {
    if (!this.#socket.writable) return;
    if (!this.#isCorked) {
      this.#isCorked = true;
      this.#socket.cork();
      this.#timers.enqueue(() => {
        this.#isCorked = false;
        this.#socket.uncork();
      });
    }
    for (const part of frame) this.#socket.write(part);
  }
}
