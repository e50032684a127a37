import type { Clock, Runtime, Timer, Timers } from '../../../common/runtime.js';
import type { SeededRandom } from '../../../common/seeded-random.js';
import type { EventLoop, SimEvent } from './event-loop.js';

const US_PER_MS = 1000;
/** Node fires a timer with a longer delay after one millisecond. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;
/** The maximum lateness of a timer. */
const TIMER_LATE_US = 400;
/** The maximum duration of an event-loop tick. */
const TICK_US = 60;
/** 2026-01-01, when all simulations begin. */
const WALL_START_MS = 1_767_225_600_000;

/** How the clock of a process differs from the simulation's true time. */
export interface ClockFault {
  /** The clock's reading at the start of the simulation. */
  readonly offsetUs: number;
  /** How much too fast the clock runs, in parts per million. */
  readonly driftPpm: number;
}

/**
 * One incarnation of a simulated process, with its clock, timers and random numbers. All its waits
 * go through the event loop, so it can be frozen or killed between any two events.
 */
export class SimProcess implements Runtime {
  readonly clock: Clock = {
    nowMs: () => this.#nowUs() / US_PER_MS,
    wallTimeMs: () => WALL_START_MS + this.wallShiftMs + Math.floor(this.#loop.nowUs / US_PER_MS),
  };
  readonly timers: Timers = {
    schedule: (delayMs, callback) => this.#schedule(delayMs, callback),
    defer: (callback) => this.#defer(callback),
    enqueue: (callback) => queueMicrotask(callback),
  };
  readonly random: SeededRandom;
  /** The machine that the process runs on. */
  readonly host: string;
  /** Unique among the processes of a simulation. */
  readonly number: number;
  /** The offset of the wall clock. */
  wallShiftMs = 0;
  readonly #loop: EventLoop;
  readonly #fault: ClockFault;
  #isEnded = false;
  #held: SimEvent[] | undefined;
  #deferredUntilUs = 0;

  constructor(
    loop: EventLoop,
    options: {
      readonly host: string;
      readonly number: number;
      readonly random: SeededRandom;
      readonly clock?: ClockFault;
    },
  ) {
    this.#loop = loop;
    this.host = options.host;
    this.number = options.number;
    this.random = options.random;
    this.#fault = options.clock ?? { offsetUs: 0, driftPpm: 0 };
  }

  /** Whether the process has ended and gets no more events. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  get isFrozen(): boolean {
    return this.#held !== undefined;
  }

  /** Kills the process instantly. Only what it has already written and sent remains. */
  end(): void {
    this.#isEnded = true;
    this.#held = undefined;
  }

  /** Pauses the process; its events are held. */
  freeze(): void {
    this.#held ??= [];
  }

  /** Resumes the process: missed timers run first, as in Node, then all other events. */
  thaw(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    const isTimer = ({ kind }: SimEvent): boolean => kind === 'timer';
    for (const event of held.filter(isTimer)) this.#loop.resume(event);
    for (const event of held.filter((one) => !isTimer(one))) this.#loop.resume(event);
  }

  /** Holds an event until the process resumes. */
  hold(event: SimEvent): void {
    this.#held?.push(event);
  }

  #nowUs(): number {
    const { offsetUs, driftPpm } = this.#fault;
    const { nowUs } = this.#loop;
    return offsetUs + nowUs + Math.floor((nowUs * driftPpm) / 1_000_000);
  }

  #schedule(delayMs: number, callback: () => void): Timer {
    const isUsable = delayMs >= 1 && delayMs <= LONGEST_TIMER_MS;
    const ownUs = Math.ceil((isUsable ? delayMs : 1) * US_PER_MS);
    const delayUs = ownUs - Math.floor((ownUs * this.#fault.driftPpm) / 1_000_000);
    const lateUs = this.random.below(TIMER_LATE_US);
    const event = this.#loop.after(delayUs + lateUs, 'timer', this, callback);
    return {
      cancel: () => {
        event.run = undefined;
      },
    };
  }

  /** Deferred callbacks run in order, after any input that arrives during the current tick. */
  #defer(callback: () => void): void {
    const { nowUs } = this.#loop;
    this.#deferredUntilUs = Math.max(this.#deferredUntilUs, nowUs + this.random.below(TICK_US));
    this.#loop.after(this.#deferredUntilUs - nowUs, 'turn', this, callback);
  }
}
