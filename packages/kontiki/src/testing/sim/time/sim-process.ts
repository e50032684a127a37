import type { Clock, Runtime, Timer, Timers } from '../../../common/runtime.js';
import type { SeededRandom } from '../../../common/seeded-random.js';
import type { EventLoop, SimEvent } from './event-loop.js';

const US_PER_MS = 1000;
/** Node fires a timer with a longer delay after one millisecond. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;
/** How late timers fire at most. */
const TIMER_LATE_US = 400;
/** How long a turn of a process's event loop takes at most. */
const TURN_US = 60;
/** 2026-01-01, when all simulations begin. */
const WALL_START_MS = 1_767_225_600_000;

/** How the clock of a process differs from the world's. */
export interface ClockFault {
  /** What it showed at the start of the world. */
  readonly offsetUs: number;
  /** Millionths by which it is too fast. */
  readonly driftPpm: number;
}

/**
 * One life of a simulated process: its clock, timers and random numbers. Whatever it waits for
 * comes through the event loop, so that it can stand still, and end between any two events.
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
  /** The machine that it runs on. */
  readonly host: string;
  /** Differs between all processes of a simulation. */
  readonly number: number;
  /** How far the wall clock is off. */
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

  /** Nothing happens to it any more. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  get isFrozen(): boolean {
    return this.#held !== undefined;
  }

  /** From one moment to the next nothing of it is left but what it wrote and sent. */
  end(): void {
    this.#isEnded = true;
    this.#held = undefined;
  }

  /** It stands still; what comes for it waits. */
  freeze(): void {
    this.#held ??= [];
  }

  /** It goes on: first the timers that it missed, as Node does it, then all the rest. */
  thaw(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    const isTimer = ({ kind }: SimEvent): boolean => kind === 'timer';
    for (const event of held.filter(isTimer)) this.#loop.resume(event);
    for (const event of held.filter((one) => !isTimer(one))) this.#loop.resume(event);
  }

  /** An event that waits for the thaw. */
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

  /** In order, and behind input that comes while the turn still runs. */
  #defer(callback: () => void): void {
    const { nowUs } = this.#loop;
    this.#deferredUntilUs = Math.max(this.#deferredUntilUs, nowUs + this.random.below(TURN_US));
    this.#loop.after(this.#deferredUntilUs - nowUs, 'turn', this, callback);
  }
}
