import type { Runtime, Timer } from '../../../common/runtime.js';
import type { SocketStream } from './socket-stream.js';

interface Entry {
  readonly stream: SocketStream;
  readonly messages: Map<number, Uint8Array>;
}

/**
 * Sends messages on behalf of the main thread while it is late: starting at a quarter of the limit,
 * twice within the limit, and never after it, so that a hung thread does not appear alive. Real
 * time counts: after a pause of the whole process, the limit has passed.
 */
export class StandIns {
  readonly #backAtMs: Float64Array;
  readonly #limitMs: number;
  readonly #runtime: Runtime;
  readonly #byStream = new Map<number, Entry>();
  #timer: Timer | undefined;

  /** `presence` is the memory of the main thread's `Presence`. */
  constructor(presence: SharedArrayBuffer, limitMs: number, runtime: Runtime) {
    this.#backAtMs = new Float64Array(presence);
    this.#limitMs = limitMs;
    this.#runtime = runtime;
  }

  add(stream: SocketStream, key: number, message: Uint8Array): void {
    if (!(this.#limitMs > 0)) return;
    const entry = this.#byStream.get(stream.id) ?? { stream, messages: new Map() };
    entry.messages.set(key, message);
    this.#byStream.set(stream.id, entry);
    if (this.#timer === undefined) this.#check();
  }

  remove(streamId: number, key: number): void {
    const messages = this.#byStream.get(streamId)?.messages;
    messages?.delete(key);
    if (messages?.size === 0) this.removeAll(streamId);
  }

  removeAll(streamId: number): void {
    this.#byStream.delete(streamId);
    if (this.#byStream.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #check(): void {
    const { clock, timers } = this.#runtime;
    const lateMs = clock.nowMs() - (this.#backAtMs[0] ?? 0);
    const isLate = lateMs >= this.#limitMs / 4;
    if (isLate && lateMs <= this.#limitMs) {
      for (const { stream, messages } of this.#byStream.values()) stream.standIn(messages.values());
    }
    const waitMs = isLate ? this.#limitMs / 2 : Math.max(0, -lateMs) + this.#limitMs / 4;
    this.#timer = timers.schedule(waitMs, () => this.#check(), true);
  }
}
