import { assert, messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { LogEntry } from '../../proto/wire/types.js';
import type { DataStreamSink } from '../../statemachine/stream-api.js';

/** Runs a call of the state machine so that a close of the group can wait for it. */
export type RunCall = <T>(what: string, call: () => Promise<T> | T) => Promise<T>;

/** This server's copy of one stream: its sink, and the order of the calls to it. */
export class LocalStream {
  readonly key: string;
  /** `open` → `closed` ⇄ `linked`; `discarded` is final. */
  state: 'open' | 'closed' | 'linked' | 'discarded' = 'open';
  /** While `closed`: since when. */
  closedAtMs = 0;
  /** While `linked`. */
  entry: LogEntry | undefined;
  /** Told when the stream is linked or discarded; `reason` says why it is discarded. */
  readonly onEnd: (reason: Error | undefined) => void;
  readonly #run: RunCall;
  #sink: DataStreamSink | undefined;
  #tail: Promise<unknown> = Promise.resolve();
  #discardReason: Error | undefined;

  constructor(key: string, run: RunCall, onEnd: (reason: Error | undefined) => void) {
    this.key = key;
    this.#run = run;
    this.onEnd = onEnd;
  }

  get sink(): DataStreamSink | undefined {
    return this.#sink;
  }

  /** The first call. */
  open(create: () => Promise<DataStreamSink> | DataStreamSink): Promise<void> {
    return this.#enqueue('stream', async () => {
      const sink = await create();
      if (typeof sink?.write !== 'function') throw new TypeError('stream() returned no sink');
      this.#sink = sink;
    });
  }

  /** Runs after all earlier calls. Rejects without calling once the stream is discarded. */
  call(what: string, call: (sink: DataStreamSink) => Promise<void> | void): Promise<void> {
    return this.#enqueue(what, () => {
      assert(this.#sink !== undefined, 'a stream is used before it is open');
      return call(this.#sink);
    });
  }

  /** Cleans up after the call in flight. Never rejects. */
  async discard(reason: Error, logger: Logger): Promise<void> {
    this.state = 'discarded';
    this.#discardReason = reason;
    this.onEnd(reason);
    await this.#tail;
    try {
      await this.#run('cleanUp', () => this.#sink?.cleanUp());
    } catch (error) {
      logger.log('warn', `cleanUp of data stream ${this.key} failed: ${messageOf(error)}`);
    }
  }

  #enqueue(what: string, call: () => Promise<void> | void): Promise<void> {
    const result = this.#tail.then(() => {
      if (this.#discardReason !== undefined) throw this.#discardReason;
      return this.#run(what, call);
    });
    this.#tail = result.catch(() => undefined); // the caller gets the error
    return result;
  }
}
