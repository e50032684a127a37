/** How evenly the connections of one node spread over its gateway threads. */
import { figure, printTable, quotient, verdict } from './markdown.js';
import type { StoreOptions } from './options.js';
import { withNode } from './single-node.js';

const THREADS = 4;
const CONNECTIONS = 64;
const KEYS = 256;
const MOST_OF_MEAN = 2;

/** `gateways` names the thread that has served each request. */
export function balanceCells(gateways: readonly string[], threads: number): string[] {
  const counts = new Map<string, number>();
  for (const gateway of gateways) counts.set(gateway, (counts.get(gateway) ?? 0) + 1);
  const sorted = [...counts.values()].toSorted((a, b) => b - a);
  while (sorted.length < threads) sorted.push(0);
  const shares = sorted.map((count) => figure(quotient(100 * count, gateways.length)));
  const ratio = quotient(sorted[0], gateways.length / threads);
  return [shares.join(', '), figure(ratio), ...verdict(ratio, 'at most', MOST_OF_MEAN)];
}

export function runBalance(options: StoreOptions): Promise<void> {
  const settings = [`s3.minThreads=${THREADS}`, `s3.threads=${THREADS}`, ...options.settings];
  return withNode({ ...options, settings }, async ({ load }) => {
    await load.put('keys', { inFlight: CONNECTIONS, count: KEYS });
    const { seconds } = options;
    const halves: [string[], string[]] = [[], []];
    const middleMs = performance.now() + seconds * 1000;
    await load.get('keys', KEYS, { inFlight: CONNECTIONS, seconds: 2 * seconds }, (head) => {
      // Each gateway begins its request ids with eight random digits.
      const [, gateway = ''] = /\r\nx-amz-request-id: *(\w{8})/i.exec(head) ?? [];
      halves[performance.now() < middleMs ? 0 : 1].push(gateway);
    });
    printTable(
      `${THREADS} threads, and ${CONNECTIONS} connections that arrive at once for 4 KiB GETs.`,
      ['period', 'requests of each thread, %', 'busiest / mean', 'target', 'met'],
      [
        [`the first ${seconds} s`, ...balanceCells(halves[0], THREADS)],
        [`the next ${seconds} s`, ...balanceCells(halves[1], THREADS)],
      ],
    );
  });
}
