import { InvalidArgumentError, messageOf, toError } from '../common/errors.js';
import { type OptionTypesOf, requireOptions, typeText } from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import type { Timers } from '../common/runtime.js';
import { AlreadyClosedException } from '../protocol/exceptions.js';
import { unlessAborted } from '../runtime/abort.js';
import type { Delivery } from './delivery.js';
import { DeliveryLostError } from './errors.js';
import { requireDuration } from './expiries.js';
import type { ConsumerOptions, QueueConsumer } from './queue-consumer.js';
import { MIN_TTL_MS } from './store/check-command.js';
import { prefixOf } from './wait-queue.js';

const CONCURRENCY_MAX = 1_000;
const RETRY_DELAY_MAX_MS = 3_600_000;
/** The pause after a request to the store has failed. */
const PAUSE_MS = 1_000;

/** Processes one message. Returning acknowledges it; throwing has it retried. */
export type MessageHandler = (message: Delivery) => unknown;

export interface WorkerOptions extends ConsumerOptions {
  /** How many messages are processed at once, up to 1,000. Default: 1. */
  readonly concurrency?: number;
  /**
   * How often a failed message is tried again before it moves to the dead-letter queue; may be
   * Infinity. A delivery to a consumer that died counts as a failure. Default: 3.
   */
  readonly retries?: number;
  /** The delay before the first retry. It doubles with each one, up to an hour. Default: 1 s. */
  readonly retryDelayMs?: number;
  /** The name of the queue for messages that have no retries left. Default: `NAME/dead`. */
  readonly deadLetterQueue?: string;
  /**
   * Called for each error of the handler, and of the worker's requests, which have no `message` if
   * they were receiving one. Default: a process warning.
   */
  readonly onError?: (error: Error, message: Delivery | undefined) => void;
}

const WORKER_OPTIONS: OptionTypesOf<WorkerOptions> = {
  ttlMs: 'number',
  concurrency: 'number',
  retries: 'number',
  retryDelayMs: 'number',
  deadLetterQueue: 'string',
  onError: 'function',
};

interface WorkedQueue {
  readonly name: string;
  consumer(options: ConsumerOptions): QueueConsumer;
}

function requireCount(name: string, value: number, least: number, most: number): void {
  if (value >= least && value <= most && Math.floor(value) === value) return;
  throw new InvalidArgumentError(
    `${name} must be a whole number from ${least} to ${most}, not ${value}`,
  );
}

function settingsOf(name: string, handler: MessageHandler, options: WorkerOptions) {
  if (typeof handler !== 'function') {
    throw new InvalidArgumentError(`the handler must be a function, not ${typeText(handler)}`);
  }
  requireOptions('StoreQueue.work', options, WORKER_OPTIONS);
  const { concurrency = 1, retries = 3, retryDelayMs = 1_000, ttlMs, onError } = options;
  const { deadLetterQueue = `${name}/dead` } = options;
  requireCount('concurrency', concurrency, 1, CONCURRENCY_MAX);
  requireCount('retries', retries, 0, Number.POSITIVE_INFINITY);
  requireDuration('retryDelayMs', retryDelayMs, 0);
  if (ttlMs !== undefined) requireDuration('ttlMs', ttlMs, MIN_TTL_MS);
  if (prefixOf('queues', deadLetterQueue) === prefixOf('queues', name)) {
    throw new InvalidArgumentError('deadLetterQueue must name another queue');
  }
  return { concurrency, retries, retryDelayMs, deadLetterQueue, onError, ttlMs };
}

/** Processes the messages of a queue until it is closed, or its client is. */
export class QueueWorker {
  /** The name of the queue to which this worker moves messages that have no retries left. */
  readonly deadLetterQueue: string;
  readonly #name: string;
  readonly #handler: MessageHandler;
  readonly #settings: ReturnType<typeof settingsOf>;
  readonly #timers: Timers;
  readonly #consumer: QueueConsumer;
  readonly #stopping = new AbortController();
  readonly #loops: readonly Promise<void>[];
  #isClientClosed = false;

  /** @internal */
  constructor(queue: WorkedQueue, timers: Timers, handler: MessageHandler, options: WorkerOptions) {
    this.#settings = settingsOf(queue.name, handler, options);
    const { concurrency, deadLetterQueue, ttlMs } = this.#settings;
    this.deadLetterQueue = deadLetterQueue;
    this.#name = queue.name;
    this.#handler = handler;
    this.#timers = timers;
    this.#consumer = queue.consumer(ttlMs === undefined ? {} : { ttlMs: Math.ceil(ttlMs) });
    this.#loops = Array.from({ length: concurrency }, () => this.#loop());
  }

  /** Takes no more messages, and waits for the running handlers. Do not await it in a handler. */
  async close(): Promise<void> {
    this.#stopping.abort(new AlreadyClosedException('the worker is closed'));
    await Promise.all(this.#loops);
    if (!this.#isClientClosed) await this.#consumer.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #loop(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      let message: Delivery | undefined;
      try {
        message = await this.#consumer.receive({ signal });
        await this.#process(message);
      } catch (error) {
        if (error === signal.reason) return;
        if (error instanceof AlreadyClosedException) {
          if (!this.#isClientClosed || message !== undefined) this.#report(error, message);
          this.#isClientClosed = true;
          return;
        }
        this.#report(error, message);
        if (!(error instanceof DeliveryLostError)) await this.#recover(message);
      }
    }
  }

  async #process(message: Delivery): Promise<void> {
    const { retries, retryDelayMs, deadLetterQueue } = this.#settings;
    const { attempt } = message;
    if (attempt > retries + 1) {
      this.#report(
        new DeliveryLostError('the consumer of its last attempt did not finish'),
        message,
      );
      return message.moveTo(deadLetterQueue);
    }
    try {
      await this.#handler(message);
    } catch (error) {
      this.#report(error, message);
      if (message.isSettled) return;
      if (attempt > retries) return message.moveTo(deadLetterQueue);
      const doubledMs = retryDelayMs * 2 ** Math.min(attempt - 1, 32);
      return message.release({
        delayMs: Math.min(doubledMs, Math.max(retryDelayMs, RETRY_DELAY_MAX_MS)),
      });
    }
    if (!message.isSettled) await message.acknowledge();
  }

  /** Pauses, and then returns a message that would otherwise stay claimed while the worker runs. */
  async #recover(message: Delivery | undefined): Promise<void> {
    let end: () => void = () => undefined;
    const pause = new Promise<void>((resolve) => {
      end = resolve;
    });
    const timer = this.#timers.schedule(PAUSE_MS, end);
    try {
      await unlessAborted(pause, this.#stopping.signal);
      await message?.release();
    } catch (error) {
      // Closing returns the message too.
      if (this.#stopping.signal.aborted || error instanceof DeliveryLostError) return;
      this.#report(error, message);
      message?.abandon();
    } finally {
      timer.cancel();
    }
  }

  #report(error: unknown, message: Delivery | undefined): void {
    const { onError } = this.#settings;
    let text = messageOf(error);
    try {
      onError?.(toError(error), message);
      if (onError !== undefined) return;
    } catch (thrown) {
      text += `; onError threw: ${messageOf(thrown)}`;
    }
    const which =
      message === undefined ? '' : `, message ${message.id}, attempt ${message.attempt}`;
    process.emitWarning(printable(`queue ${this.#name}${which}: ${text}`), {
      type: 'KontikiWarning',
      code: 'KONTIKI_QUEUE_WORKER',
    });
  }
}
