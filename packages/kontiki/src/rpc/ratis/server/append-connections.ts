import { balance } from '../../../common/balance.js';
import { IdTable } from '../../../common/id-table.js';
import type { RaftGroupId } from '../../../protocol/ids.js';
import type { ReplaceableChannel } from '../../replaceable-channel.js';
import { AppendConnection, type TrafficOf } from './append-connection.js';
import type { AppendSender, AppendStreamListener } from './append-entries-sender.js';
import { connectionCountFor } from './connection-count.js';

/**
 * How a group's connection is chosen: `hash` picks it by the group's id, `balanced` the one with
 * the fewest groups when the group first sends entries.
 */
export type ConnectionPolicy = 'hash' | 'balanced';

export interface AppendConnectionsOptions {
  readonly count: number | 'followsLoad';
  readonly policy: ConnectionPolicy;
  readonly metrics: TrafficOf;
}

/** Java's `UUID.hashCode`: the XOR of the four 32-bit words (spec: wire-grpc 10). */
export function javaHashOf(groupId: RaftGroupId): number {
  const words = new DataView(groupId.bytes.buffer, groupId.bytes.byteOffset, 16);
  return words.getInt32(0) ^ words.getInt32(4) ^ words.getInt32(8) ^ words.getInt32(12);
}

/** How often the number of connections and their groups are reviewed, if they follow the load. */
const REVIEW_MS = 1_500;
/** How often their backlogs are sampled in between. */
const SAMPLE_MS = 100;

/** A group that sends entries to the peer. */
interface Assignment {
  connection: AppendConnection;
  /** The listener of the group's latest stream. */
  listener: AppendStreamListener;
  /** The bytes since the last review. */
  sentBytes: number;
}

/**
 * The connections that carry entries to one peer. The first is the peer's main connection; the
 * others are opened on first use. A group that changes its connection first waits for the replies
 * to its entries, so that its requests stay in order.
 */
export class AppendConnections {
  readonly #options: AppendConnectionsOptions;
  readonly #open: () => ReplaceableChannel;
  readonly #byIndex = new Map<number, AppendConnection>();
  readonly #byGroup = new IdTable<Assignment>();
  #count: number;
  #reviewedAtMs = Number.NEGATIVE_INFINITY;
  #sampledAtMs = Number.NEGATIVE_INFINITY;

  /** `open` creates another connection to the peer. */
  constructor(
    main: ReplaceableChannel,
    open: () => ReplaceableChannel,
    options: AppendConnectionsOptions,
  ) {
    this.#options = options;
    this.#open = open;
    this.#count = options.count === 'followsLoad' ? 1 : options.count;
    this.#add(0, main);
  }

  /** The number of connections that have groups. */
  get usedCount(): number {
    return [...this.#byIndex.values()].filter(({ groups }) => groups > 0).length;
  }

  /** Opens a stream on the group's connection. */
  open(groupId: RaftGroupId, listener: AppendStreamListener): AppendSender {
    let group = this.#byGroup.get(groupId.bytes);
    if (group === undefined) {
      const index = this.#options.policy === 'hash' ? this.#hashed(groupId) : this.#leastLoaded();
      group = { connection: this.#at(index), listener, sentBytes: 0 };
      this.#byGroup.set(groupId.bytes, group);
      group.connection.groups++;
    }
    group.listener = listener;
    return group.connection.open(listener, group);
  }

  /** Releases the connection of a group that sends no more entries to this peer. */
  release(groupId: RaftGroupId): void {
    const group = this.#byGroup.get(groupId.bytes);
    if (group === undefined) return;
    this.#byGroup.delete(groupId.bytes);
    group.connection.groups--;
    if (this.#options.count !== 'followsLoad' || this.#byGroup.size > 0) return;
    // Without a group there are no replies, and so no more reviews.
    this.#count = 1;
    this.#disconnectSpare();
  }

  /** Call on each reply. Adapts the connections to the load when a review is due. */
  review(nowMs: number): void {
    if (this.#options.count !== 'followsLoad' || nowMs - this.#sampledAtMs < SAMPLE_MS) return;
    this.#sampledAtMs = nowMs;
    for (const connection of this.#byIndex.values()) connection.sampleBacklog();
    if (nowMs - this.#reviewedAtMs < REVIEW_MS) return;
    this.#reviewedAtMs = nowMs;
    for (const connection of this.#byIndex.values()) connection.judgeLoad();
    this.#disconnectSpare();
    const groups = this.#byGroup.values();
    const before = this.#count;
    this.#count = connectionCountFor(
      this.#inUse().map((connection) => ({
        load: connection.load,
        activeGroups: groups.filter((one) => one.connection === connection && one.sentBytes > 0)
          .length,
      })),
    );
    if (before > 1 || this.#count > 1) this.#spread(groups);
    for (const group of groups) group.sentBytes = 0;
  }

  /**
   * A saturated connection gets no further groups: it may have sent few bytes only because it is
   * slow. And only a saturated connection gives groups away, since a move interrupts a pipeline.
   */
  #spread(groups: readonly Assignment[]): void {
    const items = groups.map((group) => ({ group, weight: group.sentBytes }));
    const bins = this.#inUse().map((connection) => {
      const own = items.filter(({ group }) => group.connection === connection);
      const isSaturated = own.length > 0 && connection.load?.isSaturated === true;
      const weight = own.reduce((sum, item) => sum + item.weight, 0);
      return isSaturated
        ? { items: own, fixedWeight: 0, accepts: false }
        : { items: [], fixedWeight: weight, accepts: true };
    });
    const homeless = items.filter(({ group }) => group.connection.index >= this.#count);
    for (const { item, to } of balance(bins, homeless)) {
      const { group } = item;
      group.connection.groups--;
      group.connection = this.#at(to);
      group.connection.groups++;
      group.listener.onMoveRequested?.();
    }
  }

  #disconnectSpare(): void {
    for (const [index, connection] of this.#byIndex) {
      if (index >= this.#count) connection.disconnectIfUnused();
    }
  }

  #inUse(): AppendConnection[] {
    return Array.from({ length: this.#count }, (_, index) => this.#at(index));
  }

  #at(index: number): AppendConnection {
    return this.#byIndex.get(index) ?? this.#add(index, this.#open());
  }

  #hashed(groupId: RaftGroupId): number {
    const count = this.#count;
    const remainder = javaHashOf(groupId) % count;
    return remainder < 0 ? remainder + count : remainder;
  }

  /**
   * The connection with the fewest groups, then the fewest bytes sent. An unopened one has neither.
   */
  #leastLoaded(): number {
    let best = 0;
    for (let index = 1; index < this.#count; index++) {
      if (this.#isLessLoaded(this.#byIndex.get(index), this.#byIndex.get(best))) best = index;
    }
    return best;
  }

  #isLessLoaded(a: AppendConnection | undefined, b: AppendConnection | undefined): boolean {
    const groups = (a?.groups ?? 0) - (b?.groups ?? 0);
    return groups === 0 ? (a?.sentBytes ?? 0) < (b?.sentBytes ?? 0) : groups < 0;
  }

  #add(index: number, channel: ReplaceableChannel): AppendConnection {
    const connection = new AppendConnection(index, channel, this.#options.metrics);
    this.#byIndex.set(index, connection);
    return connection;
  }
}
