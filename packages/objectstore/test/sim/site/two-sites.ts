/** Two stores and one target in the simulator's world, with an operator who works on them. */
import assert from 'node:assert/strict';
import type { ObjectStore, SetSiteOptions } from '#src/index.js';
import { isStoreError } from '#src/model/errors.js';
import { INVARIANTS } from '../invariants/index.js';
import { referenceCounts } from '../invariants/reference-counts.js';
import type { Run } from '../run.js';
import type { ScriptedCluster } from '../scripted/cluster.js';
import { type ScriptedNode, TRANSFER } from '../scripted/node.js';
import { scripted } from '../scripted/scripted.js';
import { connect } from '../workload/client.js';
import { runtimeOf } from '../world/platform.js';
import { ACCESS, Judge } from './judge.js';
import { BUCKET, Model } from './model.js';
import { type SimTarget, targetOf } from './target.js';

export const KEEP_MS = 12_000;

export class Site {
  readonly nodes: readonly ScriptedNode[];
  store!: ObjectStore;
  readonly #run: Run;

  constructor(run: Run, nodes: readonly ScriptedNode[]) {
    this.#run = run;
    this.nodes = nodes;
  }

  get site() {
    return this.store.admin.site;
  }

  /** The operator of a script connects only to the cluster that the run knows. */
  async start(): Promise<this> {
    const run = this.#run;
    run.clusterId = undefined;
    const peers = this.nodes.length > 1 ? { peers: this.nodes.map(({ address }) => address) } : {};
    await Promise.all(this.nodes.map((node) => node.start(peers)));
    const through = this.nodes.map(({ machine }) => machine);
    this.store = (await connect(run, 'operator', undefined, {
      through,
      transfer: TRANSFER,
    }))!.store;
    return this;
  }

  async leader(): Promise<ScriptedNode> {
    const { leaderId } = await this.store.admin.cluster.om.call('getMembers', {});
    return this.nodes.find(({ machine }) => machine.node?.id === leaderId) ?? this.nodes[0]!;
  }

  async losePower(nodes: readonly ScriptedNode[], forMs: number): Promise<void> {
    this.#run.note('fault', `${nodes.map(({ machine }) => machine.host)} lose their power`);
    for (const { machine } of nodes) machine.losePower();
    await this.#run.sleep(forMs);
    for (const { machine } of nodes) machine.release();
    for (const { machine } of nodes) machine.hold();
    assert.ok(await this.#run.until(() => nodes.every(({ machine }) => machine.isReady), 60_000));
  }

  /** The leader still believes that it leads for a while, and still reaches the target. */
  async cutOffLeader(forMs: number): Promise<void> {
    const { host } = (await this.leader()).machine;
    const { network } = this.#run.world;
    const links = this.nodes
      .filter(({ machine }) => machine.host !== host)
      .flatMap(({ machine }) => [
        network.link(host, machine.host),
        network.link(machine.host, host),
      ]);
    this.#run.note('fault', `${host} is cut off`);
    for (const link of links) link.cut();
    await this.#run.sleep(forMs);
    for (const link of links) link.restore();
  }

  async sizes(): Promise<Map<string, number>> {
    const args = { volume: 's3v', bucket: BUCKET, limit: 1000 };
    const { items } = await this.store.admin.cluster.om.call('listKeys', args);
    return new Map(items.map(({ key, size }) => [key, size]));
  }
}

export class TwoSites {
  readonly run: Run;
  readonly cluster: ScriptedCluster;
  readonly target: SimTarget;
  readonly model: Model;
  readonly judge: Judge;
  readonly first: Site;
  readonly second: Site;

  constructor(cluster: ScriptedCluster, nodes: readonly ScriptedNode[], isLocked: boolean) {
    const { run } = cluster;
    const runtime = runtimeOf(run, run.world.startProcess('judge'));
    this.run = run;
    this.cluster = cluster;
    this.target = targetOf(run);
    this.model = new Model(run, runtime.clock);
    this.judge = new Judge(run, this.target, this.model, runtime, { keepMs: KEEP_MS, isLocked });
    this.first = new Site(run, nodes.slice(0, -1));
    this.second = new Site(run, nodes.slice(-1));
  }

  async set(more: Partial<SetSiteOptions> = {}): Promise<void> {
    await this.first.store.createBucket(BUCKET, { ifMissing: true });
    await this.first.site.set({ ...ACCESS, ...this.judge.settings, everyMs: 1000, ...more });
  }

  /** Repeats a step until the returned function is called, which waits for its end. */
  keepDoing(pauseMs: number, step: () => Promise<unknown>): () => Promise<void> {
    let isOver = false;
    const loop = async (): Promise<void> => {
      for (; !isOver; await this.run.sleep(pauseMs)) await step();
    };
    const ended = loop().catch((error) => this.run.fail('harmless', error.stack));
    return async () => {
      isOver = true;
      await ended;
    };
  }

  /** A round that began during a fault may fail. */
  async sync({ site }: Site): Promise<void> {
    const fails = (error: unknown) => (isStoreError(error) ? false : Promise.reject(error));
    await this.cluster.until('a round', () => site.sync().then(({ lacking }) => !lacking, fails));
  }

  async assertHolds({ store }: Site): Promise<void> {
    const keys: string[] = [];
    for await (const { key } of store.list(BUCKET)) keys.push(key);
    assert.deepEqual(keys, [...this.model.objects.keys()].sort());
    for (const [key, bytes] of this.model.objects) {
      assert.ok(bytes.equals(await store.getBytes(BUCKET, key)), key);
    }
  }
}

/** The other invariants know one cluster, and the blocks of its ledger. */
const WITHOUT = INVARIANTS.filter((one) => one !== referenceCounts);

export function twoSites(
  title: string,
  { nodes = 1, isLocked = false },
  script: (world: TwoSites) => Promise<void>,
): void {
  const options = { s3: { settings: { minThreads: 0 } }, om: { settings: { leaseMs: 20_000 } } };
  scripted(title, { nodes: nodes + 1, without: WITHOUT, options }, async (cluster, ...all) => {
    const world = new TwoSites(cluster, all, isLocked);
    await world.first.start();
    await script(world);
  });
}
