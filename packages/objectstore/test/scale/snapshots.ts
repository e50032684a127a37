/**
 * `npm run bench -- snapshots`: one real node with a large bucket. Rounds of writes without a
 * snapshot alternate with rounds under 100. It exits with 1 if a limit is exceeded.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { generateStore } from '../aged/generate.js';
import { inParallel, nameOf, objectsIn, range, type Shape } from '../aged/shape.js';
import { usageOf } from '../aged/usage.js';
import { BUCKET, Machine, settingFlags } from '../drives/machine.js';

const BODY = randomBytes(4096);
const IN_FLIGHT = 32;
const SNAPSHOTS = 100;
const ROUNDS = 5;
const WRITES = 4000;
/** Between two snapshots, so that each has rows of its own. */
const WRITES_BETWEEN = 10;
const [MAX_CREATE_MS, MAX_SLOWDOWN_PERCENT] = [100, 20];

type Writes = Awaited<ReturnType<typeof run>>;

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

/** The node's CPU time for each request in microseconds, and the requests a second. */
async function run(node: Machine, count: number, request: (n: number) => Promise<unknown>) {
  const cpuMs = () => usageOf(node.child.pid!).cpuMs;
  const [before, startMs] = [cpuMs(), performance.now()];
  await inParallel(count, IN_FLIGHT, request);
  const perSecond = (1000 * count) / (performance.now() - startMs);
  return { cpuUs: (1000 * (cpuMs() - before)) / count, perSecond };
}

async function measure(node: Machine, { containers, sizes }: Shape) {
  await using store = await node.connect();
  const anyName = () => nameOf(randomInt(containers), randomInt(sizes.length));
  // Half overwrite a key, and half add one.
  const write = (count: number) =>
    run(node, count, (n) => store.put(BUCKET, anyName() + '.new'.repeat(n % 2), BODY));
  const figures = { createMs: [] as number[], without: [] as Writes[], under: [] as Writes[] };
  // The first writes warm up the compiler.
  await write(2 * WRITES);
  for (let round = 1; round <= ROUNDS; round++) {
    console.error(`round ${round} of ${ROUNDS}`);
    figures.without.push(await write(WRITES));
    for (let n = 0; n < SNAPSHOTS; n++) {
      const startMs = performance.now();
      await store.snapshots.create(BUCKET, { name: `snap-${n}` });
      figures.createMs.push(performance.now() - startMs);
      await write(WRITES_BETWEEN);
    }
    figures.under.push(await write(WRITES));
    for (let n = 0; n < SNAPSHOTS; n++) await store.snapshots.delete(BUCKET, `snap-${n}`);
    // Otherwise the next round would pay for freeing their rows.
    while ((await store.admin.status()).om?.pendingDeletions !== 0) await sleep(200);
  }
  return figures;
}

const { values } = parseArgs({ options: { keys: { type: 'string', default: '1000000' } } });
const keys = Number(values.keys);
if (!Number.isInteger(keys) || keys < 1000 || keys > 1e9) {
  console.error('snapshots: --keys must be a whole number from 1000 to 1000000000');
  process.exit(2);
}

const folder = mkdtempSync(`${tmpdir()}/kontiki-snapshots-`);
process.once('exit', () => rmSync(folder, { recursive: true, maxRetries: 10 }));
// A snapshot concerns only the OM, so the keys need no blocks.
const shape = { containers: Math.round(keys / 1000), sizes: range(1000).fill(0) };
await generateStore([folder], shape);
await using node = await Machine.on([folder]);
// A backup reads all rows, and would fall into some rounds and not into others.
await node.start(settingFlags('om.backupIntervalMs=0', 'om.deletionGraceMs=1000'));
const { createMs, without, under } = await measure(node, shape);

const medianOf = (rounds: readonly Writes[], name: keyof Writes): number =>
  median(rounds.map((round) => round[name]));
const ratioOf = (name: keyof Writes): number => medianOf(under, name) / medianOf(without, name);
const rows: [what: string, value: number, limit?: number][] = [
  ['create the first snapshot, ms', createMs[0]!, MAX_CREATE_MS],
  ['create, median, ms', median(createMs), MAX_CREATE_MS],
  ['create, slowest, ms', Math.max(...createMs)],
  ['puts a second without a snapshot', medianOf(without, 'perSecond')],
  [`puts a second under ${SNAPSHOTS}`, medianOf(under, 'perSecond')],
  ['fewer puts, %', 100 * (1 - ratioOf('perSecond')), MAX_SLOWDOWN_PERCENT],
  ["the node's CPU µs a put without a snapshot", medianOf(without, 'cpuUs')],
  [`the node's CPU µs a put under ${SNAPSHOTS}`, medianOf(under, 'cpuUs')],
  ['more CPU time, %', 100 * (ratioOf('cpuUs') - 1), MAX_SLOWDOWN_PERCENT],
];
console.log(`one node, ${objectsIn(shape)} keys, puts of 4 KiB, medians of ${ROUNDS} rounds`);
for (const [what, value, limit] of rows) {
  const isOver = value > (limit ?? value);
  if (isOver) process.exitCode = 1;
  const verdict = limit === undefined ? '' : `${isOver ? 'over' : 'within'} ${limit}`;
  console.log(`${what.padEnd(44)}${value.toFixed(1).padStart(10)}  ${verdict}`);
}
