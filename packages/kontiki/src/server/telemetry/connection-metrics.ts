import type { MetricRegistries } from '../../metrics/metric-registries.js';
import type { MetricRegistry } from '../../metrics/metric-registry.js';
import { CONNECTION_METRICS } from '../../metrics/sets/server-metrics.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { AppendConnection, AppendTraffic } from '../../rpc/ratis/server/append-connection.js';

type Name = keyof (typeof CONNECTION_METRICS)['metrics'];

/** Metrics of the connections that carry entries, by peer address and connection number. */
export class ConnectionMetrics {
  readonly #registry: MetricRegistry;
  /** By address. A member that replaces another at its address has connections of its own. */
  readonly #connections = new Map<string, AppendConnection[]>();

  constructor(registries: MetricRegistries, prefix: RaftPeerId) {
    this.#registry = registries.acquireSet(CONNECTION_METRICS, prefix);
  }

  /** Adds a connection to the gauges of its address, and returns its counters. */
  add(peer: string, connection: AppendConnection): AppendTraffic {
    const { index } = connection;
    const labels = { peer, connection: String(index) };
    const all = () => this.#connections.get(peer) ?? [];
    this.#connections.set(peer, [...all(), connection]);
    const gauge = (name: Name, read: (one: AppendConnection) => number) => {
      const total = () =>
        all().reduce((sum, one) => sum + (one.index === index ? read(one) : 0), 0);
      this.#registry.gauge(name, total, labels);
    };
    gauge('<peer>_<connection>_groups', ({ groups }) => groups);
    gauge('<peer>_<connection>_queued', ({ queuedBytes }) => queuedBytes);
    gauge('<peer>_<connection>_reconnects', ({ channel }) => Math.max(0, channel.connects - 1));
    const counter = (name: Name) => this.#registry.counter(name, labels);
    return {
      messages: counter('<peer>_<connection>_messages'),
      bytes: counter('<peer>_<connection>_bytes'),
      stalls: counter('<peer>_<connection>_stalls'),
    };
  }

  /** Forgets the closed connections to an address, and its metrics with the last one. */
  forgetClosed(peer: string): void {
    const open = this.#connections.get(peer)?.filter(({ channel }) => channel.state !== 'closed');
    this.#connections.set(peer, open ?? []);
    if (open?.length) return;
    this.#connections.delete(peer);
    for (const { family, labels } of this.#registry.snapshot()) {
      if (labels['peer'] === peer) this.#registry.remove(family, labels);
    }
  }
}
