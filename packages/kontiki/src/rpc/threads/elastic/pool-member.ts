import type { Logger } from '../../../common/logger.js';
import type { Runtime } from '../../../common/runtime.js';
import type { ThreadLink } from '../thread-link.js';

/** A connection with bulk traffic. */
export interface Flow {
  /** Undefined for the main thread. */
  readonly thread: ThreadLink | undefined;
  readonly bytesPerSecond: number;
  /** True if a move makes the peer repeat its requests, as with Ratis. */
  readonly costsRetry: boolean;
  /** True if the connection was asked to move, and finishes its open streams where it is. */
  readonly isLeaving?: boolean;
  /** Begins to move the connection. A move that does not succeed is planned again later. */
  moveTo(thread: ThreadLink): void;
}

/** A channel or a server whose connections follow the load. */
export interface PoolMember {
  readonly logger: Logger;
  /** The threads in which the member has connections now. */
  readonly threads: readonly ThreadLink[];
  flows(): readonly Flow[];
  /** Called at each check: the member continues its moves, and leaves threads that do not serve. */
  follow(): void;
}

/** What a member uses of its pool. */
export interface MemberPool {
  /** The most threads that can run. */
  readonly threadsMax: number;
  /** The threads that have started and take connections. */
  readonly serving: readonly ThreadLink[];
  /** The serving thread for a connection whose traffic is not known yet. */
  leastBusy(): ThreadLink | undefined;
  /** Whether a sender on it needs more connections. Undefined until it has reported its load. */
  isSaturated(thread: ThreadLink): boolean | undefined;
}

/** What a transport gives its channels and servers. */
export interface MovableContext {
  readonly pool: MemberPool;
  /** The runtime with the system clock, which the threads use. */
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** The longest pause of the process that is sure to cause no election. */
  readonly pauseMsMax: number;
  join(member: PoolMember): void;
  leave(member: PoolMember): void;
}
