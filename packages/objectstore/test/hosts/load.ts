import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BedNode } from './store.js';

export interface LoadResult {
  readonly requests: number;
  readonly longestMs: number;
  readonly failures: readonly string[];
}

export interface LoadOptions {
  readonly nodes: readonly BedNode[];
  /** False while a load balancer would send the node nothing. */
  takesRequests?(node: BedNode): boolean;
  onLog(line: string): void;
}

export const KIB = 1024;
/** One size for each way in which a block is written: inline, packed, and streamed. */
const SIZES = [8 * KIB, 100 * KIB, 2048 * KIB];
const PAUSE_MS = 500;
const NOTABLE_MS = 1500;

/** Until `work` ends, each gateway has a client for each size, which uploads and reads back. */
export async function underLoad(
  options: LoadOptions,
  work: () => Promise<void>,
): Promise<LoadResult> {
  const result = { requests: 0, longestMs: 0, failures: [] as string[] };
  let hasEnded = false;
  const send = async (node: BedNode, what: string, request: () => Promise<unknown>) => {
    if (options.takesRequests?.(node) === false) return false;
    const startMs = performance.now();
    const failure = await request().then(() => undefined, String);
    const tookMs = Math.round(performance.now() - startMs);
    const text = `${what} at node ${node.host.n} took ${tookMs} ms`;
    result.requests++;
    result.longestMs = Math.max(result.longestMs, tookMs);
    if (failure !== undefined) result.failures.push(`${text}, and failed: ${failure}`);
    if (tookMs > NOTABLE_MS) options.onLog(text);
    return failure === undefined;
  };
  const client = async (node: BedNode, size: number): Promise<void> => {
    const key = `load/${node.host.n}/${size}`;
    for (; !hasEnded; await sleep(PAUSE_MS)) {
      const body = randomBytes(size);
      if (!(await send(node, `PUT of ${size} bytes`, () => node.gateway.put(key, body)))) continue;
      await send(node, `GET of ${size} bytes`, async () => {
        if (!(await node.gateway.get(key))?.equals(body)) throw new Error('it has other bytes');
      });
    }
  };
  const clients = options.nodes.flatMap((node) => SIZES.map((size) => client(node, size)));
  try {
    await work();
  } finally {
    hasEnded = true;
  }
  await Promise.all(clients);
  return result;
}
