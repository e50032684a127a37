import type { MetricRegistries } from '../metrics/metric-registries.js';
import type { MetricRegistry } from '../metrics/metric-registry.js';
import { CLIENT_CALL_METRICS } from '../metrics/sets/server-metrics.js';
import { type CallNames, MeteredListener, MethodMeter } from './call-meter.js';
import type {
  CallOptions,
  ChannelState,
  ClientStream,
  OutgoingMessage,
  PendingCall,
  RpcChannel,
  RpcStatus,
  RpcTransport,
  StreamListener,
} from './transport.js';

const CLIENT_NAMES: CallNames = {
  owner: 'client',
  started: '<client>_<service>_<method>_started_total',
  completed: '<client>_<service>_<method>_<status>_received_executed',
};

/** A channel whose calls are counted. */
class MeteredChannel implements RpcChannel {
  readonly #channel: RpcChannel;
  readonly #registry: MetricRegistry;
  readonly #closed: () => void;
  readonly #meters = new Map<string, MethodMeter>();

  constructor(channel: RpcChannel, registry: MetricRegistry, closed: () => void) {
    this.#channel = channel;
    this.#registry = registry;
    this.#closed = closed;
  }

  get target(): string {
    return this.#channel.target;
  }

  get state(): ChannelState {
    return this.#channel.state;
  }

  openStream(path: string, listener: StreamListener, options?: CallOptions): ClientStream {
    const meter = this.#start(path);
    return this.#channel.openStream(path, new MeteredListener(listener, meter), options);
  }

  call(
    path: string,
    request: OutgoingMessage,
    options: CallOptions,
    callback: (status: RpcStatus, reply: Uint8Array | undefined) => void,
  ): PendingCall {
    const meter = this.#start(path);
    return this.#channel.call(path, request, options, (status, reply) => {
      meter.completed(status.code);
      callback(status, reply);
    });
  }

  resetBackoff(): void {
    this.#channel.resetBackoff();
  }

  close(graceMs: number, done?: () => void): void {
    this.#closed();
    this.#channel.close(graceMs, done);
  }

  #start(path: string): MethodMeter {
    let meter = this.#meters.get(path);
    if (meter === undefined) {
      meter = new MethodMeter(this.#registry, path, CLIENT_NAMES);
      this.#meters.set(path, meter);
    }
    meter.started();
    return meter;
  }
}

/** A transport whose channels count their calls under the name `client` (spec: metrics 8). */
export function meteredTransport(
  transport: RpcTransport,
  metrics: MetricRegistries,
  client: string,
): RpcTransport {
  return {
    createChannel(target, options) {
      const registry = metrics.acquireSet(CLIENT_CALL_METRICS, `${client}->${target}`);
      let isClosed = false;
      return new MeteredChannel(transport.createChannel(target, options), registry, () => {
        if (!isClosed) metrics.release(registry.info);
        isClosed = true;
      });
    },
    createServer: (options) => transport.createServer(options),
  };
}
