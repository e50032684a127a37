import type { Counter } from '../metrics/counter.js';
import type { MetricRegistry } from '../metrics/metric-registry.js';
import {
  type OutgoingMessage,
  type PeerIdentity,
  type RpcStatus,
  type ServerCall,
  type ServerStream,
  type ServiceDefinition,
  StatusCode,
  type StreamHandler,
  type StreamListener,
  type UnaryHandler,
} from './transport.js';

const STATUS_NAMES = new Map<StatusCode, string>(
  Object.entries(StatusCode).map(([name, code]) => [code, name]),
);

/** Names of the two counters of a method, and the label that repeats the registry's prefix. */
export interface CallNames {
  readonly owner: 'server' | 'client';
  readonly started: string;
  readonly completed: string;
}

const SERVER_NAMES: CallNames = {
  owner: 'server',
  started: '<server>_<service>_<method>_started_total',
  completed: '<server>_<service>_<method>_<status>_completed_total',
};

/** Counts the calls of one method by their final status (spec: metrics 8). */
export class MethodMeter {
  readonly #registry: MetricRegistry;
  readonly #names: CallNames;
  readonly #labels: Readonly<Record<string, string>>;
  readonly #started: Counter;
  readonly #completed = new Map<StatusCode, Counter>();

  constructor(registry: MetricRegistry, path: string, names: CallNames) {
    const [, service = '', method = ''] = path.split('/');
    this.#registry = registry;
    this.#names = names;
    this.#labels = { [names.owner]: registry.info.prefix, service, method };
    this.#started = registry.counter(names.started, this.#labels);
  }

  started(): void {
    this.#started.increment();
  }

  completed(code: StatusCode): void {
    let counter = this.#completed.get(code);
    if (counter === undefined) {
      const labels = { ...this.#labels, status: STATUS_NAMES.get(code) ?? String(code) };
      counter = this.#registry.counter(this.#names.completed, labels);
      this.#completed.set(code, counter);
    }
    counter.increment();
  }
}

/** A server stream that reports its final status to a meter. */
class MeteredStream implements ServerStream {
  readonly #stream: ServerStream;
  readonly #meter: MethodMeter;

  constructor(stream: ServerStream, meter: MethodMeter) {
    this.#stream = stream;
    this.#meter = meter;
  }

  get peer(): PeerIdentity {
    return this.#stream.peer;
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  send(message: OutgoingMessage): boolean {
    return this.#stream.send(message);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  lendMessages(isLending = true): void {
    this.#stream.lendMessages?.(isLending);
  }

  end(status: RpcStatus): void {
    this.#meter.completed(status.code);
    this.#stream.end(status);
  }
}

/** Forwards all events and reports the stream's final status to a meter. */
export class MeteredListener implements StreamListener {
  readonly #listener: StreamListener;
  readonly #meter: MethodMeter;

  constructor(listener: StreamListener, meter: MethodMeter) {
    this.#listener = listener;
    this.#meter = meter;
  }

  onMessage(message: Uint8Array): void {
    this.#listener.onMessage(message);
  }

  onHalfClose(): void {
    this.#listener.onHalfClose?.();
  }

  /** The peer or a lost connection ended the stream. */
  onEnd(status: RpcStatus): void {
    this.#meter.completed(status.code);
    this.#listener.onEnd(status);
  }

  onDrain(): void {
    this.#listener.onDrain?.();
  }

  onMoveRequested(): void {
    this.#listener.onMoveRequested?.();
  }
}

function meteredCall(call: ServerCall, meter: MethodMeter): ServerCall {
  let isOver = false;
  const end = (code: StatusCode) => {
    if (!isOver) meter.completed(code);
    isOver = true;
  };
  let cancelled: (() => void) | undefined;
  call.onCancel(() => {
    end(StatusCode.CANCELLED);
    cancelled?.();
  });
  return {
    request: call.request,
    peer: call.peer,
    timeoutMs: call.timeoutMs,
    reply: (message) => {
      end(StatusCode.OK);
      call.reply(message);
    },
    fail: (status) => {
      end(status.code);
      call.fail(status);
    },
    onCancel: (listener) => {
      cancelled = listener;
    },
  };
}

/** A service whose calls are counted. */
export function meteredService(
  service: ServiceDefinition,
  registry: MetricRegistry,
): ServiceDefinition {
  const streams: Record<string, StreamHandler> = {};
  for (const [path, handler] of Object.entries(service.streams ?? {})) {
    const meter = new MethodMeter(registry, path, SERVER_NAMES);
    streams[path] = (stream) => {
      meter.started();
      return new MeteredListener(handler(new MeteredStream(stream, meter)), meter);
    };
  }
  const unary: Record<string, UnaryHandler> = {};
  for (const [path, handler] of Object.entries(service.unary ?? {})) {
    const meter = new MethodMeter(registry, path, SERVER_NAMES);
    unary[path] = (call) => {
      meter.started();
      handler(meteredCall(call, meter));
    };
  }
  return { streams, unary };
}
