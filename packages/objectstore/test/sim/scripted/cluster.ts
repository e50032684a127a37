import assert from 'node:assert/strict';
import type { ClusterStatus, NodeOptions, ObjectStore, StoreNode } from '#src/index.js';
import type { StorageStatus } from '#src/rpc/api/scm-api.js';
import { unfreeze } from '../operator.js';
import type { Run } from '../run.js';
import { type Client, connect } from '../workload/client.js';
import { ScriptedNode, TRANSFER, WAIT_MS } from './node.js';
import { Objects } from './objects.js';

const POLL_MS = 250;

/** The nodes of a script, and an operator who works on them and waits for the results. */
export class ScriptedCluster {
  readonly run: Run;
  readonly nodes: ScriptedNode[] = [];
  readonly objects: Objects;
  readonly #options: Partial<NodeOptions>;
  #client: Client | undefined;

  constructor(run: Run, options: Partial<NodeOptions>) {
    this.run = run;
    this.#options = options;
    this.objects = new Objects(run, () => this.store);
  }

  /** The operator connects again through each node that starts, and so follows a restore. */
  get client(): Client {
    return this.#client ?? assert.fail('the operator has not reached the cluster');
  }

  get store(): ObjectStore {
    return this.client.store;
  }

  get admin(): ObjectStore['admin'] {
    return this.store.admin;
  }

  /** The present addresses of the nodes that the script began with. */
  get peers(): string[] {
    return this.nodes.slice(0, this.run.scenario.founders).map(({ address }) => address);
  }

  addNode(): ScriptedNode {
    const node = new ScriptedNode(this.run, this.#options, async (machine) => {
      const options = { through: [machine], transfer: TRANSFER };
      this.#client = await connect(this.run, 'operator', undefined, options);
    });
    this.nodes.push(node);
    return node;
  }

  /** Starts all nodes at once, by default as each other's peers. */
  startAll(options: Partial<NodeOptions> = { peers: this.peers }): Promise<StoreNode[]> {
    return Promise.all(this.nodes.map((node) => node.start(options)));
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
  }

  /** The matching lines of the timeline, each as `LEVEL: HOST: MESSAGE` if a node logged it. */
  logged(pattern: RegExp): string[] {
    const lines = this.run.timeline.map(({ kind, text }) => `${kind}: ${text}`);
    return lines.filter((line) => pattern.test(line));
  }

  /** Runs `status`, and shows the reply to the invariants. */
  async status(): Promise<ClusterStatus> {
    const sinceMs = this.run.nowMs;
    const status = await this.admin.status();
    this.run.emit((observer) => observer.onStatus?.(status, sinceMs));
    this.run.tolerance.sawStatus(status, sinceMs);
    return status;
  }

  /** Runs `backup`, which must succeed on every node. */
  async backUp(): Promise<void> {
    const { failures, metadata } = await this.admin.backUpToDisks();
    assert.deepEqual(failures, []);
    assert.notDeepEqual(metadata, []);
  }

  async unfreeze(): Promise<void> {
    assert.ok(await unfreeze(this.run), 'the store has not confirmed the end of the freeze');
  }

  /** Runs `fsck --repair --yes`. */
  async repair() {
    const report = await this.admin.repair({ confirm: () => true });
    assert.ok(report.isDone, 'the repair is not done');
    return report;
  }

  /** Resolves to the first truthy result. */
  until<Result>(what: string, look: () => Result | Promise<Result>) {
    return this.#poll(
      what,
      async () => await look(),
      (result) => result,
    );
  }

  untilStatus<Result>(what: string, holds: (status: ClusterStatus) => Result) {
    return this.#poll(
      what,
      () => this.status(),
      holds,
      ({ findings }) => findings,
    );
  }

  untilStorage(what: string, holds: (storage: StorageStatus) => boolean) {
    return this.untilStatus(what, ({ storage }) => storage !== undefined && holds(storage));
  }

  untilFinding(pattern: RegExp) {
    return this.untilStatus(`${pattern}`, ({ findings }) =>
      findings.find(({ what }) => pattern.test(what)),
    );
  }

  /** Waits until `fsck` finds every block on that many nodes, and nothing else. */
  untilHealthy(replicas: number) {
    return this.#poll(
      `${replicas} replicas of each block`,
      () => this.admin.fsck(),
      (report) => report.isHealthy && report.replicas === replicas && report,
    );
  }

  /** Waits until neither `status` nor `fsck` finds anything. */
  async untilNoProblem(replicas: number): Promise<void> {
    await this.untilStatus('no finding', ({ findings }) => findings.length === 0);
    await this.untilHealthy(replicas);
  }

  async #poll<Seen, Result>(
    what: string,
    look: () => Promise<Seen>,
    holds: (seen: Seen) => Result,
    summarize = (seen: Seen): unknown => seen,
  ): Promise<Exclude<Result, false | undefined>> {
    for (const endMs = this.run.nowMs + WAIT_MS; ; await this.run.sleep(POLL_MS)) {
      const seen = await look();
      const result = holds(seen);
      if (result) return result as Exclude<Result, false | undefined>;
      if (this.run.nowMs < endMs) continue;
      assert.fail(`timed out waiting for ${what}: ${JSON.stringify(summarize(seen))}`);
    }
  }
}
