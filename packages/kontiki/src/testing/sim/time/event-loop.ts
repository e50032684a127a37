import { EventHeap } from './event-heap.js';
import type { SimProcess } from './sim-process.js';

/**
 * The kinds of external input to production code, each counted once. `turn` covers the rest:
 * callbacks that the code deferred itself, the start and end of streams and faults, and steps of
 * larger operations.
 */
export const EVENT_KINDS = ['turn', 'timer', 'message', 'disk', 'client', 'fault'] as const;
export type EventKind = (typeof EVENT_KINDS)[number];

/** The position of each kind in the list, for the hash. */
const KIND_NUMBERS = Object.fromEntries(
  EVENT_KINDS.map((kind, number) => [kind, number]),
) as Readonly<Record<EventKind, number>>;

/** An event at a point in virtual time. */
export interface SimEvent {
  atUs: number;
  /** Simultaneous events run in creation order. */
  order: number;
  readonly kind: EventKind;
  /** The process that the event belongs to; undefined for the simulator's own events. */
  readonly process: SimProcess | undefined;
  run: (() => void) | undefined;
}

/**
 * The number of events scheduled at once, each with its own `setImmediate`. Node drains the
 * microtask queue between two such callbacks, and scheduling many together is nearly free.
 */
const BATCH = 256;

/** Captured before the real-world guard can forbid it. */
const realSetImmediate = setImmediate;

/**
 * Runs the events of all simulated processes one at a time, in virtual time. No time passes during
 * an event, and all promise callbacks that it triggers run before the next one.
 */
export class EventLoop {
  /** Microseconds since the start. */
  nowUs = 0;
  /** The number of events of each kind so far. */
  readonly counts: Record<EventKind, number> = {
    turn: 0,
    timer: 0,
    message: 0,
    disk: 0,
    client: 0,
    fault: 0,
  };
  /** Called after an event and all its microtasks, before the next event. */
  afterEvent: (event: SimEvent) => void = () => undefined;
  readonly #heap = new EventHeap();
  #nextOrder = 0;
  #hash = 0;
  #last: SimEvent | undefined;

  /** The number of events so far, excluding the kind `turn`. */
  eventCount = 0;

  /** A fingerprint that changes if any event has a different time, order or process. */
  get hash(): number {
    return this.#hash >>> 0;
  }

  /** Schedules an event the given number of microseconds from now. */
  after(
    delayUs: number,
    kind: EventKind,
    process: SimProcess | undefined,
    run: () => void,
  ): SimEvent {
    const event = { atUs: this.nowUs + delayUs, order: this.#nextOrder++, kind, process, run };
    this.#heap.push(event);
    return event;
  }

  /** The pending timers of live processes. */
  get openTimers(): readonly SimEvent[] {
    return this.#heap.all.filter(
      ({ kind, process, run }) =>
        kind === 'timer' && run !== undefined && process?.isEnded === false,
    );
  }

  /** Creates an unscheduled event for a frozen process. */
  pending(kind: EventKind, process: SimProcess, run: () => void): SimEvent {
    return { atUs: this.nowUs, order: 0, kind, process, run };
  }

  /** Schedules an event that was held while its process was frozen. */
  resume(event: SimEvent): void {
    event.atUs = this.nowUs;
    event.order = this.#nextOrder++;
    this.#heap.push(event);
  }

  /** Leaves the current event uncounted, because production code does not see it. */
  disregard(): void {
    const { kind } = this.#last ?? {};
    if (kind === undefined || kind === 'turn') return;
    this.counts[kind]--;
    this.eventCount--;
  }

  /** Mixes a value that the run depends on into the hash. */
  note(value: number): void {
    this.#hash = Math.imul(this.#hash ^ value, 0x9e37_79b1) ^ (this.#hash >>> 15);
  }

  /** Runs events until none is left or `isOver` returns true. Rejects if an event throws. */
  run(isOver: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      let waiting = 0;
      let ended = false;
      const turn = (): void => {
        waiting--;
        if (ended) return;
        try {
          ended = !this.#step(isOver);
          if (ended) resolve();
        } catch (error) {
          ended = true;
          reject(error);
        }
        if (!ended && waiting === 0) schedule();
      };
      const schedule = (): void => {
        waiting = BATCH;
        for (let i = 0; i < BATCH; i++) realSetImmediate(turn);
      };
      schedule();
    });
  }

  /** Returns false when the run is over. */
  #step(isOver: () => boolean): boolean {
    const last = this.#last;
    if (last !== undefined) {
      this.#last = undefined;
      this.afterEvent(last);
    }
    if (isOver()) return false;
    for (let event = this.#heap.pop(); event !== undefined; event = this.#heap.pop()) {
      const { run, process, kind } = event;
      if (run === undefined || process?.isEnded === true) continue;
      this.nowUs = Math.max(this.nowUs, event.atUs);
      if (process?.isFrozen === true) {
        process.hold(event);
        continue;
      }
      event.run = undefined;
      this.counts[kind]++;
      if (kind !== 'turn') this.eventCount++;
      this.note(event.atUs);
      this.note(KIND_NUMBERS[kind] + 8 * (process?.number ?? 0));
      this.#last = event;
      run();
      return true;
    }
    return false;
  }
}
