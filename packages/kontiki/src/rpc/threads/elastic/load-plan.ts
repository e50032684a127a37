/** The decisions of the elastic pool, which depend only on what its threads have reported. */
import { balance, type Move } from '../../../common/balance.js';
import { type Load, SATURATED } from '../../../common/demand.js';

export interface FlowFacts {
  readonly bytesPerSecond: number;
  readonly costsRetry: boolean;
}

export interface ThreadFacts<Flow extends FlowFacts> {
  /** The part of the time in which the thread did not wait, from 0 to 1. */
  readonly busy: number;
  readonly flows: readonly Flow[];
}

/**
 * A thread moves several hundred megabytes in a second of CPU time. With less than this, something
 * else saturates the main thread, such as a state machine, and I/O threads would gain little.
 */
const BULK_BYTES_PER_CPU_SECOND = 48 * 1_024 * 1_024;
/** A main thread below this keeps its connections, even while threads serve. */
const MAIN_IS_BUSY = 0.3;

const bytesOf = (flows: readonly FlowFacts[]): number =>
  flows.reduce((sum, { bytesPerSecond }) => sum + bytesPerSecond, 0);

/**
 * The load of the main thread while no I/O thread serves. `mainCores` is its CPU time, which is
 * below `busy` if the thread waits for a core or is throttled.
 */
export function mainLoadOf({ busy, flows }: ThreadFacts<FlowFacts>, mainCores: number): Load {
  const bytes = bytesOf(flows);
  const isBulk = bytes >= BULK_BYTES_PER_CPU_SECOND * Math.min(busy, mainCores);
  // Even a single connection is worth a thread, and its leader may turn it into several.
  return { busy, requests: isBulk ? bytes : 0, connections: 4 * flows.length };
}

/**
 * The load of an I/O thread. Traffic that could start threads again never counts as calm, or the
 * threads would come and go under a steady load. Small messages start no thread, so they keep none.
 */
export function threadLoadOf({ busy, flows }: ThreadFacts<FlowFacts>): Load {
  const bytes = bytesOf(flows);
  const leastBusy = bytes >= (SATURATED * BULK_BYTES_PER_CPU_SECOND) / 2 ? 0.1 : 0;
  const bulkBusy = flows.length === 0 ? 0 : Math.max(busy, leastBusy);
  return { busy: bulkBusy, requests: bytes, connections: flows.length };
}

/**
 * Moves the bulk traffic of a busy main thread to the I/O threads, and that of saturated threads to
 * less busy ones. A connection whose move costs a retry changes from one I/O thread to another only
 * with `mayCostRetries`, and only if its thread has no other connection to give away.
 */
export function planMoves<Flow extends FlowFacts>(
  main: ThreadFacts<Flow>,
  threads: readonly ThreadFacts<Flow>[],
  mayCostRetries: boolean,
): Move<Flow>[] {
  const itemsOf = ({ busy, flows }: ThreadFacts<Flow>) => {
    const bytes = bytesOf(flows);
    return flows.map((flow) => ({ flow, weight: (busy * flow.bytesPerSecond) / bytes }));
  };
  const bins = threads.map((thread) => {
    const isSaturated = thread.busy >= SATURATED;
    const all = isSaturated ? itemsOf(thread) : [];
    const free = all.filter(({ flow }) => !flow.costsRetry);
    const items = free.length === 0 && mayCostRetries ? all : free;
    const fixedWeight = thread.busy - items.reduce((sum, { weight }) => sum + weight, 0);
    return { items, fixedWeight, accepts: !isSaturated };
  });
  const homeless = main.busy >= MAIN_IS_BUSY ? itemsOf(main) : [];
  return balance(bins, homeless).map(({ item, to }) => ({ item: item.flow, to }));
}

/** An I/O thread gives connections away once so many plans in a row have wanted that. */
const LASTING_PLANS = 4;

/**
 * Filters out the moves that only a short peak has caused. The load of a thread fluctuates even
 * under steady traffic, and each move costs a handshake and interrupts a pipeline.
 */
export class LastingMoves {
  /** For each thread, the number of plans in a row that have taken connections from it. */
  #plans = new WeakMap<object, number>();

  /** Call it with each plan. Connections leave the main thread, which has no `thread`, at once. */
  among<Flow extends { readonly thread: object | undefined }>(
    planned: readonly Move<Flow>[],
  ): Move<Flow>[] {
    const before = this.#plans;
    this.#plans = new WeakMap();
    return planned.filter(({ item: { thread } }) => {
      if (thread === undefined) return true;
      const plans = (before.get(thread) ?? 0) + 1;
      if (plans < LASTING_PLANS) this.#plans.set(thread, plans);
      return plans >= LASTING_PLANS;
    });
  }
}
