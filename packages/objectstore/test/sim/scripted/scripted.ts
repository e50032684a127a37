/** Tests that follow a script in the simulator's world, while its invariants watch. */
// The faults and this module import each other, and load only if it is the first.
import '../scenario.js';
import { test } from 'node:test';
import type { NodeOptions } from '#src/index.js';
import type { INVARIANTS } from '../invariants/index.js';
import type { Run } from '../run.js';
import type { Scenario } from '../scenario.js';
import { simulate, tick } from '../simulate.js';
import { ScriptedCluster } from './cluster.js';
import type { ScriptedNode } from './node.js';

export interface Setup extends Partial<Pick<Scenario, 'disks' | 'hasOnlyDisks' | 'redundancy'>> {
  /** How many machines the script gets. None of them runs yet. */
  readonly nodes: number;
  /** The options of every start. Their settings are added to those of `settings.ts`. */
  readonly options?: Partial<NodeOptions>;
  /** The invariants that the script itself violates. Give the reason beside each. */
  readonly without?: typeof INVARIANTS;
}

type Script = (cluster: ScriptedCluster, ...nodes: ScriptedNode[]) => Promise<void>;

const SEEDS = (process.env['KONTIKI_TEST_SEEDS'] ?? '1').split(',').map(Number);
const ENDS_WITHIN_MS = 600_000;
const TIMELINE_LINES = process.env['KONTIKI_TEST_LOG'] ? Infinity : 20;

const CALM: Omit<Scenario, 'seed' | 'founders'> = {
  joiners: 0,
  disks: 1,
  syncWrites: true,
  containerBlocks: 100,
  pipelinesPerNode: 1,
  scrubIntervalMs: 86_400_000,
  digestIntervalMs: 86_400_000,
  writesThrough: true,
  largePercent: 0,
  syncUs: 5000,
  isCareless: false,
  gatewayThreads: 2,
  hasHosts: true,
  clients: 0,
  operations: [],
  durationMs: 0,
  startFaults: [],
  faults: [],
};

async function play(seed: number, setup: Setup, script: Script): Promise<void> {
  const { nodes, options = {}, without, ...shape } = setup;
  const follow = async (run: Run): Promise<void> => {
    const cluster = new ScriptedCluster(run, options);
    run.spawn(tick(run));
    run.spawn(run.sleep(ENDS_WITHIN_MS).then(() => run.fail('script', 'it has not ended')));
    await script(cluster, ...Array.from({ length: nodes }, () => cluster.addNode())).catch(
      (error) => run.fail('script', error.stack),
    );
  };
  const { violation, timeline } = await simulate(
    { ...CALM, ...shape, seed, founders: nodes },
    follow,
    without,
  );
  if (violation === undefined) return;
  const { atMs, invariant, message } = violation;
  const lines = timeline.slice(-TIMELINE_LINES).map((one) => `${one.atMs.toFixed()} ${one.text}`);
  const head = `seed ${seed}, at ${atMs.toFixed()} ms: ${invariant}: ${message}`;
  throw new Error([head, ...lines].join('\n'));
}

/** Declares a test, which fails if the script throws or an invariant is violated. */
export function scripted(title: string, setup: Setup, script: Script): void {
  test(title, async () => {
    for (const seed of SEEDS) await play(seed, setup, script);
  });
}
