/** Readers and writers beside a slow node (O-173), on a clock that only the test advances. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { sleep } from '../../common/time.js';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { chunkOf } from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import { ArrivingBlock } from '../../rpc/datanode/arriving-block.js';
import { writeCoded } from '../../rpc/datanode/coded-writes.js';
import { ShardWatch } from '../../rpc/datanode/shard-watch.js';
import { transferSettingsOf } from '../settings.js';
import { BlockWriter } from './block-writer.js';
import { DataReader } from './data-reader.js';

const MIB = 1024 * 1024;
const [FAST, SLOW] = [10, 800];
const NODES = ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:1` }));
const LAYOUT = { k: 2, m: 1, firstId: 10 };
const DATA = randomBytes(12 * MIB);
// With this id, node `a` is the first replica, and has the first piece.
const BLOCK = { containerId: 1, localId: 3, length: DATA.length, commitSequenceId: 1 };

/** Three nodes. Each takes its `msPerMib` for a transfer, or fails if that is NaN. */
class Nodes {
  readonly runtime = new ManualRuntime();
  readonly deps = { runtime: this.runtime, logger: NULL_LOGGER, settings: transferSettingsOf({}) };
  readonly msPerMib;
  /** The segments of each node's piece. */
  readonly pieces = { a: [], b: [], c: [] };
  /** A node's id for each transfer. */
  transfers = '';

  constructor(a, b, c) {
    this.msPerMib = { a, b, c };
  }

  async transfer(id, bytes) {
    if (Number.isNaN(this.msPerMib[id])) throw new StoreError('Corrupt', `${id} is corrupt`);
    this.transfers += id;
    await sleep(this.runtime, (this.msPerMib[id] * bytes) / MIB);
  }

  async *send(id, bytes, start, end) {
    for (let at = start; at < end; at += MIB) {
      await this.transfer(id, MIB);
      yield bytes.subarray(at, Math.min(end, at + MIB));
    }
  }

  /** Resolves to the transfers that the work has made. */
  async run(work) {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    while (!isSettled) await this.runtime.advance(100);
    await work;
    const { transfers } = this;
    this.transfers = '';
    return transfers;
  }

  writeCoded(data, call, watch?) {
    return writeCoded({
      ...{ block: BLOCK, layout: LAYOUT, members: NODES, watch, signal: undefined },
      data: new ArrivingBlock(data, DATA.length),
      buffers: { lend: () => undefined },
      connect: ({ id }) => ({ call: (request) => call(id, request) }),
    });
  }

  async reader(isCoded) {
    const nodes = this;
    if (isCoded) await this.writeCoded([DATA], (id, { data }) => this.pieces[id].push(data));
    const pieces = new Map(NODES.map(({ id }) => [id, Buffer.concat(this.pieces[id])]));
    const layouts = [{ ...LAYOUT, holders: NODES.map((node) => [node]) }];
    const location = { replicas: NODES, ...(isCoded && { coded: { wholeCount: 0, layouts } }) };
    const blocks = {
      readBlock: ({ id }, _block, { start, end }) => this.send(id, DATA, start, end),
      connect: ({ id }) => ({
        async *stream({ offset, length }) {
          let at = offset;
          for await (const data of nodes.send(id, pieces.get(id), at, at + length)) {
            yield { data, chunk: chunkOf(at, data) };
            at += data.length;
          }
        },
      }),
    };
    const scm = { call: async () => ({ locations: [location] }) };
    const reader = new DataReader({ ...this.deps, scm, blocks });
    return async () => {
      const parts = [];
      for await (const part of reader.read([BLOCK])) parts.push(Buffer.from(part));
      assert.ok(Buffer.concat(parts).equals(DATA));
    };
  }

