/** The metrics and the access log of the gateway. */
import {
  type Counter,
  counter,
  defineMetrics,
  gauge,
  type MetricRegistry,
  type MetricTimer,
  timer,
} from 'kontiki';
import { type AuditedObject, jsonLine } from '../model/audit.js';
import type { S3Code } from './errors.js';
import type { Exchange } from './http/exchange.js';
import type { S3Request } from './http/request.js';

export const S3_METRICS = defineMetrics({
  application: 'objectstore',
  component: 's3',
  description: 'The S3 gateway',
  metrics: {
    '<operation>_<status>_requests': counter('Requests answered, by operation and HTTP status', {
      exportAs: 'requests',
    }),
    '<operation>_duration': timer('Time from the head of a request to the end of its response', {
      exportAs: 'requestDuration',
    }),
    receivedBytes: counter('Bytes of request bodies', { unit: 'bytes' }),
    sentBytes: counter('Bytes of response bodies', { unit: 'bytes' }),
    threads: gauge('Threads that serve S3 in place of the main thread'),
    failedThreads: counter('Gateway threads that have died, hung or failed to start'),
    connections: gauge('Open connections'),
    activeRequests: gauge('Requests being served'),
    activeTransfers: gauge('Bodies that stream at full speed; a short download counts in part'),
    spooled: gauge('Bytes of slow uploads that wait on the disk', { unit: 'bytes' }),
    hashThreads: gauge('Always 0: a body is hashed on the thread that receives it'),
  },
});

/** The status of a request whose client left before the response, as nginx writes it. */
export const CLIENT_CLOSED = 499;

/** What only an operation knows of its request, for the logs. */
export interface Notes {
  /** The action, where the route stands for several. */
  name?: string;
  /** The key, if it is in the body. */
  key?: string;
  objects?: readonly AuditedObject[];
  tags?: Readonly<Record<string, string>> | undefined;
  /** The code of an error that the operation has sent itself. */
  error?: string;
  /** The key that the request names, if the store has it. An unknown id may be a secret. */
  storedKeyId?: string | undefined;
}

/** What is known about a request; it fills up while the request is served. */
export interface Trace {
  readonly exchange: Exchange;
  /** The client's address, which only a trusted proxy can set. */
  remote: string | undefined;
  operation: string;
  request: S3Request | undefined;
  /** Only once the signature is verified. */
  caller: { readonly id: string; readonly user: string } | undefined;
  error: S3Code | undefined;
  /** Undefined if no log is on. */
  readonly notes: Notes | undefined;
}

/** What the metrics count of a request. */
export interface RequestRecord {
  readonly operation: string;
  readonly status: number;
  readonly durationMs: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}

export function recordOf({ operation, exchange }: Trace, durationMs: number): RequestRecord {
  const { bytesIn, bytesOut } = exchange;
  return { operation, status: exchange.status || CLIENT_CLOSED, durationMs, bytesIn, bytesOut };
}

export class RequestMeter {
  readonly #registry: MetricRegistry;
  readonly #bytes: { readonly receivedBytes: Counter; readonly sentBytes: Counter };
  readonly #operations = new Map<string, { time: MetricTimer; counts: Map<number, Counter> }>();

  constructor(registry: MetricRegistry) {
    this.#registry = registry;
    this.#bytes = registry.instruments(S3_METRICS);
  }

  record({ operation, status, durationMs, bytesIn, bytesOut }: RequestRecord): void {
    let meters = this.#operations.get(operation);
    if (meters === undefined) {
      const time = this.#registry.timer('<operation>_duration', { operation });
      meters = { time, counts: new Map() };
      this.#operations.set(operation, meters);
    }
    let count = meters.counts.get(status);
    if (count === undefined) {
      const labels = { operation, status: String(status) };
      count = this.#registry.counter('<operation>_<status>_requests', labels);
      meters.counts.set(status, count);
    }
    count.increment();
    meters.time.record(durationMs);
    this.#bytes.receivedBytes.increment(bytesIn);
    this.#bytes.sentBytes.increment(bytesOut);
  }
}

/** One line of JSON, without its line feed. It leaves out the query, which may be a credential. */
export function accessLogLine(trace: Trace, timeMs: number, durationMs: number): string {
  const { exchange, request, caller } = trace;
  return jsonLine({
    time: new Date(timeMs).toISOString(),
    requestId: exchange.id,
    remote: trace.remote,
    forwardedFor: request?.headers.get('x-forwarded-for'),
    user: caller?.user,
    accessKeyId: caller?.id,
    method: exchange.message.method,
    operation: trace.operation,
    bucket: request?.bucket,
    key: trace.notes?.key ?? (request?.key || undefined),
    objects: trace.notes?.objects,
    versionId: request?.query.get('versionId'),
    status: exchange.status || CLIENT_CLOSED,
    error: trace.error,
    bytesIn: exchange.bytesIn,
    bytesOut: exchange.bytesOut,
    durationMs: Math.round(durationMs * 10) / 10,
    userAgent: request?.headers.get('user-agent'),
  });
}
