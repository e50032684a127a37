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

function whole(name: 'nodes' | 'replicas', min: number, max: number): number {
  const value = Number(values[name]);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  console.error(`scale: --${name} must be a whole number from ${min} to ${max}`);
  process.exit(2);
}

const cell = (value: number): string => value.toFixed(value < 10 ? 3 : 0).padStart(10);

function runScm(nodes: number, replicas: number): void {
  const result = measureScale(nodes, replicas, 15_000, (name, phase) => {
    const figures = Object.entries(phase).map(([what, value]) => `${what} ${Math.round(value)}`);
    console.error(`${name}: ${figures.join(', ')}`);
  });
  const { containers, newLeader, idle, queries, deadNode, newNode, peakMemoryBytes } = result;
  const idleShare = idle.cpuMs / idle.elapsedMs;
  const deadMs = Math.max(0, deadNode.cpuMs - idleShare * deadNode.elapsedMs);
  const steps = [newLeader, idle, queries, deadNode, newNode].map((one) => one.longestStepMs);
  const rows: [what: string, value: number, limit?: number][] = [
    ['CPU seconds until a new leader is ready', newLeader.cpuMs / 1000, 60],
    ['share of a core for idle heartbeats', idleShare, 0.2],
    ['CPU seconds for one dead node, beyond idle', deadMs / 1000],
    ['reviews for each replica of the dead node', deadNode.reviews / replicas, 20],
    ['share of a core while a new node is filled', newNode.cpuMs / newNode.elapsedMs],
    ['longest step in ms', Math.max(...steps), 100],
    ['peak memory in MB', peakMemoryBytes / 1e6, 2000],
  ];
  const isOver = ([, value, limit]: (typeof rows)[number]): boolean => value > (limit ?? value);
  if (rows.some(isOver)) process.exitCode = 1;
  if (values.json) {
    console.log(JSON.stringify(result));
    return;
  }
  console.log(`${nodes} nodes with ${replicas} replicas each, ${containers} containers`);
  for (const row of rows) {
    const [what, value, limit] = row;
    const verdict = limit === undefined ? '' : `${isOver(row) ? 'over' : 'within'} ${limit}`;
    console.log(`${what.padEnd(44)}${cell(value)}  ${verdict}`);
  }
}

runScm(whole('nodes', 4, 100_000), whole('replicas', 3, 1e6));
