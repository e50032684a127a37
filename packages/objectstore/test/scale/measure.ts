import { DEAD_AFTER_MS, ScaleCluster } from './cluster.js';

export interface Phase {
  readonly cpuMs: number;
  /** On the virtual clock. */
  readonly elapsedMs: number;
  readonly longestStepMs: number;
  readonly reviews: number;
  readonly copies: number;
}

export interface ScaleResult {
  readonly nodes: number;
  readonly containers: number;
  /** From the first stored row until every node has reported and every container is reviewed. */
  readonly newLeader: Phase;
  readonly idle: Phase;
  /** What an operator and the OM ask for. */
  readonly queries: Phase;
  /** From the last heartbeat of a node until all its replicas are copied. */
  readonly deadNode: Phase;
  /** An empty node joins, and the balancer begins to fill it. */
  readonly newNode: Phase;
  /** Of the whole process, with the simulated datanodes. */
  readonly peakMemoryBytes: number;
}

const HOUR_MS = 3_600_000;

export function measureScale(
  nodes: number,
  replicasPerNode: number,
  idleMs: number,
  onPhase: (name: string, phase: Phase) => void = () => undefined,
): ScaleResult {
  const world = new ScaleCluster(nodes, replicasPerNode);
  const { scm } = world;
  const { cluster } = scm;
  const phase = (name: string, work: () => void): Phase => {
    const { cpuMs, nowMs } = world;
    world.events.clear();
    world.longestStepMs = 0;
    work();
    const result = {
      cpuMs: world.cpuMs - cpuMs,
      elapsedMs: world.nowMs - nowMs,
      longestStepMs: world.longestStepMs,
      reviews: world.events.get('reviews') ?? 0,
      copies: world.events.get('syncsStarted') ?? 0,
    };
    onPhase(name, result);
    return result;
  };
  const runFor = (durationMs: number): void => {
    const endMs = world.nowMs + durationMs;
    world.runUntil(() => world.nowMs >= endMs, HOUR_MS);
  };
  const isHealthy = (): boolean =>
    cluster.reviews.isCurrent && cluster.sets.totals.healthy === cluster.containers.size;

  const newLeader = phase('new leader', () => {
    world.load();
    world.runUntil(() => isHealthy() && cluster.census.isEveryNodeLive, HOUR_MS);
  });
  runFor(2000);
  const idle = phase('idle', () => runFor(idleMs));
  const queries = phase('queries', () => {
    const { findings } = JSON.parse(world.step(() => JSON.stringify(scm.getStatus())));
    const { reasons } = world.step(() => scm.checkStop({}));
    if (findings.length + reasons.length > 0) throw new Error(JSON.stringify([findings, reasons]));
    const after = world.firstId + Math.floor(world.count / 2);
    world.step(() => JSON.stringify(scm.listContainers({ after, limit: 1000 })));
    world.step(() => JSON.stringify(scm.writableContainers({})));
  });
  const deadNode = phase('dead node', () => {
    world.nodes[0]!.isUp = false;
    runFor(DEAD_AFTER_MS);
    world.runUntil(isHealthy, HOUR_MS);
  });
  const newNode = phase('new node', () => {
    world.addNode();
    runFor(idleMs);
  });
  const peakMemoryBytes = process.resourceUsage().maxRSS * 1024;
  return {
    nodes,
    containers: world.count,
    newLeader,
    idle,
    queries,
    deadNode,
    newNode,
    peakMemoryBytes,
  };
}
