import { deepEqual, equal, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { RoutingTable } from 'kontiki';
import { replaceSharedPool } from 'kontiki/internal';
import { eventually } from 'kontiki/testing';
import type { BlockRef } from '../../model/blocks.js';
import { overwriteReturnedBuffers } from '../../rpc/loans.test-support.js';
import { Datanodes, KIB, MIB, type TestNode } from '../datanodes.test-support.js';
import { chunkInfo, OzoneClient, putBlock, streamInit } from '../ozone-client.test-support.js';
import type { ChecksumPlatform, Job } from './checksum-jobs.js';
import { MACHINE_CHECKSUMS } from './machine-checksums.js';

const machine = { isBusy: false };
const pool = replaceSharedPool({
  ...{ threadsMax: 2, checkMs: 20, spareCores: () => 8, mainCores: () => 0 },
  mainBusy: () => Number(machine.isBusy),
  threadBusy: () => (machine.isBusy ? 0.5 : 0),
});
const skip = process.platform !== 'linux' && 'threads cannot share a port here';

test('without portThreads, the ports and the checksums follow the load', { skip }, async (t) => {
  overwriteReturnedBuffers(t);
  let checksumThreads = 0;
  const checksumPlatform = (): ChecksumPlatform => ({
    suits: MACHINE_CHECKSUMS.suits,
    start(events) {
      checksumThreads++;
      return MACHINE_CHECKSUMS.start(events);
    },
  });
  await using cluster = await Datanodes.start(2, { checksumPlatform });
  const pipeline = await cluster.pipeline();
  const blocks: BlockRef[] = [];
  const round = async (length: number): Promise<void> => {
    for (const path of ['raft', 'stream'] as const) {
      const block = await cluster.write(pipeline, 1, length, path);
      blocks.push(block);
      for (const node of cluster.nodes) {
        const read = await eventually('a read', () => cluster.read(node, block).catch(() => {}));
        ok(read.equals(cluster.bytesOf(block)));
      }
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  };
  const roundsUntil = (what: string, length: number, isTrue: () => boolean) =>
    eventually(what, () => round(length).then(isTrue), 180_000);
  const gauges = (name: string): (number | undefined)[] =>
    cluster.nodes.map(({ role }) => {
      const sample = role?.raft.processMetrics.snapshot().find((one) => one.name === name);
      return sample !== undefined && 'value' in sample ? sample.value : undefined;
    });
  /** Both nodes share the threads of this process, and the leader has one follower. */
  const assertGauges = (threads: number): void => {
    deepEqual(gauges('ioThreads'), [threads, threads]);
    deepEqual(gauges('appendConnections').sort(), [0, 1]);
  };

  await round(300 * KIB);
  deepEqual([pool.threadCount, checksumThreads], [0, 0]);
  assertGauges(0);
  machine.isBusy = true;
  const isMoved = () => pool.flows().every(({ thread }) => thread !== undefined);
  await roundsUntil('all on threads', 300 * KIB, () => checksumThreads === 2 && isMoved());
  assertGauges(2);
  machine.isBusy = false;
  await roundsUntil('no thread', 100, () => pool.threadCount === 0);
  await round(300 * KIB);
  assertGauges(0);
  await cluster.assertStored(blocks);
  equal(checksumThreads, 2);
});

test('a member fetches and verifies the blocks that it lacks on threads', { skip }, async (t) => {
  overwriteReturnedBuffers(t);
  const verifiers = new Set<TestNode>();
  const checksumPlatform = (node: TestNode): ChecksumPlatform => ({
    suits: MACHINE_CHECKSUMS.suits,
    start(events) {
      const { post, kill } = MACHINE_CHECKSUMS.start(events);
      const note = (jobs: readonly Job[]) => {
        if (jobs.some(({ kind }) => kind === 'verify')) verifiers.add(node);
        post(jobs);
      };
      return { post: note, kill };
    },
  });
  await using cluster = await Datanodes.start(2, { checksumPlatform });
  const pipeline = await cluster.pipeline();
  await using client = new OzoneClient(pipeline);
  const [leader, follower] = [cluster.node(0), cluster.node(1)];
  let localId = 0;
  const written: [BlockRef, Buffer][] = [];
  const streamToLeaderAlone = async (): Promise<void> => {
    const data = randomBytes(2 * MIB);
    const options = { routingTable: RoutingTable.chain([leader.ref.id]), commit: false };
    await client.raft.dataStream().stream(streamInit(++localId), options).end(data).close();
    const chunks = [0, MIB].map((at) => chunkInfo(at, data.subarray(at, at + MIB)));
    const { logIndex: commitSequenceId } = await client.send(putBlock(localId, chunks, true));
    written.push([{ containerId: 1, localId, length: data.length, commitSequenceId }, data]);
  };
  const blocksUntil = (what: string, isTrue: () => boolean) =>
    eventually(what, () => streamToLeaderAlone().then(isTrue), 30_000);

  machine.isBusy = true;
  await blocksUntil('a fetch on threads', () => verifiers.has(follower));
  machine.isBusy = false;
  await eventually('no thread', () => pool.threadCount === 0, 180_000);
  await streamToLeaderAlone();
  equal(follower.metric('fetched'), written.length * 2 * MIB);
  for (const [block, data] of written) {
    const read = await eventually('a read', () => cluster.read(follower, block).catch(() => {}));
    ok(read.equals(data));
  }
});
