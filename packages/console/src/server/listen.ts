import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { type AddressInfo, isIPv6 } from 'node:net';
import { InvalidArgumentError, ListenError } from 'kontiki';
import { loadHttpsIdentity } from 'kontiki/internal';
import { messageOf } from '../errors.js';
import type { HttpsOptions, ServingOptions } from '../options.js';

export interface RunningConsole extends AsyncDisposable {
  /** Reaches the console from this machine. */
  readonly url: string;
  readonly port: number;
  /**
   * New connections get this certificate. If it is unusable, this throws and the old one stays.
   * Does nothing if the console serves plain HTTP.
   */
  updateHttps(https: HttpsOptions): void;
  /** Stops listening, and breaks off the requests in flight. */
  close(): Promise<void>;
}

export interface RequestHandler {
  /** Never rejects. */
  serve(request: IncomingMessage, response: ServerResponse): Promise<void>;
}

const MAX_CONNECTIONS = 1024;
const IDLE_TIMEOUT_MS = 120_000;
/** An upload may take any time, as long as it makes progress. */
const TIMEOUTS = { requestTimeout: 0, headersTimeout: 30_000, keepAliveTimeout: 30_000 };
const LOOPBACK = /^(localhost|::1|127(\.\d+){3})$/;

function unusable(cause: unknown): InvalidArgumentError {
  const what = `the console cannot use its certificate and key (${messageOf(cause)})`;
  return new InvalidArgumentError(`${what}: pass a valid, matching pair in PEM`, { cause });
}

function loadIdentity(https: HttpsOptions): ReturnType<typeof loadHttpsIdentity> {
  try {
    return loadHttpsIdentity(https);
  } catch (cause) {
    throw unusable(cause);
  }
}

async function createHttpsServer(https: HttpsOptions, logger: ServingOptions['logger']) {
  const { pem, problem } = loadIdentity(https);
  if (problem) logger?.log('error', `browsers will refuse the console: ${problem.message}`);
  return (await import('node:https')).createServer({ ...TIMEOUTS, ...pem });
}

/** Listens at once, and calls `load` when the first request arrives. */
export async function listen(
  { host = '127.0.0.1', port = 0, https, logger }: ServingOptions,
  load: () => Promise<RequestHandler>,
): Promise<RunningConsole> {
  if (host.trim() === '')
    throw new InvalidArgumentError('the host of the console is empty: name one');
  const secure = https && (await createHttpsServer(https, logger));
  const server = secure ?? createServer(TIMEOUTS);
  server.maxConnections = MAX_CONNECTIONS;
  server.timeout = IDLE_TIMEOUT_MS;
  let handler: Promise<RequestHandler> | undefined;
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    handler ??= load();
    handler
      .then((loaded) => loaded.serve(request, response))
      .catch((error: unknown) => {
        logger?.log('error', `the console failed: ${messageOf(error)}`, { error });
        response.destroy();
      });
  });
  try {
    await once(server.listen({ host, port }), 'listening');
  } catch (error) {
    throw new ListenError(host, port, error);
  }
  server.on('error', (error) => logger?.log('warn', `the console's port: ${error.message}`));
  if (secure === undefined && !LOOPBACK.test(host)) {
    logger?.log('warn', `the console listens on ${host} without HTTPS, so logins can be overheard`);
  }
  const bound = (server.address() as AddressInfo).port;
  const name = host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host;
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => {
    closing ??= new Promise((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
    });
    return closing;
  };
  return {
    url: `${secure ? 'https' : 'http'}://${isIPv6(name) ? `[${name}]` : name}:${bound}`,
    port: bound,
    updateHttps(renewed) {
      if (secure === undefined) return;
      const { pem, problem } = loadIdentity(renewed);
      if (problem !== undefined) throw unusable(problem);
      secure.setSecureContext(pem);
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}
