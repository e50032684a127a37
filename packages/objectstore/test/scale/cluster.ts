/**
 * The real SCM with simulated datanodes, on a virtual clock that the SCM's own CPU time advances.
 * Every row and every message passes through JSON, and every heartbeat through its parser. The
 * network, the Raft log and the database's files are left out.
 */
import { NULL_LOGGER } from 'kontiki';
import { SeededRandom } from 'kontiki/testing';
import { PARSERS } from '#src/scm/arguments.js';
import { Manager } from '#src/scm/manager.js';
import { resolveSettings } from '#src/scm/settings.js';
import type { PipelineRow } from '#src/scm/state/rows.js';
import { CONTAINER_BYTES, SimulatedDatanode, uuidOf, type World } from './datanode.js';

/** Beyond 32 bits, as in a cluster that has had many leaders. */
const FIRST_ID = 2 ** 33;
const CONTAINERS_PER_ORIGIN = 500;
const LOAD_PAGE_ROWS = 2048;
/** Shorter than the default, since nothing but idle heartbeats happens meanwhile. */
export const DEAD_AFTER_MS = 40_000;

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** The positions of the three nodes of a container. Each node shares containers with all others. */
function holdersOf(offset: number, nodeCount: number): number[] {
  const step = 1 + (Math.floor(offset / nodeCount) % Math.floor((nodeCount - 1) / 2));
  return [offset % nodeCount, (offset + step) % nodeCount, (offset + 2 * step) % nodeCount];
}

export class ScaleCluster implements World {
  readonly firstId = FIRST_ID;
  readonly count: number;
  readonly nodes: SimulatedDatanode[];
  readonly scm: Manager;
  readonly events = new Map<string, number>();
  nowMs = 0;
  /** Of the SCM, with the garbage collector's threads. */
  cpuMs = 0;
  longestStepMs = 0;
  readonly #origins: string[];
  readonly #pipelines: PipelineRow[] = [];
  /** What is due at each millisecond: a node's heartbeat, or the SCM's tick. */
  readonly #due = new Map<number, (SimulatedDatanode | 'tick')[]>();
  #doneUntilMs = 0;

  constructor(nodeCount: number, replicasPerNode: number) {
    this.count = Math.floor((nodeCount * replicasPerNode) / 3);
    const length = Math.ceil(this.count / CONTAINERS_PER_ORIGIN);
    this.#origins = Array.from({ length }, (_, n) => uuidOf(n, 1));
    const lists = Array.from({ length: nodeCount }, () => new Uint32Array(replicasPerNode + 4));
    const sizes = new Uint32Array(nodeCount);
    for (let offset = 0; offset < this.count; offset++) {
      for (const n of holdersOf(offset, nodeCount)) lists[n]![sizes[n]!++] = offset;
    }
    const capacityBytes = 2 * replicasPerNode * CONTAINER_BYTES;
    this.nodes = lists.map(
      (ids, n) => new SimulatedDatanode(n, this, ids.subarray(0, sizes[n]), capacityBytes),
    );
    for (let n = 0; n < Math.ceil((2 * nodeCount) / 3); n++) {
      const members = [0, 1, 2].map((k) => this.nodes[(3 * n + k) % nodeCount]!);
      const id = uuidOf(n, 2);
      for (const node of members) node.pipelines.set(id, node === members[0]);
      this.#pipelines.push({ id, members: members.map(({ ref }) => ref), state: 'open' });
    }
    this.scm = this.step(() => this.#createManager());
  }

  originOf(containerId: number): string {
    const offset = containerId - FIRST_ID;
    if (offset < this.count) return this.#origins[Math.floor(offset / CONTAINERS_PER_ORIGIN)]!;
    const { containers, tombstones } = this.scm.cluster;
    return containers.get(containerId)?.row.pipelineId ?? tombstones.get(containerId)!.origin!;
  }

  membersOf(pipelineId: string): SimulatedDatanode[] {
    return this.nodes.filter(({ pipelines }) => pipelines.has(pipelineId));
  }

  /** Gives the SCM its stored containers, and starts the heartbeats. */
  load(): void {
    for (let from = 0; from < this.count; from += LOAD_PAGE_ROWS) {
      const length = Math.min(LOAD_PAGE_ROWS, this.count - from);
      const texts = this.#watch(() =>
        Array.from({ length }, (_, n) => this.#rowText(FIRST_ID + from + n)),
      );
      this.step(() => {
        this.scm.load({ containers: texts.map((text) => JSON.parse(text)), tombstones: [] });
      });
    }
    this.#doneUntilMs = Math.floor(this.nowMs);
    this.#schedule('tick', 0);
    for (const [n, node] of this.nodes.entries())
      this.#schedule(node, (1000 * n) / this.nodes.length);
  }

  addNode(): void {
    const { capacityBytes } = this.nodes[0]!;
    const node = new SimulatedDatanode(this.nodes.length, this, new Uint32Array(), capacityBytes);
    this.nodes.push(node);
    this.#schedule(node, 0);
  }

  /** Runs until the condition holds, and fails if that takes longer than `limitMs`. */
  runUntil(isDone: () => boolean, limitMs: number): void {
    for (const endMs = this.nowMs + limitMs; !isDone(); ) {
      if (this.nowMs > endMs) throw new Error(`the SCM was not done after ${limitMs} ms`);
      const atMs = ++this.#doneUntilMs;
      this.nowMs = Math.max(this.nowMs, atMs);
      for (const one of this.#due.get(atMs) ?? []) {
        if (one === 'tick')
          this.#schedule(
            one,
            this.step(() => this.scm.tick()),
          );
        else if (one.isUp) this.#beat(one);
      }
      this.#due.delete(atMs);
    }
  }

