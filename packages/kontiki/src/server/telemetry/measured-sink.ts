import type { Counter } from '../../metrics/counter.js';
import type { Timer } from '../../metrics/timer.js';
import type { RaftClientReply } from '../../protocol/requests.js';
import type { ReplySink } from '../../rpc/ratis/server/handler.js';

/** How one kind of request is measured. */
export interface RequestMeter {
  /** Kinds without a timer are counted only when they fail. */
  readonly time: Timer | undefined;
  readonly failures: Counter;
}

/** Records a request's duration and failure. Allocates one small object per request. */
export class MeasuredSink implements ReplySink {
  readonly #sink: ReplySink;
  readonly #meter: RequestMeter;
  readonly #nowMs: () => number;
  readonly #startedMs: number;

  constructor(sink: ReplySink, meter: RequestMeter, nowMs: () => number) {
    this.#sink = sink;
    this.#meter = meter;
    this.#nowMs = nowMs;
    this.#startedMs = nowMs();
  }

  get isAbandoned(): boolean {
    return this.#sink.isAbandoned === true;
  }

  get isOver(): boolean {
    return this.#sink.isOver === true;
  }

  onReply(reply: RaftClientReply): void {
    this.#meter.time?.record(this.#nowMs() - this.#startedMs);
    if (reply.exception !== undefined) this.#meter.failures.increment();
    this.#sink.onReply(reply);
  }

  onFailure(error: Error): void {
    this.#meter.time?.record(this.#nowMs() - this.#startedMs);
    this.#meter.failures.increment();
    this.#sink.onFailure(error);
  }
}
