import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';
import { StoreError } from '../model/errors.js';

/** Below the ephemeral range, so that no outgoing connection takes a port of a stopped node. */
const LOWEST_PORT = 10_000;
const RANGE_PORTS = 10;
const RANGE_COUNT = 200;

/** Consecutive ports that `reservePorts` has reserved. */
export interface PortRange {
  /** The first of nine free loopback ports: six for a node, and three for other listeners. */
  readonly port: number;
  /** Until then, no other call in any process returns this range. */
  release(): Promise<void>;
}

function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(undefined));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server.unref()));
  });
}

const close = (server: Server | undefined): Promise<void> =>
  new Promise((resolve) => (server === undefined ? resolve() : server.close(() => resolve())));

/** Finds consecutive free ports for a node. The tenth port stays bound, as a guard. */
export async function reservePorts(): Promise<PortRange> {
  const first = randomInt(RANGE_COUNT);
  for (let offset = 0; offset < RANGE_COUNT; offset++) {
    const port = LOWEST_PORT + ((first + offset) % RANGE_COUNT) * RANGE_PORTS;
    const guard = await listen(port + RANGE_PORTS - 1);
    if (guard === undefined) continue;
    const probes = await Promise.all(
      Array.from({ length: RANGE_PORTS - 1 }, (_, index) => listen(port + index)),
    );
    await Promise.all(probes.map(close));
    if (!probes.includes(undefined)) return { port, release: () => close(guard) };
    await close(guard);
  }
  const last = LOWEST_PORT + RANGE_COUNT * RANGE_PORTS - 1;
  throw new StoreError(
    'Unavailable',
    `no ten consecutive ports from ${LOWEST_PORT} to ${last} are free: close some stores`,
  );
}
