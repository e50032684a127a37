import { IdTable } from '../../../common/id-table.js';
import type { RaftGroupId } from '../../../protocol/ids.js';
import type { RpcChannel } from '../../transport.js';
import { AppendConnection, type AppendTraffic } from './append-connection.js';

/**
 * How a group's connection is chosen: `hash` picks it by the group's id, `balanced` the one with
 * the fewest groups when the group first sends entries.
 */
export type ConnectionPolicy = 'hash' | 'balanced';

export interface AppendConnectionsOptions {
  readonly count: number;
  readonly policy: ConnectionPolicy;
  readonly metrics: PeerConnectionMetrics;
}

/** Called once for each connection, when it is first needed. */
export interface PeerConnectionMetrics {
  /** The counters for the traffic of connection `index`. */
  trafficOf(index: number): AppendTraffic;
  opened(connection: AppendConnection): void;
}

/** Java's `UUID.hashCode`: the XOR of the four 32-bit words (spec: wire-grpc 10). */
export function javaHashOf(groupId: RaftGroupId): number {
  const words = new DataView(groupId.bytes.buffer, groupId.bytes.byteOffset, 16);
  return words.getInt32(0) ^ words.getInt32(4) ^ words.getInt32(8) ^ words.getInt32(12);
}

/**
 * The connections that carry entries to one peer. A group stays on its connection, so that its
 * requests stay in order. The first is the peer's main connection; the others are opened on first
 * use.
 */
export class AppendConnections {
  readonly #options: AppendConnectionsOptions;
  readonly #open: () => RpcChannel;
  readonly #byIndex = new Map<number, AppendConnection>();
  readonly #byGroup = new IdTable<AppendConnection>();

  /** `open` creates another connection to the peer. */
  constructor(main: RpcChannel, open: () => RpcChannel, options: AppendConnectionsOptions) {
    this.#options = options;
    this.#open = open;
    this.#add(0, main);
  }

  /** The connection of a group, which it keeps until `release`. */
  of(groupId: RaftGroupId): AppendConnection {
    const known = this.#byGroup.get(groupId.bytes);
    if (known !== undefined) return known;
    const index = this.#options.policy === 'hash' ? this.#hashed(groupId) : this.#leastLoaded();
    const connection = this.#byIndex.get(index) ?? this.#add(index, this.#open());
    this.#byGroup.set(groupId.bytes, connection);
    connection.groups++;
    return connection;
  }

  /** Releases the connection of a group that sends no more entries to this peer. */
  release(groupId: RaftGroupId): void {
    const connection = this.#byGroup.get(groupId.bytes);
    if (connection === undefined) return;
    this.#byGroup.delete(groupId.bytes);
    connection.groups--;
  }

  #hashed(groupId: RaftGroupId): number {
    const { count } = this.#options;
    const remainder = javaHashOf(groupId) % count;
    return remainder < 0 ? remainder + count : remainder;
  }

  /**
   * The connection with the fewest groups, then the fewest bytes sent. An unopened one has neither.
   */
  #leastLoaded(): number {
    let best = 0;
    for (let index = 1; index < this.#options.count; index++) {
      if (this.#isLessLoaded(this.#byIndex.get(index), this.#byIndex.get(best))) best = index;
    }
    return best;
  }

  #isLessLoaded(a: AppendConnection | undefined, b: AppendConnection | undefined): boolean {
    const groups = (a?.groups ?? 0) - (b?.groups ?? 0);
    return groups === 0 ? (a?.sentBytes ?? 0) < (b?.sentBytes ?? 0) : groups < 0;
  }

  #add(index: number, channel: RpcChannel): AppendConnection {
    const { metrics } = this.#options;
    const connection = new AppendConnection(index, channel, metrics.trafficOf(index));
    this.#byIndex.set(index, connection);
    metrics.opened(connection);
    return connection;
  }
}
