/**
 * The queue of one drive's file operations, each of which has a deadline (spec: O-80).
 *
 * An operation that hangs keeps one of Node's file threads, and cannot be cancelled. So a drive
 * runs only a few at a time, which leaves threads for the other drives. Once one is overdue, all
 * callers get `ETIMEDOUT`, and the drive takes nothing new until the last of them has ended: an
 * operation that its caller has given up must not overtake a later one.
 */

import type { Runtime, Timer } from 'kontiki';
import { InFlightList } from 'kontiki/internal';
import { MAX_DEPTH } from '../common/file-threads.js';
import { durationText } from '../model/text.js';
import type { DriveState } from './drive-state.js';

export interface DriveOptions {
  readonly path: string;
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly timeoutMs: number;
  /** Shared with the other queues of the same drive. */
  readonly state?: DriveState | undefined;
  /** The operations at a time. Default: 16. */
  readonly maxRunning?: (() => number) | undefined;
  /** The drive calls this when an operation starts, and the returned function when it has ended. */
  onStart?(): (hasWaiting: boolean) => void;
  /** While this holds, operations wait for as long as it takes. */
  isIndispensable?(): boolean;
  /** The drive has become slow or hung, or has ceased to be. */
  onPace?(): void;
}

export type Pace = 'prompt' | 'slow' | 'hung';

export interface OperationOptions<Result> {
  /** It may take so many times as long as others. */
  readonly patience?: number;
  /**
   * It runs further operations on this drive, so it waits for its turn and then takes no slot.
   * They could otherwise wait for ever. The caller limits the number of such operations.
   */
  readonly isCompound?: boolean;
  /** Releases a result that comes after its caller has given up. */
  undo?(late: Result): Promise<unknown> | undefined;
}

interface Operation {
  start(): Promise<unknown>;
  resolve(result: unknown): void;
  reject(error: unknown): void;
  readonly options: OperationOptions<unknown> | undefined;
  /** It closes something, so it still runs after a hang, and its caller does not wait for that. */
  readonly isRelease: boolean;
  startTick: number;
}

/**
 * Time is counted in ticks of a timer, so that a pause of the process is not held against a drive.
 */
const TICKS_TO_HUNG = 15;
const TICKS_TO_SLOW = 3;

let hungDrives = 0;

/** Node cannot exit while one of its file threads is stuck. */
export const isAnyDriveHung = (): boolean => hungDrives > 0;

export class Drive {
  readonly #options: DriveOptions;
  readonly #running = new InFlightList<Operation>();
  #waiting: Operation[] = [];
  #pace: Pace = 'prompt';
  #usedSlots = 0;
  #tick = 0;
  #timer: Timer | undefined;

  constructor(options: DriveOptions) {
    this.#options = options;
    options.state?.queues.add(this);
  }

  get pace(): Pace {
    return this.#pace;
  }

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  /** Nothing that was given up on its drive could overtake or hold up a new attempt. */
  get isAtRest(): boolean {
    return this.isIdle && this.#options.state?.isHung !== true;
  }

  /** An operation has missed its deadline, whether or not the drive was given up for that. */
  get isOverdue(): boolean {
    return this.#age > TICKS_TO_HUNG;
  }

  /** What the operations of a hung drive fail with. */
  get timeout(): Error {
    const text = `it has not answered for ${durationText(this.#options.timeoutMs)}`;
    return Object.assign(new Error(text), { code: 'ETIMEDOUT', path: this.#options.path });
  }

  run<Result>(start: () => Promise<Result>, options?: OperationOptions<Result>): Promise<Result> {
    if (this.#pace === 'hung') return Promise.reject(this.timeout);
    return this.#enqueue(start, options as OperationOptions<unknown>, false) as Promise<Result>;
  }

  /** Closes a file, a lock or a database. On a hung drive that happens when it answers again. */
  async release(start: () => Promise<unknown>, options?: OperationOptions<unknown>): Promise<void> {
    await this.#enqueue(start, options, true);
  }

  /** Begins the deadlines of the compound operations again. */
  noteProgress(): void {
    for (const operation of this.#running) {
      if (operation.options?.isCompound) operation.startTick = this.#tick;
    }
  }

  /** That of the oldest operation, in ticks. */
  get #age(): number {
    let age = 0;
    for (const { startTick, options } of this.#running) {
      age = Math.max(age, (this.#tick - startTick) / (options?.patience ?? 1));
    }
    return age;
  }

  get #hasCapacity(): boolean {
    return this.#usedSlots < (this.#options.maxRunning?.() ?? MAX_DEPTH);
  }

  #enqueue(start: Operation['start'], options: Operation['options'], isRelease: boolean) {
    return new Promise<unknown>((resolve, reject) => {
      const operation = { start, resolve, reject, options, isRelease, startTick: 0 };
      if (this.#pace === 'hung') resolve(undefined);
      if (this.#pace !== 'hung' && this.#hasCapacity) void this.#execute(operation);
      else this.#waiting.push(operation);
    });
  }

  async #execute(operation: Operation): Promise<void> {
    operation.startTick = this.#tick;
    const remove = this.#running.add(operation);
    const slots = operation.options?.isCompound ? 0 : 1;
    this.#usedSlots += slots;
    this.#timer ??= this.#schedule();
    const onEnd = this.#options.onStart?.();
    try {
      const result = await operation.start();
      if (this.#pace === 'hung') await operation.options?.undo?.(result);
      else operation.resolve(result);
    } catch (error) {
      operation.reject(error);
    }
    remove();
    this.#usedSlots -= slots;
    onEnd?.(this.#waiting.length > 0);
    if (this.#pace === 'hung') {
      if (this.#running.size > 0) return;
      this.#setPace('slow');
    }
    while (this.#waiting.length > 0 && this.#hasCapacity) {
      void this.#execute(this.#waiting.shift() as Operation);
    }
  }

  #schedule(): Timer {
    const { runtime, timeoutMs } = this.#options;
    return runtime.timers.schedule(timeoutMs / TICKS_TO_HUNG, () => this.#onTick(), true);
  }

  #onTick(): void {
    this.#tick++;
    this.#timer = this.isIdle ? undefined : this.#schedule();
    if (this.#pace === 'hung') return;
    const age = this.#age;
    const isSlow = ({ startTick }: Operation): boolean => this.#tick - startTick >= TICKS_TO_SLOW;
    const isStuck =
      age > TICKS_TO_HUNG || (this.#options.state?.isHung && [...this.#running].some(isSlow));
    if (isStuck && this.#options.isIndispensable?.() !== true) this.#giveUp();
    else this.#setPace(age >= TICKS_TO_SLOW ? 'slow' : 'prompt');
  }

  #giveUp(): void {
    const { timeout } = this;
    for (const operation of [...this.#running, ...this.#waiting]) {
      if (operation.isRelease) operation.resolve(undefined);
      else operation.reject(timeout);
    }
    this.#waiting = this.#waiting.filter(({ isRelease }) => isRelease);
    this.#setPace('hung');
  }

  #setPace(pace: Pace): void {
    if (pace === this.#pace) return;
    hungDrives += Number(pace === 'hung') - Number(this.#pace === 'hung');
    this.#pace = pace;
    this.#options.onPace?.();
  }
}
