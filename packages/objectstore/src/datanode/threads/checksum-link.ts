/** The main thread's hold on its checksum thread, which starts on demand and ends when idle. */
import type { Logger, Runtime, Timer } from 'kontiki';
import { messageOf } from '../../model/errors.js';
import { durationText } from '../../model/text.js';
import type { ChecksumPlatform, ChecksumThread, Job, JobResult } from './checksum-jobs.js';

export interface ChecksumLinkOptions {
  readonly platform: ChecksumPlatform;
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly logger: Logger;
  readonly timeoutMs: number;
}

/** Ticks are counted, and not seconds, so that a pause of the process is not held against it. */
const TICKS_TO_HUNG = 5;
const TICKS_TO_START = 60;
const TICKS_TO_IDLE = 60;
/** A thread that has failed is not replaced for so many ticks, twice as many after each failure. */
const FIRST_PAUSE_TICKS = 1;
const LONGEST_PAUSE_TICKS = 600;
/** Beyond this the main thread does the work itself. */
const MAX_JOBS = 256;

export class ChecksumLink {
  readonly #options: ChecksumLinkOptions;
  #state: 'absent' | 'starting' | 'serving' | 'paused' | 'closed' = 'absent';
  #thread: ChecksumThread | undefined;
  #unsent: Job[] = [];
  /** One for each job without a result, oldest first. */
  #waiting: ((result: JobResult | undefined) => void)[] = [];
  /** Since the last change of the state, the last result, or the first job after that. */
  #ticks = 0;
  #pauseTicks = 0;
  #timer: Timer | undefined;

  constructor(options: ChecksumLinkOptions) {
    this.#options = options;
  }

  /** Whether `run` may be called for these bytes now. If no thread runs, this starts one. */
  takes(data: Uint8Array): boolean {
    if (!this.#options.platform.suits(data)) return false;
    if (this.#state === 'absent') this.#start();
    return this.#state === 'serving' && this.#waiting.length < MAX_JOBS;
  }

  /** Undefined if the thread was given up. It may then still do the job, at any later time. */
  run(job: Job): Promise<JobResult | undefined> {
    if (this.#waiting.length === 0) this.#ticks = 0;
    if (this.#unsent.push(job) === 1) this.#options.runtime.timers.defer(() => this.#flush());
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  close(): void {
    this.#end('closed');
  }

  #start(): void {
    this.#enter('starting');
    try {
      const thread: ChecksumThread = this.#options.platform.start({
        onResults: (results) => {
          if (this.#thread === thread) this.#receive(results);
        },
        onExit: (error) => {
          if (this.#thread === thread) this.#fail(error ?? 'it has exited');
        },
      });
      this.#thread = thread;
    } catch (error) {
      this.#fail(error);
    }
  }

  #flush(): void {
    const jobs = this.#unsent;
    this.#unsent = [];
    try {
      if (jobs.length > 0) this.#thread?.post(jobs);
    } catch (error) {
      this.#fail(error);
    }
  }

  #receive(results: readonly JobResult[]): void {
    this.#enter('serving');
    if (results.length > 0) this.#pauseTicks = 0;
    for (const result of results) this.#waiting.shift()?.(result);
  }

  #enter(state: 'starting' | 'serving' | 'paused'): void {
    this.#state = state;
    this.#ticks = 0;
    this.#timer ??= this.#schedule();
  }

  #schedule(): Timer {
    const { runtime, timeoutMs } = this.#options;
    return runtime.timers.schedule(timeoutMs / TICKS_TO_HUNG, () => this.#onTick(), true);
  }

  #onTick(): void {
    this.#timer = this.#schedule();
    const ticks = ++this.#ticks;
    if (this.#state === 'starting') {
      if (ticks > TICKS_TO_START) this.#fail('it has not started');
    } else if (this.#waiting.length > 0) {
      const time = durationText(this.#options.timeoutMs);
      if (ticks > TICKS_TO_HUNG) this.#fail(`it has not answered for ${time}`);
    } else if (ticks >= (this.#state === 'paused' ? this.#pauseTicks : TICKS_TO_IDLE)) {
      this.#end('absent');
    }
  }

  #fail(cause: unknown): void {
    const text = 'the checksum thread has ended, and the main thread does its work for now';
    this.#options.logger.log('warn', `${text}: ${messageOf(cause)}`);
    this.#end('absent');
    this.#pauseTicks = Math.min(LONGEST_PAUSE_TICKS, 2 * this.#pauseTicks || FIRST_PAUSE_TICKS);
    this.#enter('paused');
  }

  #end(state: 'absent' | 'closed'): void {
    const thread = this.#thread;
    this.#state = state;
    this.#thread = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#unsent = [];
    thread?.kill();
    for (const resolve of this.#waiting.splice(0)) resolve(undefined);
  }
}
