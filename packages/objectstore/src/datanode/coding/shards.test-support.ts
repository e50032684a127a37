/** One layout on real datanodes, whose commands a test gives as the SCM would. */
import { ok } from 'node:assert/strict';
import type { BlockRef, Pipeline } from '../../model/blocks.js';
import { indexesOf, type LocatedShardSet, type ShardOf } from '../../model/pieces.js';
import type { Code } from '../../model/redundancy.js';
import type { Sources } from '../../rpc/api/coding-api.js';
import { gather, readCoded } from '../../rpc/datanode/coded-reads.js';
import { type Datanodes, KIB, MIB, type TestNode } from '../datanodes.test-support.js';

export class TestShardSet {
  readonly shard: ShardOf;
  readonly origin: string;
  readonly #cluster: Datanodes;
  #stamp = 0;

  constructor(cluster: Datanodes, code: Code, ownerId: number, origin = 'origin') {
    this.#cluster = cluster;
    this.shard = { ...code, ownerId, firstId: 1000 * ownerId + 10 * code.k };
    this.origin = origin;
  }

  get indexes(): number[] {
    return indexesOf(this.shard);
  }

  idOf(index: number): number {
    return this.shard.firstId + index;
  }

  nodeOf(index: number): TestNode {
    return this.#cluster.node(index % this.#cluster.nodes.length);
  }

  reportOf(index: number) {
    return this.nodeOf(index).replicas.get(this.idOf(index));
  }

  located(without: readonly number[] = []): LocatedShardSet {
    const { k, m, firstId } = this.shard;
    const holders = this.indexes.map((n) => (without.includes(n) ? [] : [this.nodeOf(n).ref]));
    return { k, m, firstId, holders };
  }

  get holdings() {
    return this.indexes.map((n) => ({ node: this.nodeOf(n).ref, shardId: this.idOf(n) }));
  }

  async open(): Promise<Pipeline> {
    const { shard, origin } = this;
    for (const n of this.indexes) {
      const command = { kind: 'openShard', containerId: this.idOf(n), origin, shard } as const;
      await this.nodeOf(n).command(command, () => this.reportOf(n));
    }
    return { id: origin, members: this.indexes.map((n) => this.nodeOf(n).ref), layout: shard };
  }

  async close(indexes = this.indexes): Promise<void> {
    for (const n of indexes) {
      const command = { kind: 'closeShard', containerId: this.idOf(n) } as const;
      await this.nodeOf(n).command(command, () => this.reportOf(n)?.state === 'closed');
    }
  }

  /** Waits until the build has succeeded, or else until `isDone`. */
  async build(index: number, sources: Sources, isDone?: () => unknown): Promise<void> {
    const [{ shard, origin }, stamp] = [this, ++this.#stamp];
    await this.nodeOf(index).command(
      { kind: 'buildContainer', containerId: this.idOf(index), origin, shard, sources, stamp },
      isDone ?? (() => this.reportOf(index)?.stamp === stamp),
    );
  }

  async read(block: BlockRef, without: readonly number[] = [], start = 0, end = block.length) {
    const access = { connect: this.#cluster.client.connect.bind(this.#cluster.client) };
    const parts = readCoded(access, this.located(without), block, { start, end });
    return Buffer.from(await gather(parts, end - start));
  }
}

export const RS_2_1 = { k: 2, m: 1 };

export async function assertReadable(cluster: Datanodes, layout: TestShardSet, blocks: BlockRef[]) {
  for (const block of blocks) {
    for (const lost of layout.indexes) {
      const bytes = await layout.read(block, [lost]);
      ok(bytes.equals(cluster.bytesOf(block)), `${block.length} bytes without shard ${lost}`);
    }
  }
}

export const failuresOf = (node: TestNode) =>
  node.heartbeats.flatMap(({ failedSyncs }) => failedSyncs.map(({ message }) => message));

/** Container 1, closed on the first node, with blocks in a pack and in files. */
export async function replicated(cluster: Datanodes) {
  const pipeline = await cluster.pipeline([cluster.node(0)]);
  const blocks: BlockRef[] = [];
  for (const length of [100, 70 * KIB, 700 * KIB + 1, 5 * MIB + 3]) {
    blocks.push(await cluster.write(pipeline, 1, length));
  }
  await cluster.closeContainer(pipeline, 1);
  const layout = new TestShardSet(cluster, RS_2_1, 1, pipeline.id);
  return { blocks, layout, sources: { replicas: [cluster.node(0).ref], layouts: [] } };
}
