/** The decisions of the elastic pool, as pure functions of what its threads have reported. */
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
