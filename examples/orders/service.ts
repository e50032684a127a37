/** One process of the service: a member of the group, a client, and an HTTP server. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  CallTimeoutError,
  connect,
  InputTooLargeError,
  InvalidInputError,
  QueryInterruptedError,
  type StateMachineDefinition,
  StateVersionError,
  startNode,
} from 'kontiki';
import { required } from './settings.js';

const BODY_BYTES_MAX = 64 * 1024;

/** `member` is this process's node, at which a query is nearest. Undefined gives a 404. */
export type Route<Calls> = (
  calls: Calls,
  request: { readonly id: number; readonly body: unknown; readonly member: string },
) => Promise<unknown>;

async function bodyOf(request: IncomingMessage): Promise<unknown> {
  let text = '';
  for await (const chunk of request.setEncoding('utf8')) {
    text += chunk;
    if (text.length > BODY_BYTES_MAX) throw new InputTooLargeError('the body is too large');
  }
  return text === '' ? undefined : JSON.parse(text);
}

function statusOf(error: unknown): number {
  if (error instanceof InvalidInputError || error instanceof SyntaxError) return 400;
  if (error instanceof InputTooLargeError) return 413;
  const passing = [StateVersionError, CallTimeoutError, QueryInterruptedError];
  return passing.some((type) => error instanceof type) ? 503 : 500;
}

/** The keys of `routes` are like `GET /orders/:id`. */
export async function serve<Calls>(
  machine: StateMachineDefinition<unknown, Calls>,
  routes: Readonly<Record<string, Route<Calls>>>,
): Promise<void> {
  const peers = required('PEERS');
  const node = await startNode(machine, {
    id: required('MEMBER'),
    peers,
    dir: required('DATA'),
    options: { 'raft.server.rpc.timeout.min': '1s', 'raft.server.rpc.timeout.max': '2s' },
  });
  const client = await connect(machine, node.address, { connectTimeoutMs: 60_000 });
  let isStopping = false;

  async function answer(request: IncomingMessage): Promise<[status: number, body: unknown]> {
    const { method, url = '' } = request;
    if (url === '/readyz') return [node.isReady && !isStopping ? 200 : 503, {}];
    if (url === '/livez') return [node.failure === undefined ? 200 : 503, {}];
    const id = Number(/\/(\d+)/.exec(url)?.[1]);
    const route = routes[`${method} ${url.replace(/\/\d+/, '/:id')}`];
    const result = await route?.(client, { id, body: await bodyOf(request), member: node.id });
    return result === undefined ? [404, { error: 'not found' }] : [200, result];
  }

  const http = createServer(async (request, response: ServerResponse) => {
    const [status, body] = await answer(request).catch(
      (error: unknown) => [statusOf(error), { error: String(error) }] as const,
    );
    response.shouldKeepAlive &&= !isStopping;
    response.writeHead(status, { 'content-type': 'application/json' });
    response.end(`${JSON.stringify(body)}\n`);
  });
  http.listen(Number(required('PORT')), process.env['HOST'] ?? '127.0.0.1');

  await once(process, 'SIGTERM');
  // The load balancer needs time to see that this process is not ready.
  isStopping = true;
  await sleep(Number(process.env['DRAIN_MS'] ?? 5000));
  // Requests in flight need the client, and the client may need this node.
  await new Promise((resolve) => http.close(resolve));
  await client.close();
  await node.close();
}
