/**
 * Decides when a node's background work may use the drives, and keeps its progress (spec: O-140).
 *
 * A task calls `step` between its short steps. While no client is served, a repair never waits
 * there. Otherwise steps begin only in a window at the start of each period. All drives share that
 * window, because a coded read waits for the slowest of several. A step holds no lock, and waits
 * for at most one period, so no task starves and none can block another.
 */
import type { Runtime } from 'kontiki';
import type { TaskName, TaskStatus } from '../model/tasks.js';
import type { Throttle } from './tasks.js';
import { sleep } from './time.js';

export type Priority = 'repair' | 'routine';

/** The steps of work that moves bytes. */
export type Budget = Pick<Throttle, 'take'>;

const PERIOD_MS = 300;
const WINDOW_BESIDE_CLIENTS_MS = 100;
const WINDOW_BESIDE_REPAIR_MS = 30;
/** Clients and repairs count as active for so long after they were last seen. */
const LINGER_MS = 1000;

export class Scheduler {
  readonly #runtime: Runtime;
  readonly #tasks = new Map<TaskName, Task>();
  readonly #counters = new Map<string, () => number>();
  #served = 0;
  #clientsUntilMs = Number.NEGATIVE_INFINITY;
  #repairUntilMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Those that have had work, by name. */
  get tasks(): Task[] {
    const used = [...this.#tasks.values()].filter(({ hasRun }) => hasRun);
    return used.sort((a, b) => a.name.localeCompare(b.name));
  }

  task(name: TaskName): Task {
    const task = this.#tasks.get(name) ?? new Task(name, this.#runtime, this.untilWindow);
    this.#tasks.set(name, task);
    return task;
  }

  /** `count` grows while that role serves clients. It is polled, so requests pay nothing. */
  watchClients(role: string, count: () => number): void {
    this.#counters.set(role, count);
  }

  /** A step of work whose progress another process keeps. */
  readonly untilWindow = (priority: Priority, signal: AbortSignal): Promise<void> | undefined => {
    const nowMs = this.#runtime.clock.nowMs();
    let served = 0;
    for (const count of this.#counters.values()) served += count();
    if (served !== this.#served) this.#clientsUntilMs = nowMs + LINGER_MS;
    this.#served = served;
    let windowMs = nowMs < this.#clientsUntilMs ? WINDOW_BESIDE_CLIENTS_MS : PERIOD_MS;
    if (priority === 'repair') this.#repairUntilMs = nowMs + LINGER_MS;
    else if (nowMs < this.#repairUntilMs) windowMs = WINDOW_BESIDE_REPAIR_MS;
    const phaseMs = nowMs % PERIOD_MS;
    return phaseMs < windowMs ? undefined : sleep(this.#runtime, PERIOD_MS - phaseMs, signal);
  };
}

type Wait = (priority: Priority, signal: AbortSignal) => Promise<void> | undefined;

/** One kind of work. Parts of it may run side by side, and then count together. */
export class Task {
  readonly name: TaskName;
  hasRun = false;
  readonly #clock: Runtime['clock'];
  readonly #wait: Wait;
  #total = 0;
  #done = 0;
  #hasFailed = false;
  #progressMs = 0;
  #completedMs: number | undefined;

  constructor(name: TaskName, { clock }: Runtime, wait: Wait) {
    this.name = name;
    this.#clock = clock;
    this.#wait = wait;
  }

  get status(): TaskStatus {
    const progress = { name: this.name, total: this.#total, done: this.#done };
    const completedMs = this.#completedMs;
    return completedMs === undefined ? progress : { ...progress, completedMs };
  }

  /** How long it has had work without making a step. */
  get stalledMs(): number {
    return this.#total === 0 ? 0 : this.#clock.nowMs() - this.#progressMs;
  }

  async step(priority: Priority, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    this.#progressMs = this.#clock.nowMs();
    await this.#wait(priority, signal);
  }

  /** Steps that also stay within these rates. */
  budget(priority: Priority, ...limits: readonly Throttle[]): Budget {
    return {
      take: async (bytes, signal) => {
        for (const limit of limits) await limit.take(bytes, signal);
        await this.step(priority, signal);
      },
    };
  }

  /** Runs work of `count` parts. It calls `advance` for each one that it has finished. */
  async run<Result>(
    count: number,
    work: (advance: () => void) => Promise<Result>,
  ): Promise<Result> {
    if (count === 0) return await work(() => undefined);
    if (this.#total === 0) this.#progressMs = this.#clock.nowMs();
    this.hasRun = true;
    this.#total += count;
    let left = count;
    try {
      // The last part counts when the work ends, so that the totals stay until then.
      return await work(() => {
        if (left === 1) return;
        left--;
        this.#advance(1);
      });
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    } finally {
      this.#advance(left);
    }
  }

  /** Works through the items in turn. */
  each<Item>(items: readonly Item[], work: (item: Item) => Promise<unknown>): Promise<void> {
    return this.run(items.length, async (advance) => {
      for (const item of items) {
        await work(item);
        advance();
      }
    });
  }

  #advance(count: number): void {
    this.#progressMs = this.#clock.nowMs();
    this.#done += count;
    if (this.#done < this.#total) return;
    if (!this.#hasFailed) this.#completedMs = Math.round(this.#clock.wallTimeMs());
    [this.#total, this.#done, this.#hasFailed] = [0, 0, false];
  }
}
