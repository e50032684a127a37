import type { AddressInfo } from 'node:net';
import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Clock } from '../../common/runtime.js';
import { PROMETHEUS_CONTENT_TYPE } from '../../metrics/prometheus.js';
import { ListenError } from '../../rpc/listen-error.js';
import type { BoundAddress } from '../listeners.js';
import type { RaftServer } from '../raft-server.js';
import { healthOf } from './health.js';
import { type ProbeRequest, type ProbeResponse, ProbeServer } from './probe-server.js';
import { ProcessMeter } from './process-meter.js';
import { Scraper } from './scraper.js';

/** Scrapers and probes are few, and each stalled reader pins a scrape in memory. */
const LIMITS = { connectionsMax: 16, requestTimeoutMs: 5_000, lifetimeMs: 30_000 };

function json(status: number, value: unknown): ProbeResponse {
  return { status, type: 'application/json', body: `${JSON.stringify(value)}\n` };
}

/**
 * Serves a server's metrics and health over HTTP, read-only: `/metrics` for Prometheus, `/livez`
 * and `/readyz` for Kubernetes and load balancers.
 */
export class MonitoringServer {
  readonly #server: RaftServer;
  readonly #address: { readonly host: string | undefined; readonly port: number };
  readonly #http: ProbeServer;
  readonly #logger: Logger;
  readonly #process: ProcessMeter;
  readonly #scraper: Scraper;

  constructor(
    server: RaftServer,
    address: { readonly host: string | undefined; readonly port: number },
    clock: Clock,
    logger: Logger,
  ) {
    this.#logger = logger;
    this.#server = server;
    this.#address = address;
    this.#process = new ProcessMeter(server.processMetrics, clock);
    this.#scraper = new Scraper(server.metrics, clock);
    this.#http = new ProbeServer((request) => this.#handleSafely(request), LIMITS);
  }

  /** The bound address; undefined until `listen` has resolved. */
  get address(): BoundAddress | undefined {
    const bound = this.#http.net.address() as AddressInfo | null;
    return bound === null ? undefined : { host: bound.address, port: bound.port };
  }

  /** Rejects with ListenError when the port can't be bound. */
  async listen(): Promise<void> {
    const { host, port } = this.#address;
    const { net } = this.#http;
    await new Promise<void>((resolve, reject) => {
      net.once('error', (error) => reject(new ListenError(host, port, error)));
      net.listen({ port, ...(host === undefined ? {} : { host }) }, resolve);
    });
    net.on('error', (error) => {
      this.#logger.log('warn', 'a connection to the metrics was not accepted', { error });
    });
    this.#process.start();
  }

  close(): Promise<void> {
    this.#process.stop();
    return this.#http.close();
  }

  /** Gauges registered by state machines and applications may throw. */
  async #handleSafely(request: ProbeRequest): Promise<ProbeResponse> {
    try {
      return await this.#handle(request);
    } catch (error) {
      this.#logger.log('error', `failed to serve ${request.path}: ${messageOf(error)}`, {
        error,
      });
      return json(500, { error: messageOf(error) });
    }
  }

  async #handle({ method, path }: ProbeRequest): Promise<ProbeResponse> {
    if (method !== 'GET' && method !== 'HEAD') {
      return json(405, { error: 'only GET and HEAD' });
    }
    if (path === '/metrics') {
      return { status: 200, type: PROMETHEUS_CONTENT_TYPE, body: await this.#scraper.scrape() };
    }
    const health = healthOf(this.#server);
    if (path === '/livez') return json(health.isLive ? 200 : 503, health);
    if (path === '/readyz') return json(health.isReady ? 200 : 503, health);
    return json(404, { error: 'there are /metrics, /livez and /readyz' });
  }
}