  /** Writes a block, and resolves to its kind. `hasReplicas`: the SCM honours an excluded node. */
  writer(hasReplicas) {
    const writeBlock = async ({ isCoded }, data, { slowShards }) => {
      if (!isCoded) return BLOCK;
      const watch = new ShardWatch(slowShards, NODES, this.runtime);
      return await this.writeCoded(data, (id, one) => this.transfer(id, one.data.length), watch);
    };
    const writer = new BlockWriter({ ...this.deps, blocks: { writeBlock } });
    const allocate = async () => {
      const { nodeIds = [], pipelineIds } = writer.exclusions;
      assert.deepEqual(pipelineIds, []);
      return { pipeline: { id: 'p' }, isCoded: !hasReplicas || !nodeIds.includes('a') };
    };
    return async (expected) => {
      const { block } = await writer.write([DATA], allocate, undefined);
      assert.equal(block.isCoded ? 'coded' : 'replicated', expected);
    };
  }
}

const countOf = (id, transfers) => transfers.split(id).length - 1;

test('a download leaves a slow replica, and only one read tries it after each pause', async () => {
  const nodes = new Nodes(SLOW, FAST, FAST);
  const read = await nodes.reader(false);
  assert.equal(await nodes.run(read()), 'aaabbbbbbbbb');
  assert.equal(await nodes.run(read()), 'b'.repeat(12));
  await nodes.runtime.advance(4000);
  assert.equal(countOf('a', await nodes.run(Promise.all([read(), read(), read()]))), 1);
  nodes.msPerMib.a = FAST;
  await nodes.runtime.advance(4000);
  assert.equal(await nodes.run(read()), 'b'.repeat(12));
  await nodes.runtime.advance(4000);
  assert.equal(await nodes.run(read()), 'a'.repeat(12));
  assert.equal(await nodes.run(read()), 'a'.repeat(12));
});

test('a reader whose own link is slow finds no slow node', async () => {
  const nodes = new Nodes(SLOW, SLOW, SLOW);
  const read = await nodes.reader(false);
  assert.equal(await nodes.run(read()), 'aaabbbbbbbbb');
  assert.equal(await nodes.run(read()), 'a'.repeat(12));
});

for (const isCoded of [false, true]) {
  test(`a slow node is read if nothing else has the ${isCoded ? 'piece' : 'block'}`, async () => {
    const nodes = new Nodes(SLOW, isCoded ? FAST : Number.NaN, Number.NaN);
    const read = await nodes.reader(isCoded);
    for (const _ of [1, 2, 3])
      assert.equal(countOf('a', await nodes.run(read())), isCoded ? 6 : 12);
  });
}

test('the piece of a slow node is decoded from the others', async () => {
  const nodes = new Nodes(SLOW, FAST, FAST);
  const read = await nodes.reader(true);
  const counts = (transfers) => NODES.map(({ id }) => countOf(id, transfers));
  assert.deepEqual(counts(await nodes.run(read())), [3, 9, 3]);
  assert.deepEqual(counts(await nodes.run(read())), [0, 12, 6]);
});

test('a coded write gives up a slow node for replicas, until that node is fast again', async () => {
  const nodes = new Nodes(100 * SLOW, FAST, FAST);
  const write = nodes.writer(true);
  assert.equal(await nodes.run(write('replicated')), 'abc');
  assert.equal(nodes.runtime.clock.nowMs(), 2000);
  assert.equal(await nodes.run(write('replicated')), '');
  nodes.msPerMib.a = FAST;
  await nodes.runtime.advance(4000);
  assert.equal(await nodes.run(write('coded')), 'abcabcabc');
});

test('a coded write waits for a slow node if the SCM offers nothing else', async () => {
  const nodes = new Nodes(SLOW, FAST, FAST);
  const write = nodes.writer(false);
  await nodes.run(write('coded'));
  assert.equal(await nodes.run(write('coded')), 'abcabcabc');
});

test('a coded write stays coded if all nodes are equally slow', async () => {
  const nodes = new Nodes(4 * SLOW, 4 * SLOW, 4 * SLOW);
  const write = nodes.writer(true);
  for (const _ of [1, 2]) assert.equal(await nodes.run(write('coded')), 'abcabcabc');
});
