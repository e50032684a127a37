import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type MetricRegistry, PROMETHEUS_CONTENT_TYPE, prometheusText } from 'kontiki';
import { PORTS_PER_NODE, parseAddress } from '../../model/address.js';
import { messageOf, notYetUsable } from '../../model/errors.js';
import { DEFAULT_HOST, localUrl } from './front-ends.js';

export interface MonitoringOptions {
  readonly host?: string | undefined;
  /** Default: the one after those of the node at `address`. */
  readonly port?: number | undefined;
  readonly address: string;
  /** The registries of each role. Its name becomes the label `store_role`. */
  registries(): readonly (readonly [role: string, registries: readonly MetricRegistry[]])[];
  /** Rejects with the reason if the node cannot serve requests now. */
  checkReady(): Promise<void>;
}

export interface Monitoring {
  readonly url: string;
  close(): Promise<void>;
}

const MAX_CONNECTIONS = 64;
const REQUEST_TIMEOUT_MS = 10_000;

/** Serves `/metrics`, `/livez` and `/readyz`, without authentication. */
export async function startMonitoring(options: MonitoringOptions): Promise<Monitoring> {
  const { host = DEFAULT_HOST, port = parseAddress(options.address).port + PORTS_PER_NODE } =
    options;
  const limits = { requestTimeout: REQUEST_TIMEOUT_MS, headersTimeout: REQUEST_TIMEOUT_MS };
  const server = createServer(limits, (request, response) => {
    const [path] = (request.url ?? '').split('?');
    respond(options, path ?? '', response).catch((error) => send(response, 503, messageOf(error)));
  });
  server.maxConnections = MAX_CONNECTIONS;
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause) => {
      const what = `cannot serve metrics on ${host}:${port}: ${cause.message}`;
      reject(
        notYetUsable(`${what}. If this node does not run already, choose another port`, cause),
      );
    });
    server.listen(port, host, resolve);
  });
  return {
    url: localUrl(false, host, (server.address() as AddressInfo).port),
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

async function respond(
  options: MonitoringOptions,
  path: string,
  response: ServerResponse,
): Promise<void> {
  if (path === '/metrics') {
    const labelled = options
      .registries()
      .flatMap(([role, registries]) => registries.map((registry) => withRole(registry, role)));
    response.writeHead(200, { 'content-type': PROMETHEUS_CONTENT_TYPE });
    response.end(prometheusText(labelled));
  } else if (path === '/livez') {
    send(response, 200, 'ok');
  } else if (path === '/readyz') {
    await options.checkReady();
    send(response, 200, 'ok');
  } else {
    send(response, 404, 'there are /metrics, /livez and /readyz');
  }
}

/** The roles' Raft servers have the same id, so their series would otherwise collide. */
function withRole(registry: MetricRegistry, role: string): MetricRegistry {
  return Object.assign(Object.create(registry), {
    labels: { ...registry.labels, store_role: role },
    read: registry.read.bind(registry),
    definitionOf: registry.definitionOf.bind(registry),
  });
}

function send(response: ServerResponse, status: number, text: string): void {
  const headers = {
    'content-type': 'text/plain; charset=utf-8',
    'x-content-type-options': 'nosniff',
  };
  response.writeHead(status, headers).end(`${text}\n`);
}
