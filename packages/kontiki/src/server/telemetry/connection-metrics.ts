import type { MetricRegistries } from '../../metrics/metric-registries.js';
import { CONNECTION_METRICS } from '../../metrics/sets/server-metrics.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { PeerConnectionMetrics } from '../../rpc/ratis/server/append-connections.js';

type Name = keyof (typeof CONNECTION_METRICS)['metrics'];

/** Metrics of the connections that carry entries, by peer address and connection number. */
export class ConnectionMetrics {
  readonly #registries: MetricRegistries;
  readonly #prefix: RaftPeerId;

  constructor(registries: MetricRegistries, prefix: RaftPeerId) {
    this.#registries = registries;
    this.#prefix = prefix;
  }

  /** Returns the metrics of the connections to one peer. */
  of(peer: string): PeerConnectionMetrics {
    const registry = this.#registries.acquireSet(CONNECTION_METRICS, this.#prefix);
    const labelsOf = (index: number) => ({ peer, connection: String(index) });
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
        const { index, channel } = connection;
        const gauge = (name: Name, read: () => number | undefined) =>
          registry.gauge(name, read, labelsOf(index));
        gauge('<peer>_<connection>_groups', () => connection.groups);
        gauge('<peer>_<connection>_queued', () => connection.queuedBytes);
        gauge('<peer>_<connection>_reconnects', () => {
          const { connects } = channel;
          return connects === undefined ? undefined : Math.max(0, connects - 1);
        });
      },
    };
  }
}