  /** One uninterrupted piece of the SCM's work, with the encoding of what it logs. */
  step<Result>(work: () => Result): Result {
    const [startMs, beforeMs] = [performance.now(), cpuMs()];
    const result = work();
    JSON.stringify(this.scm?.cluster.takeChanges());
    const spentMs = cpuMs() - beforeMs;
    const stepMs = Math.min(spentMs, performance.now() - startMs);
    this.longestStepMs = Math.max(this.longestStepMs, stepMs);
    this.cpuMs += spentMs;
    this.nowMs += spentMs;
    return result;
  }

  /**
   * The datanodes' work is watched too, since the SCM's garbage may be collected during it. Other
   * processes lengthen the elapsed time, and other threads the CPU time, so the smaller one counts.
   */
  #watch<Result>(work: () => Result): Result {
    const [startMs, beforeMs] = [performance.now(), cpuMs()];
    const result = work();
    const elapsedMs = performance.now() - startMs;
    if (elapsedMs > this.longestStepMs) {
      this.longestStepMs = Math.max(this.longestStepMs, Math.min(elapsedMs, cpuMs() - beforeMs));
    }
    return result;
  }

  #beat(node: SimulatedDatanode): void {
    const [heartbeat, request] = this.#watch(() => {
      const next = node.heartbeat();
      return [next, JSON.stringify(next)] as const;
    });
    const reply = this.step(() =>
      JSON.stringify(this.scm.heartbeat(PARSERS.heartbeat(JSON.parse(request)))),
    );
    this.#schedule(node, node.answered(heartbeat, JSON.parse(reply)));
  }

  #schedule(one: SimulatedDatanode | 'tick', delayMs: number): void {
    const atMs = Math.floor(this.nowMs + delayMs) + 1;
    this.#due.set(atMs, [...(this.#due.get(atMs) ?? []), one]);
  }

  /** A `ContainerRow`, as the database stores it. */
  #rowText(id: number): string {
    const rest = '"memberCount":3,"droppedDeletion":0,"lastDeletion":0,"pendingBlocks":0';
    return [
      '{"id":',
      id,
      ',"state":"closed","pipelineId":"',
      this.originOf(id),
      '",',
      rest,
      '}',
    ].join('');
  }

  #createManager(): Manager {
    const rows = {
      cluster: { replicas: 3, nextContainerId: FIRST_ID + this.count, nextLocalId: 1 },
      nodes: this.nodes.map(
        ({ ref }) => ({ ...ref, service: 'inService', isDead: false, startId: ref.id }) as const,
      ),
      ...{ removed: [], pipelines: this.#pipelines, containers: [], tombstones: [] },
    };
    return new Manager(rows, {
      term: 1,
      settings: resolveSettings({ deadAfterMs: DEAD_AFTER_MS }),
      random: new SeededRandom(1),
      logger: NULL_LOGGER,
      nowMs: () => this.nowMs,
      wallTimeMs: () => this.nowMs,
      readDeletion: () => undefined,
      count: (event, amount) => this.events.set(event, (this.events.get(event) ?? 0) + amount),
    });
  }
}
