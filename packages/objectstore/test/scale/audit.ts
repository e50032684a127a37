/**
 * `npm run bench -- audit`: what the audit log adds to a small request. Two nodes get the same load
 * in turns, and one of them writes its records to a file. The first turns only warm the code up.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cleanUpAll, cpuMsOf, type Node, root, startNode } from './measured-nodes.js';

const REQUESTS = 2000;
const [WARM_UP_TURNS, TURNS] = [4, 7];
/** The sink and the database write a moment after the last reply. */
const SETTLE_MS = 500;

/** The microseconds of CPU time for each request. */
async function turnAt(node: Node): Promise<{ PUT: number; GET: number }> {
  let keys: string[] = [];
  const costOf = async (work: () => Promise<unknown>): Promise<number> =>
    (1000 * (await cpuMsOf(node, () => work().then(() => sleep(SETTLE_MS))))) / REQUESTS;
  const put = async (): Promise<void> => {
    keys = await node.putSmall(REQUESTS);
  };
  return { PUT: await costOf(put), GET: await costOf(() => node.getAll(keys)) };
}

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

try {
  const plain = await startNode('plain', '--bucket', 'data');
  const logging = await startNode('logging', '--bucket', 'data', '--audit-log', join(root, 'log'));
  const turns = [];
  for (let turn = -WARM_UP_TURNS; turn < TURNS; turn++) {
    const costs = { off: await turnAt(plain), on: await turnAt(logging) };
    if (turn >= 0) turns.push(costs);
  }
  console.log('| request of 4 KiB | CPU time without the log | with it | more |');
  console.log('|---|--:|--:|--:|');
  for (const method of ['PUT', 'GET'] as const) {
    const off = median(turns.map((one) => one.off[method]));
    const on = median(turns.map((one) => one.on[method]));
    const more = (100 * (on / off - 1)).toFixed();
    console.log(`| ${method} | ${off.toFixed()} µs | ${on.toFixed()} µs | ${more} % |`);
  }
} finally {
  await cleanUpAll();
}
