import type { RaftClientRequest } from '../../protocol/requests.js';

type Result = Promise<Uint8Array> | Uint8Array;

/** No client gives up on an attempt that is shorter. */
const SLOW_MS = 100;
const KEPT_MS = 60_000;
const KEPT_MAX = 1000;
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

interface Run {
  readonly message: Uint8Array;
  readonly result: Result;
}

const keyOf = ({ clientId, callId }: RaftClientRequest): string => `${clientId.uuid} ${callId}`;

/**
 * The queries that are running, and the results of those that took long, so that a retry starts no
 * second run. Such a result is still linearizable, because it was read after the call began.
 */
export class SlowReads {
  readonly #nowMs: () => number;
  readonly #running = new Map<string, Run>();
  /** The oldest comes first. */
  readonly #finished = new Map<string, Run & { untilMs: number; sizeBytes: number }>();
  #finishedBytes = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** The result of an earlier attempt of this call. */
  find(request: RaftClientRequest): Result | undefined {
    if (this.#running.size === 0 && this.#finished.size === 0) return undefined;
    this.#trim();
    const key = keyOf(request);
    const run = this.#running.get(key) ?? this.#finished.get(key);
    const isSame = run !== undefined && Buffer.compare(run.message, request.message) === 0;
    return isSame ? run.result : undefined;
  }

  run(request: RaftClientRequest, query: () => Result): Result {
    const known = this.find(request);
    if (known !== undefined) return known;
    const fromMs = this.#nowMs();
    const result = query();
    const isDone = result instanceof Uint8Array;
    if (isDone && this.#nowMs() - fromMs < SLOW_MS) return result;
    const [key, message] = [keyOf(request), new Uint8Array(request.message)];
    if (isDone) this.#keep(key, message, result);
    else {
      this.#running.set(key, { message, result });
      const ended = (bytes?: Uint8Array): void => {
        this.#running.delete(key);
        if (bytes !== undefined && this.#nowMs() - fromMs >= SLOW_MS)
          this.#keep(key, message, bytes);
      };
      // Whoever awaits the result gets its error.
      result.then(ended, () => ended());
    }
    return result;
  }

  #keep(key: string, message: Uint8Array, result: Uint8Array): void {
    const sizeBytes = message.length + result.length;
    this.#finishedBytes += sizeBytes - (this.#finished.get(key)?.sizeBytes ?? 0);
    this.#finished.set(key, { message, result, untilMs: this.#nowMs() + KEPT_MS, sizeBytes });
    this.#trim();
  }

  /** The latest result stays for its time, whatever its size. */
  #trim(): void {
    for (const [key, { untilMs, sizeBytes }] of this.#finished) {
      const { size } = this.#finished;
      const isFull = size > KEPT_MAX || (size > 1 && this.#finishedBytes > KEPT_BYTES_MAX);
      if (!isFull && this.#nowMs() < untilMs) return;
      this.#finished.delete(key);
      this.#finishedBytes -= sizeBytes;
    }
  }
}
