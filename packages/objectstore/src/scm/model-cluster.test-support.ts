/** The SCM's manager with model datanodes, on a virtual clock. */

import assert from 'node:assert/strict';
import { NULL_LOGGER } from 'kontiki';
import { SeededRandom } from 'kontiki/testing';
import type { Table } from '../db/types.js';
import type { BlockId } from '../model/blocks.js';
import { isStoreError } from '../model/errors.js';
import type { DatanodeCommand } from '../rpc/api/heartbeat-api.js';
import { Manager } from './manager.js';
import { BLOCK_BYTES, type Member, ModelDatanode } from './model-datanode.test-support.js';
import { planCopies } from './review/copy-plan.js';
import { deletionBacklog, obstacleToDeletion } from './review/deletions.js';
import { conditionOf } from './review/health.js';
import { holdersAtRest, holdersOf } from './review/holders.js';
import { resolveSettings, type ScmSettings } from './settings.js';
import { committedRows } from './state/committed-rows.test-support.js';
import * as rows from './state/rows.js';

const STEP_MS = 500;

export class ModelCluster {
  readonly random: SeededRandom;
  readonly settings: ScmSettings;
  readonly nodes: ModelDatanode[] = [];
  /** The container of each acknowledged block that has not been deleted. */
  readonly blocks = new Map<number, number>();
  /** How often each command was executed. */
  readonly executed = new Map<DatanodeCommand['kind'], number>();
  /** The chance in percent that a message is lost. */
  loss = 0;
  wallShiftMs = 0;
  scm: Manager;
  readonly #stored = new Map<string, unknown>();
  #nowMs = 0;
  #term = 0;
  #raftTerm = 0;
  #ports = 0;

  constructor(seed: number, nodes: number, replicas: number, settings: Partial<ScmSettings> = {}) {
    this.random = new SeededRandom(seed);
    this.settings = resolveSettings({
      ...{ containerBytes: 6 * BLOCK_BYTES, minFreeBytes: BLOCK_BYTES, containersPerPipeline: 1 },
      ...{ staleAfterMs: 10_000, deadAfterMs: 25_000, closeTimeoutMs: 5000, trimDelayMs: 3000 },
      ...settings,
    });
    this.scm = this.changeLeader();
    this.call((scm) => scm.setReplicas({ replicas, ifLower: true }));
    while (this.nodes.length < nodes) this.addNode();
  }

  addNode(address = `localhost:${10_000 + 10 * this.#ports++}`): ModelDatanode {
    const id = `${Buffer.from(this.random.bytes(4)).toString('hex')}-node`;
    const node = new ModelDatanode({ id, address });
    this.nodes.push(node);
    return node;
  }

  wipe(node: ModelDatanode): ModelDatanode {
    this.nodes.splice(this.nodes.indexOf(node), 1);
    return this.addNode(node.ref.address);
  }

