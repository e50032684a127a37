import { Demand, SATURATED, threadsFor } from '../../../common/demand.js';
import { messageOf } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { Runtime, Timer } from '../../../common/runtime.js';
import { FreedMemory } from '../../../runtime/freed-memory.js';
import {
  busyMeter,
  machineMeans,
  spareCoresMeter,
  threadCoresMeter,
} from '../../../runtime/machine.js';
import { nodeRuntime } from '../../../runtime/node-runtime.js';
import { ToThread } from '../protocol.js';
import { SlabPool } from '../slab-pool.js';
import { type CreateThread, createWorker, ThreadLink } from '../thread-link.js';
import {
  LastingMoves,
  mainLoadOf,
  planMoves,
  type ThreadFacts,
  threadLoadOf,
} from './load-plan.js';
import type { Flow, MemberPool, PoolMember } from './pool-member.js';

/**
 * A sender cannot see the thread at the other end, which spends about half as much again on each
 * byte, and so is saturated first.
 */
const SENDER_SATURATED = SATURATED / 2;

/** The machine, as the pool sees it. Tests supply their own. */
export interface PoolMachine {
  readonly threadsMax: number;
  readonly checkMs: number;
  readonly createThread: CreateThread;
  /** Turns what a thread has reported into its `busy`. */
  threadBusy(reported: number): number;
  /** Each of these returns its mean since its last call. */
  mainBusy(): number;
  mainCores(): number;
  spareCores(): number;
}

/** After a move, the rates need this many checks to show its effect. */
const SETTLE_CHECKS = 4;
/** The pause between moves that cost retries doubles from the first value to the second. */
const RETRY_PAUSE_CHECKS = [60, 7_200] as const;
/** No thread starts for this long after one has failed, since the cause is likely to last. */
const FAILURE_PAUSE_CHECKS = 600;
/** What a connection of unknown traffic is assumed to add to `busy`. */
const NEW_CONNECTION_BUSY = 0.2;
/** How long a thread without channels and servers may take to exit, in milliseconds. */
const STOP_LIMIT_MS = 5_000;

/**
 * The I/O threads that follow the load. They start when bulk traffic saturates the main thread, and
 * end when the traffic has calmed down. A thread is starting, then serving, then retiring; it ends
 * when its last connection has left. Servers and clients of one main thread share one pool.
 */
export class ElasticPool implements MemberPool {
  readonly runtime: Runtime = nodeRuntime();
  readonly #machine: PoolMachine;
  readonly #demand: Demand;
  readonly #members = new Set<PoolMember>();
  #starting: ThreadLink[] = [];
  #serving: ThreadLink[] = [];
  #retiring: ThreadLink[] = [];
  readonly #stopping = new Set<Promise<void>>();
  /** The connections that `leastBusy` has given to each thread since the last check. */
  readonly #placed = new Map<ThreadLink, number>();
  readonly #lastingMoves = new LastingMoves();
  readonly #freedMemory = new FreedMemory(this.runtime.timers, { log: this.#log.bind(this) });
  /** Dropped with the last thread, which frees the buffers that it keeps. */
  #slabs: SlabPool | undefined;
  #timer: Timer | undefined;
  #checks = 0;
  #startsFromCheck = 0;
  #movesFromCheck = 0;
  #retriesFromCheck = 0;
  #retryPauseChecks: number = RETRY_PAUSE_CHECKS[0];
  #startedCount = 0;
  #hasWarned = false;
  #loggingMember: PoolMember | undefined;

  constructor(machine: PoolMachine) {
    this.#machine = machine;
    // The threads start in one step where they can, so that a connection moves only once.
    this.#demand = new Demand(0, machine.threadsMax, machine.threadsMax);
  }

  get threadsMax(): number {
    return this.#machine.threadsMax;
  }

  get serving(): readonly ThreadLink[] {
    return this.#serving;
  }

  /** The number of threads that run, in any state. */
  get threadCount(): number {
    return this.#starting.length + this.#serving.length + this.#retiring.length;
  }

