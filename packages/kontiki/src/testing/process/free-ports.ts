import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';

/** Below the ephemeral port range, so that outgoing connections cannot take these ports. */
const LOWEST_PORT = 12_000;
const BLOCK_COUNT = 640;
/** The first port of a block is its guard; the others are handed out. */
const BLOCK_PORTS = 32;

/** The guards of the blocks that this process owns. They listen until it exits. */
const guards: Server[] = [];
let next = 0;
let end = 0;

function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(undefined));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server));
  });
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  if (server === undefined) return false;
  await new Promise((resolve) => server.close(resolve));
  return true;
}

/** Claims a block that no other process owns. */
async function takeBlock(): Promise<void> {
  const first = randomInt(BLOCK_COUNT);
  for (let i = 0; i < BLOCK_COUNT; i++) {
    const guardPort = LOWEST_PORT + ((first + i) % BLOCK_COUNT) * BLOCK_PORTS;
    const guard = await listen(guardPort);
    if (guard === undefined) continue;
    guard.unref();
    guards.push(guard);
    next = guardPort + 1;
    end = guardPort + BLOCK_PORTS;
    return;
  }
  throw new Error(`all ${BLOCK_COUNT} blocks of ports are taken`);
}

let last: Promise<unknown> = Promise.resolve();

/**
 * Reserves free loopback ports. While this process lives, no other call in any process returns
 * them, even while their server is down. Rejects if none are left.
 */
export function findFreePorts(count: number): Promise<number[]> {
  const found = last.then(() => takePorts(count));
  last = found.catch(() => undefined);
  return found;
}

async function takePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    if (next === end) await takeBlock();
    const port = next++;
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}
