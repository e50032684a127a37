/** `npm run bench -- scale`. It exits with 1 if a limit is exceeded. */
import { parseArgs } from 'node:util';
import { measureScale } from './measure.js';

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '1000' },
    replicas: { type: 'string', default: '10000' },
    json: { type: 'boolean', default: false },
  },
});
const [nodes, replicas] = [Number(values.nodes), Number(values.replicas)];
if (![nodes, replicas].every(Number.isInteger) || nodes < 4 || replicas < 3) {
  console.error('scale: --nodes must be a whole number from 4, and --replicas one from 3');
  process.exit(2);
}

const result = measureScale(nodes, replicas, 30_000);
const { containers, newLeader, idle, queries, deadNode, peakMemoryBytes } = result;
const idleShare = idle.cpuMs / idle.elapsedMs;
const deadMs = Math.max(0, deadNode.cpuMs - idleShare * deadNode.elapsedMs);
const steps = [newLeader, idle, queries, deadNode].map(({ longestStepMs }) => longestStepMs);
const rows: [what: string, value: number, limit?: number][] = [
  ['CPU seconds until a new leader is ready', newLeader.cpuMs / 1000, 60],
  ['share of a core for idle heartbeats', idleShare, 0.2],
  ['CPU seconds for one dead node, beyond idle', deadMs / 1000],
  ['reviews for each replica of the dead node', deadNode.reviews / replicas, 20],
  ['longest step in ms', Math.max(...steps), 100],
  ['peak memory in MB', peakMemoryBytes / 1e6, 2000],
];
const isOver = ([, value, limit]: (typeof rows)[number]): boolean => value > (limit ?? value);
if (values.json) {
  console.log(JSON.stringify(result));
} else {
  console.log(`${nodes} nodes with ${replicas} replicas each, ${containers} containers`);
  for (const row of rows) {
    const [what, value, limit] = row;
    const verdict = limit === undefined ? '' : `${isOver(row) ? 'over' : 'within'} ${limit}`;
    console.log(`${what.padEnd(44)}${value.toFixed(value < 10 ? 3 : 0).padStart(8)}  ${verdict}`);
  }
}
if (rows.some(isOver)) process.exitCode = 1;
