/** The lines that wait for one sink of the audit log. No request waits for them. */
import type { Logger, Runtime } from 'kontiki';
import { backoffMs, sleep, within } from '../../common/time.js';
import { messageOf } from '../../model/errors.js';

export interface Sink {
  /** For messages, so it holds no secret. */
  readonly name: string;
  /** The most lines for one `deliver`. */
  readonly batchLines: number;
  /** The most calls of `deliver` at a time. */
  readonly concurrency: number;
  /** Lines gather for this long, so that one `deliver` takes many. Default: 20. */
  readonly gatherMs?: number;
  /** Resolves to false if the sink will never take these lines. A rejection is retried. */
  deliver(lines: readonly string[], signal: AbortSignal): Promise<boolean>;
}

export interface SinkQueueDependencies {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** The line that tells the sink of a gap. */
  gapLine(dropped: number): string;
  readonly maxCharacters?: number;
}

const MAX_QUEUED_CHARACTERS = 32 * 1024 * 1024;
const MAX_BATCH_CHARACTERS = 512 * 1024;
const GATHER_MS = 20;
const MAX_RETRY_MS = 5000;
const CLOSE_MS = 3000;

export class SinkQueue {
  readonly sink: Sink;
  /** The lines that were lost since the node started. */
  dropped = 0;
  droppedAtMs = Number.NEGATIVE_INFINITY;
  /** Why the latest delivery has failed. */
  failure: string | undefined;
  readonly #deps: SinkQueueDependencies;
  readonly #closed = new AbortController();
  readonly #workers = new Set<Promise<void>>();
  #lines: string[] = [];
  #head = 0;
  /** These two include the lines that are being delivered. */
  #waiting = 0;
  #characters = 0;
  #untold = 0;

  constructor(sink: Sink, dependencies: SinkQueueDependencies) {
    this.sink = sink;
    this.#deps = dependencies;
  }

  get waiting(): number {
    return this.#waiting;
  }

  add(line: string): void {
    const { maxCharacters = MAX_QUEUED_CHARACTERS } = this.#deps;
    if (this.#characters + line.length > maxCharacters || this.#closed.signal.aborted) {
      this.#drop(1, this.failure ?? 'it is too slow');
      this.#untold++;
      return;
    }
    this.#push(line);
    if (this.#workers.size >= this.sink.concurrency) return;
    const worker: Promise<void> = this.#work(() => this.#workers.delete(worker));
    this.#workers.add(worker);
  }

  /** Waits a few seconds for a sink that works, and reports what is lost. */
  async close(): Promise<void> {
    const { runtime, logger } = this.#deps;
    if (this.failure === undefined) await within(runtime, CLOSE_MS, Promise.all(this.#workers));
    this.#closed.abort();
    if (this.#waiting === 0) return;
    logger.log(
      'error',
      `the node stops, so ${this.sink.name} lacks ${this.#waiting} audit records`,
    );
  }

  #push(line: string): void {
    this.#lines.push(line);
    this.#waiting++;
    this.#characters += line.length;
  }

  #drop(count: number, why: string): void {
    const { runtime, logger } = this.#deps;
    const nowMs = runtime.clock.nowMs();
    if (nowMs - this.droppedAtMs > 60_000)
      logger.log('error', `audit records for ${this.sink.name} are being dropped: ${why}`);
    this.dropped += count;
    this.droppedAtMs = nowMs;
  }

  #take(): { lines: string[]; characters: number } {
    const start = this.#head;
    const end = Math.min(this.#lines.length, start + this.sink.batchLines);
    let characters = 0;
    while (this.#head < end && characters < MAX_BATCH_CHARACTERS)
      characters += this.#lines[this.#head++]?.length ?? 0;
    const lines = this.#lines.slice(start, this.#head);
    if (2 * this.#head >= this.#lines.length) {
      this.#lines = this.#lines.slice(this.#head);
      this.#head = 0;
    }
    return { lines, characters };
  }

  async #work(onEnd: () => void): Promise<void> {
    const { signal } = this.#closed;
    const { gatherMs = GATHER_MS } = this.sink;
    await this.#pause(gatherMs);
    while (this.#head < this.#lines.length && !signal.aborted) {
      const { lines, characters } = this.#take();
      if (!(await this.#deliver(lines))) break;
      this.#waiting -= lines.length;
      this.#characters -= characters;
      if (this.#untold > 0 && this.#waiting === 0) {
        this.#push(this.#deps.gapLine(this.#untold));
        this.#untold = 0;
      }
      if (this.#lines.length - this.#head < this.sink.batchLines && this.#head < this.#lines.length)
        await this.#pause(gatherMs);
    }
    onEnd();
  }

  /** Resolves to false if the queue has closed first. */
  async #deliver(lines: readonly string[]): Promise<boolean> {
    const { signal } = this.#closed;
    for (let attempt = 3; !signal.aborted; attempt++) {
      try {
        if (!(await this.sink.deliver(lines, signal))) this.#drop(lines.length, 'it refuses them');
        this.failure = undefined;
        return true;
      } catch (error) {
        if (this.failure === undefined && !signal.aborted) {
          const what = `audit records wait for ${this.sink.name}`;
          this.#deps.logger.log('warn', `${what}: ${messageOf(error)}`);
        }
        this.failure = messageOf(error);
      }
      await this.#pause(backoffMs(attempt, MAX_RETRY_MS));
    }
    return false;
  }

  /** `sleep` rejects only when the queue closes, which each loop checks. */
  #pause(delayMs: number): Promise<void> {
    return sleep(this.#deps.runtime, delayMs, this.#closed.signal).catch(() => undefined);
  }
}