  /** Changes that were not committed are lost. */
  changeLeader(): Manager {
    const all = <Row>({ prefix }: Table<Row>): Row[] =>
      [...this.#stored.keys()]
        .filter((key) => key.startsWith(prefix))
        .sort()
        .map((key) => this.#stored.get(key) as Row);
    const stored = {
      cluster: all(rows.CLUSTER)[0],
      nodes: all(rows.NODES),
      removed: all(rows.REMOVED),
      pipelines: all(rows.PIPELINES),
      containers: all(rows.CONTAINERS),
      tombstones: all(rows.DELETED),
    };
    this.scm = new Manager(stored, {
      term: ++this.#term,
      settings: this.settings,
      random: this.random,
      logger: NULL_LOGGER,
      nowMs: () => this.#nowMs,
      wallTimeMs: () => this.#nowMs + this.wallShiftMs,
      database: committedRows((key) => this.#stored.get(key)),
      count: () => undefined,
    });
    return this.scm;
  }

  get loggedDeletions(): number {
    return [...this.#stored.keys()].filter((key) => key.startsWith(rows.DELETIONS.prefix)).length;
  }

  call<Result>(body: (scm: Manager) => Result): Result {
    try {
      return body(this.scm);
    } finally {
      for (const [prefix, key, row] of this.scm.cluster.takeChanges()) {
        if (row === null) this.#stored.delete(prefix + key);
        else this.#stored.set(prefix + key, row);
      }
    }
  }

  status() {
    return this.call((scm) => scm.getStatus());
  }

  /** Lets time pass with nothing running. */
  suspend(durationMs: number): void {
    this.#nowMs += durationMs;
  }

  run(durationMs: number, eachStep?: () => void): void {
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += STEP_MS) {
      this.#nowMs += STEP_MS;
      this.call((scm) => scm.tick());
      for (const audit of this.call((scm) => scm.takeAudits()).audits) this.#audit(audit);
      for (const node of this.random.shuffle(this.nodes)) if (node.isUp) this.#stepNode(node);
      const pipelineIds = new Set(this.nodes.flatMap(({ groups }) => [...groups.keys()]));
      for (const id of pipelineIds) this.#replicate(id);
      this.assertReviewed();
      eachStep?.();
    }
  }

  /** Writes a block as a client does, and has it deleted if that fails. */
  write(): boolean {
    let offered: ReturnType<Manager['writableContainers']>;
    try {
      offered = this.call((scm) => scm.writableContainers({}));
    } catch (error) {
      if (isStoreError(error, 'Unavailable')) return false;
      throw error;
    }
    const { containerId, pipeline } = this.random.pick(offered.containers)!;
    const localId = this.call((scm) => scm.reserveBlockIds({ count: 1 })).firstLocalId;
    const leader = this.nodes.find((node) => node.isUp && node.groups.get(pipeline.id)?.isLeader);
    const log = leader?.groups.get(pipeline.id)?.log;
    log?.push({ term: log.at(-1)!.term, containerId, localId });
    this.#replicate(pipeline.id);
    const isStored = leader?.replicas.get(containerId)?.blocks.has(localId) === true;
    if (isStored) this.blocks.set(localId, containerId);
    else this.delete([{ containerId, localId }]);
    return isStored;
  }

  delete(blocks: readonly BlockId[]): void {
    for (const { localId } of blocks) this.blocks.delete(localId);
    this.call((scm) => scm.deleteBlocks({ blocks }));
  }

  /** An acknowledged block of which none of these nodes has an intact copy, be it in a log. */
  lostBlock(nodes: readonly ModelDatanode[] = this.nodes): number | undefined {
    const isLogged = ({ log, applied }: Member, localId: number): boolean =>
      log.slice(applied).some((entry) => entry.localId === localId);
    return [...this.blocks].find(
      ([localId, containerId]) =>
        !nodes.some(({ replicas }) => replicas.get(containerId)?.blocks.get(localId) === true) &&
        !nodes.some(({ groups }) => [...groups.values()].some((one) => isLogged(one, localId))),
    )?.[0];
  }

  /** Every block has the wanted number of intact copies, and nothing else is stored. */
  assertSettled(): void {
    const { replicas, containers, pendingDeletions, repairs } = this.status();
    const copies = new Map<number, number>();
    for (const node of this.nodes.filter(({ isUp }) => isUp)) {
      for (const [containerId, { blocks, state }] of node.replicas) {
        const where = `container ${containerId} on ${node.ref.id}`;
        assert.ok(this.scm.cluster.containers.has(containerId), `${where} was leaked`);
        assert.notEqual(state, 'sealed', where);
        for (const [localId, isIntact] of blocks) {
          assert.ok(isIntact && this.blocks.has(localId), `block ${localId} of ${where}`);
          copies.set(localId, (copies.get(localId) ?? 0) + 1);
        }
      }
    }
    for (const [localId, containerId] of this.blocks) {
      assert.equal(copies.get(localId), replicas, `copies of ${containerId}/${localId}`);
    }
    const { underReplicated, overReplicated, missing } = containers;
    assert.deepEqual([underReplicated, overReplicated, repairs], [0, 0, []]);
    // A container whose every replica was wiped stays missing, with its deletions.
    if (missing === 0) assert.equal(pendingDeletions, 0);
    const kept = [...this.scm.cluster.containers.values()].map(
      // 64 settled deletions share a row.
      ({ row }) => row.lastDeletion - rows.keptAfterOf(row) - 63 * (row.droppedDeletion >> 6),
    );
    assert.equal(
      this.loggedDeletions,
      kept.reduce((sum, count) => sum + count, 0),
      'only existing containers have deletions',
    );
  }

  /** No container has escaped a review that it needed, and none at rest has any work. */
  assertReviewed(): void {
    const { cluster } = this.scm;
    if (!cluster.reviews.isCurrent) return;
    for (const container of cluster.containers.values()) {
      const { id } = container.row;
      if (cluster.reviews.unsettled.has(id) || cluster.reviews.changed.has(id)) continue;
      const holders = holdersOf(cluster, container);
      assert.ok(holdersAtRest(cluster, container), `container ${id} is no longer at rest`);
      assert.deepEqual([container.health, conditionOf(holders).health], ['healthy', 'healthy']);
      assert.deepEqual([planCopies(holders, false), deletionBacklog(holders)], [[], []]);
      assert.equal(obstacleToDeletion(holders), 'has-blocks');
      assert.equal(holders.intact.length, holders.all.length);
    }
  }

  #audit({ containerId, auditId }: { containerId: number; auditId: number }): void {
    const isHeld = (localId: number): boolean =>
      this.nodes.some((node) => node.isUp && node.replicas.get(containerId)?.blocks.has(localId));
    const lost = [...this.blocks].filter(([localId, id]) => id === containerId && !isHeld(localId));
    this.call((scm) => scm.finishAudit({ containerId, auditId, lostBlocks: lost.length }));
  }

  #stepNode(node: ModelDatanode): void {
    for (const containerId of [...node.syncs.keys()]) {
      if (this.random.chance(this.loss * 3)) continue;
      node.advanceSync(containerId, (id) => this.nodes.find(({ ref }) => ref.id === id));
      assert.equal(this.lostBlock(), undefined, `a repair of ${containerId} lost a block`);
    }
    if (this.#nowMs < node.nextHeartbeatMs || this.random.chance(this.loss)) return;
    const reply = this.call((scm) => scm.heartbeat(node.heartbeat()));
    if (this.random.chance(this.loss)) return;
    node.answered(reply);
    node.nextHeartbeatMs = this.#nowMs + (reply.commands.length > 0 ? 0 : reply.intervalMs);
    for (const command of reply.commands) {
      node.execute(command);
      this.executed.set(command.kind, (this.executed.get(command.kind) ?? 0) + 1);
    }
    assert.ok(node.syncs.size <= this.settings.syncsPerNode);
    if (reply.commands.length > 0 && this.lostBlock() !== undefined) {
      assert.fail(`block ${this.lostBlock()} was lost by ${JSON.stringify(reply.commands)}`);
    }
  }

  /** One round of Raft: an election if needed, then appends that some followers miss. */
  #replicate(pipelineId: string): void {
    const memberOf = (node: ModelDatanode): Member => node.groups.get(pipelineId)!;
    const members = this.nodes.filter(({ groups }) => groups.has(pipelineId));
    const running = members.filter(({ isUp }) => isUp);
    const hasQuorum = running[0] !== undefined && 2 * running.length > memberOf(running[0]).size;
    for (const node of members) memberOf(node).isLeader &&= hasQuorum && node.isUp;
    if (!hasQuorum) return;
    let leader = running.find((node) => memberOf(node).isLeader);
    if (leader === undefined) {
      const recency = (node: ModelDatanode): number =>
        (memberOf(node).log.at(-1)?.term ?? 0) * 1e6 + memberOf(node).log.length;
      leader = running.toSorted((a, b) => recency(b) - recency(a))[0]!;
      memberOf(leader).isLeader = true;
      memberOf(leader).log.push({ term: ++this.#raftTerm });
    }
    const { log, size } = memberOf(leader);
    const reached = running.filter((node) => node === leader || !this.random.chance(this.loss * 2));
    for (const node of reached) if (node !== leader) memberOf(node).log = [...log];
    if (2 * reached.length <= size) return;
    for (const node of reached) {
      if (node === leader || !this.random.chance(this.loss)) node.apply(pipelineId, log.length);
    }
  }
}
