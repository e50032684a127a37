/** A large store on three nodes with three replicas, each node in one plain folder. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ObjectStore } from '#src/client/object-store.js';
import { BUCKET, settingFlags } from '../drives/machine.js';
import { AgedNode, NO_TIMED_BACKUP, until } from './aged-node.js';
import { generateOn } from './generate.js';
import { inParallel, nameOf, range, type Shape } from './shape.js';
import type { Figures } from './table.js';

/** With these, a short absence ends as a week does: the node is dead, and the log has gone on. */
const SHORT_WEEK = ['scm.staleAfterMs=10000', 'scm.deadAfterMs=20000', 'om.deletionGraceMs=5000'];
const WRITES_PER_SECOND_WATCHED = 1000;

class AgedCluster {
  readonly figures: Figures = {};
  readonly nodes: readonly AgedNode[];

  constructor(nodes: readonly AgedNode[]) {
    this.nodes = nodes;
  }

  get peers(): string[] {
    return ['--peers', this.nodes.map(({ machine }) => machine.address).join()];
  }

  async start(nodes: readonly AgedNode[], ...settings: string[]): Promise<void> {
    const flags = [...this.peers, ...settingFlags(NO_TIMED_BACKUP, ...SHORT_WEEK, ...settings)];
    await Promise.all(nodes.map(({ machine }) => machine.start(flags)));
  }

  /** Notes the time of a step, and the costs of the node that has had the highest. */
  async measure(what: string, nodes: readonly AgedNode[], step: () => Promise<unknown>) {
    console.error(`${Math.round(process.uptime())} s: ${what}`);
    await Promise.all(nodes.map((node) => node.ask('begin-pauses')));
    const [before, startMs] = [nodes.map(({ usage }) => usage.cpuMs), performance.now()];
    await step();
    this.figures[`${what}, s`] = (performance.now() - startMs) / 1000;
    if (nodes.length === 0) return;
    const used = nodes.map(({ usage }, n) => usage.cpuMs - before[n]!);
    const pauses = await Promise.all(nodes.map((node) => node.ask('longest-pause')));
    this.figures[`${what}: CPU, s`] = Math.max(...used) / 1000;
    this.figures[`${what}: the longest pause, ms`] = Math.max(...pauses);
  }
}

async function idle({ nodes, figures }: AgedCluster, seconds: number): Promise<void> {
  const before = nodes.map(({ usage }) => usage.cpuMs);
  await sleep(1000 * seconds);
  const used = nodes.map(({ usage }, n) => usage.cpuMs - before[n]!);
  figures['idle: CPU, % of a core'] = Math.max(...used) / seconds / 10;
  figures['idle: memory, MB'] = Math.max(...nodes.map(({ usage }) => usage.memoryBytes)) / 1e6;
}

/** Each write replaces an old object, in another container than the one before. */
function writerOf(store: ObjectStore, { containers, sizes }: Shape): () => Promise<unknown> {
  const body = randomBytes(8000);
  let count = 0;
  return () => {
    const n = count++;
    return store.put(
      BUCKET,
      nameOf(n % containers, Math.floor(n / containers) % sizes.length),
      body,
    );
  };
}

async function absence(cluster: AgedCluster, shape: Shape, seconds: number): Promise<void> {
  await using store = await cluster.nodes[0]!.machine.connect();
  const write = writerOf(store, shape);
  const { scm } = await store.admin.status();
  const { address } = scm!.members.find(({ id }) => id === scm!.leaderId)!;
  const absent = cluster.nodes.find(({ machine }) => machine.address === address)!;
  const others = cluster.nodes.filter((node) => node !== absent);
  await absent.end('kill');
  await cluster.measure("from the kill of the SCM's leader to the next PUT", others, write);
  const writes = WRITES_PER_SECOND_WATCHED * seconds;
  await cluster.measure(`${writes} PUTs without that node`, others, () =>
    Promise.all([inParallel(writes, 32, write), sleep(3000 * seconds)]),
  );
  let [isBack, slowestMs] = [false, 0];
  const load = async (): Promise<void> => {
    for (; !isBack; await sleep(50)) {
      const startMs = performance.now();
      await write();
      slowestMs = Math.max(slowestMs, performance.now() - startMs);
    }
  };
  const comeBack = async (): Promise<void> => {
    await cluster.measure('its start under load', others, () => cluster.start([absent]));
    await cluster.measure('from then until `status` is clean', cluster.nodes, () =>
      absent.untilClean(),
    );
  };
  const end = (): void => {
    isBack = true;
  };
  await Promise.all([load(), comeBack().finally(end)]);
  cluster.figures['the slowest PUT meanwhile, s'] = slowestMs / 1000;
}

async function digests(cluster: AgedCluster): Promise<void> {
  const { nodes } = cluster;
  await Promise.all(nodes.map((node) => node.end('stop')));
  await cluster.start(nodes, 'om.digestIntervalMs=5000');
  await using store = await nodes[0]!.machine.connect();
  const areTaken = async (): Promise<boolean> => {
    const tasks = (await store.admin.status()).nodes!.flatMap((node) => node.tasks ?? []);
    return tasks.filter((one) => one.name === 'digest' && one.completedMs).length === nodes.length;
  };
  await cluster.measure('a digest just after a start', nodes, () => until('digests', areTaken));
  await nodes[0]!.untilClean();
}

export async function measureCluster(parent: string, shape: Shape, seconds: number) {
  const folder = mkdtempSync(`${parent}/kontiki-aged-`);
  const nodes = await Promise.all(range(3).map((n) => AgedNode.on([], [`${folder}/${n}`])));
  const cluster = new AgedCluster(nodes);
  try {
    await generateOn(
      nodes.map(({ machine }) => machine),
      shape,
      cluster.peers,
    );
    await cluster.measure('a start of all', [], () => cluster.start(nodes));
    await Promise.all(nodes.map((node) => node.untilAtRest()));
    await idle(cluster, seconds);
    await absence(cluster, shape, seconds);
    await digests(cluster);
    return cluster.figures;
  } finally {
    for (const node of nodes) await node[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true });
  }
}