  /** The connections with bulk traffic, on all threads. */
  flows(): Flow[] {
    return [...this.#members].flatMap((member) => member.flows());
  }

  leastBusy(): ThreadLink | undefined {
    const loadOf = (link: ThreadLink): number =>
      (link.busy ?? 0) + NEW_CONNECTION_BUSY * (this.#placed.get(link) ?? 0);
    const [best] = this.#serving.toSorted((a, b) => loadOf(a) - loadOf(b));
    if (best !== undefined) this.#placed.set(best, (this.#placed.get(best) ?? 0) + 1);
    return best;
  }

  isSaturated({ busy }: ThreadLink): boolean | undefined {
    return busy === undefined ? undefined : this.#machine.threadBusy(busy) >= SENDER_SATURATED;
  }

  join(member: PoolMember): void {
    this.#members.add(member);
    if (this.#timer === undefined) this.#scheduleCheck();
  }

  /** The threads end with the last member. */
  leave(member: PoolMember): void {
    if (this.#loggingMember === member) this.#loggingMember = undefined;
    if (!this.#members.delete(member) || this.#members.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#freedMemory.cancel();
    this.#demand.limitTo(0);
    for (const link of [...this.#starting, ...this.#serving, ...this.#retiring]) this.#stop(link);
    this.#starting = [];
    this.#serving = [];
    this.#retiring = [];
    this.#slabs = undefined;
  }

  /** Resolves when the threads that were told to end have exited. */
  async stopped(): Promise<void> {
    await Promise.all(this.#stopping);
  }

  #scheduleCheck(): void {
    this.#timer = this.runtime.timers.schedule(this.#machine.checkMs, () => this.#check(), true);
  }

  #check(): void {
    this.#scheduleCheck();
    this.#checks++;
    const mainBusy = this.#machine.mainBusy();
    if (this.threadCount === 0 && mainBusy < SATURATED) {
      this.#demand.observe([{ busy: mainBusy, requests: 0, connections: 0 }], () => 0);
      return;
    }
    this.#admitStarted();
    const flows = this.flows();
    const factsOf = (thread: ThreadLink | undefined): ThreadFacts<Flow> => ({
      busy: thread === undefined ? mainBusy : this.#machine.threadBusy(thread.busy ?? 0),
      flows: flows.filter((flow) => flow.thread === thread),
    });
    this.#observe(factsOf(undefined), this.#serving.map(factsOf));
    this.#resize();
    const movableOf = (thread: ThreadLink | undefined) => withFlows(factsOf(thread), false);
    this.#move(movableOf(undefined), this.#serving.map(movableOf));
    for (const member of [...this.#members]) member.follow();
    for (const link of this.#retiring.filter(({ load }) => load === 0)) this.#stop(link);
    this.#retiring = this.#retiring.filter(({ load }) => load > 0);
    if (this.threadCount === 0) this.#slabs = undefined;
    this.#placed.clear();
    for (const link of [...this.#serving, ...this.#retiring]) link.requestLoad();
  }

  /** Threads that start together begin to serve together, so that no connection moves twice. */
  #admitStarted(): void {
    if (this.#starting.length === 0 || this.#starting.some(({ busy }) => busy === undefined))
      return;
    this.#serving = [...this.#serving, ...this.#starting];
    this.#starting = [];
    this.#retryPauseChecks = RETRY_PAUSE_CHECKS[0];
    this.#retriesFromCheck = this.#checks + this.#retryPauseChecks;
    this.#movesFromCheck = 0;
    this.#log('info', `bulk traffic now runs on ${this.#serving.length} I/O threads`);
  }

  #observe(main: ThreadFacts<Flow>, threads: readonly ThreadFacts<Flow>[]): void {
    if (this.#starting.length > 0) return;
    const mainCores = this.#machine.mainCores();
    const loads =
      threads.length === 0
        ? [mainLoadOf(withFlows(main, false), mainCores)]
        : threads.map(threadLoadOf);
    // An upload finishes on the main thread, and the threads must still run for the next one.
    const leaving = mainLoadOf(withFlows(main, true), mainCores);
    const comingBusy = leaving.requests > 0 ? leaving.busy : 0;
    const mayStart = this.#checks >= this.#startsFromCheck;
    this.#demand.observe(loads, () => (mayStart ? this.#machine.spareCores() : 0), comingBusy);
  }

  #resize(): void {
    const wanted = this.#demand.threads;
    if (this.#serving.length > wanted) {
      this.#retiring.push(...this.#serving.slice(wanted));
      this.#serving = this.#serving.slice(0, wanted);
      this.#log('info', `bulk traffic has calmed down; ${wanted} I/O threads remain`);
    }
    // A thread that a peer does not leave may retire for long. Such threads must not pile up.
    this.#demand.limitTo(
      Math.max(this.#serving.length, 2 * this.threadsMax - this.#retiring.length),
    );
    while (this.#starting.length + this.#serving.length < this.#demand.threads) {
      try {
        this.#starting.push(this.#startThread());
      } catch (error) {
        this.#onFailure(undefined, error);
      }
    }
  }

  #startThread(): ThreadLink {
    this.#freedMemory.cancel();
    this.#slabs ??= new SlabPool(this.runtime.timers);
    const link: ThreadLink = new ThreadLink({
      name: `rpc-io-${this.#startedCount++}`,
      runtime: this.runtime,
      // Each server filters the lines of its own connections.
      logger: { isEnabled: () => true, log: (...line) => this.#log(...line) },
      slabs: this.#slabs,
      standInMs: 0,
      createThread: this.#machine.createThread,
      onFailure: (error) => this.#onFailure(link, error),
    });
    link.requestLoad();
    return link;
  }

  #onFailure(link: ThreadLink | undefined, error: unknown): void {
    const others = (links: ThreadLink[]) => links.filter((other) => other !== link);
    this.#starting = others(this.#starting);
    this.#serving = others(this.#serving);
    this.#retiring = others(this.#retiring);
    this.#demand.limitTo(this.#starting.length + this.#serving.length);
    if (link?.busy !== undefined) {
      this.#log('error', `${messageOf(error)}; its peers connect again`, { error });
      return;
    }
    this.#startsFromCheck = this.#checks + FAILURE_PAUSE_CHECKS;
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const advice =
      'Bulk traffic stays on the threads that run. If this program is bundled, leave kontiki ' +
      'out of the bundle; otherwise raise the limit on tasks or on memory';
    this.#log('warn', `an I/O thread cannot start: ${messageOf(error)}. ${advice}`);
  }

  #move(main: ThreadFacts<Flow>, threads: readonly ThreadFacts<Flow>[]): void {
    if (this.#starting.length > 0 || this.#checks < this.#movesFromCheck) return;
    const planned = planMoves(main, threads, this.#checks >= this.#retriesFromCheck);
    const moves = this.#lastingMoves.among(planned);
    for (const { item, to } of moves) item.moveTo(this.#serving[to] as ThreadLink);
    if (moves.length > 0) this.#movesFromCheck = this.#checks + SETTLE_CHECKS;
    if (!moves.some(({ item }) => item.costsRetry && item.thread !== undefined)) return;
    this.#retriesFromCheck = this.#checks + this.#retryPauseChecks;
    this.#retryPauseChecks = Math.min(2 * this.#retryPauseChecks, RETRY_PAUSE_CHECKS[1]);
  }

  #stop(link: ThreadLink): void {
    const stopping: Promise<void> = link.stop(STOP_LIMIT_MS, [ToThread.STOP]).then(() => {
      this.#stopping.delete(stopping);
      if (this.#members.size > 0) this.#freedMemory.schedule();
    });
    this.#stopping.add(stopping);
  }

  /**
   * The pool writes to the log of a member with bulk traffic. Without such traffic it keeps the
   * member of its last line, so that one log shows both the start and the end of the threads.
   */
  #log(...line: Parameters<Logger['log']>): void {
    const members = [...this.#members];
    this.#loggingMember =
      members.find((member) => member.flows().length > 0) ?? this.#loggingMember ?? members[0];
    this.#loggingMember?.logger.log(...line);
  }
}

/** A thread with only the flows that are leaving it, or with only the others. */
function withFlows({ busy, flows }: ThreadFacts<Flow>, areLeaving: boolean): ThreadFacts<Flow> {
  return { busy, flows: flows.filter(({ isLeaving = false }) => isLeaving === areLeaving) };
}

let shared: { readonly pool: ElasticPool | undefined } | undefined;

/** The pool of the calling thread. Undefined on a machine that is too small for I/O threads. */
export function sharedPool(): ElasticPool | undefined {
  shared ??= { pool: poolOfThisMachine() };
  return shared.pool;
}

/** Keeps the traffic of servers and clients that start later on the calling thread. */
export function declineSharedPool(): void {
  shared = { pool: undefined };
}

/** For tests with peers of other kinds: servers and clients that start later use this machine. */
export function replaceSharedPool(machine: Omit<PoolMachine, 'createThread'>): ElasticPool {
  const pool = new ElasticPool({ ...machine, createThread: createWorker });
  shared = { pool };
  return pool;
}

function poolOfThisMachine(): ElasticPool | undefined {
  const { cores, memoryBytes } = machineMeans();
  // One core is the main thread's.
  const threadsMax = Math.min(threadsFor(cores, memoryBytes), Math.floor(cores) - 1);
  if (threadsMax <= 0) return undefined;
  return new ElasticPool({
    threadsMax,
    checkMs: 500,
    createThread: createWorker,
    threadBusy: (reported) => reported,
    mainBusy: busyMeter(),
    mainCores: threadCoresMeter(),
    spareCores: spareCoresMeter(cores),
  });
}
