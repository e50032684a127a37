import type { MetricRegistries } from '../../metrics/metric-registries.js';
import { CONNECTION_METRICS } from '../../metrics/sets/server-metrics.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { AppendConnection } from '../../rpc/ratis/server/append-connection.js';
import type { PeerConnectionMetrics } from '../../rpc/ratis/server/append-connections.js';

type Name = keyof (typeof CONNECTION_METRICS)['metrics'];

/** Metrics of the connections that carry entries, by peer address and connection number. */
export class ConnectionMetrics {
  readonly #registries: MetricRegistries;
  readonly #prefix: RaftPeerId;
  /** By address. A member that replaces another at its address has connections of its own. */
  readonly #connections = new Map<string, AppendConnection[]>();

  constructor(registries: MetricRegistries, prefix: RaftPeerId) {
    this.#registries = registries;
    this.#prefix = prefix;
  }

  /** Returns the metrics of the connections to one peer. */
  of(peer: string): PeerConnectionMetrics {
    const registry = this.#registries.acquireSet(CONNECTION_METRICS, this.#prefix);
    const labelsOf = (index: number) => ({ peer, connection: String(index) });
    const connections = this.#connections.get(peer) ?? [];
    this.#connections.set(peer, connections);
    return {
      trafficOf(index) {
        const counter = (name: Name) => registry.counter(name, labelsOf(index));
        return {
          messages: counter('<peer>_<connection>_messages'),
          bytes: counter('<peer>_<connection>_bytes'),
          stalls: counter('<peer>_<connection>_stalls'),
        };
      },
      opened(connection) {
        connections.push(connection);
        const { index } = connection;
        const gauge = (name: Name, read: (one: AppendConnection) => number) => {
          const total = (): number =>
            connections.reduce((sum, one) => sum + (one.index === index ? read(one) : 0), 0);
          registry.gauge(name, total, labelsOf(index));
        };
        gauge('<peer>_<connection>_groups', ({ groups }) => groups);
        gauge('<peer>_<connection>_queued', ({ queuedBytes }) => queuedBytes);
        gauge('<peer>_<connection>_reconnects', ({ channel }) => Math.max(0, channel.connects - 1));
      },
    };
  }
}
