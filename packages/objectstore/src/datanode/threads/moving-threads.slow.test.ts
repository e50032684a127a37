import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { replaceSharedPool } from 'kontiki/internal';
import { eventually } from 'kontiki/testing';
import type { BlockRef } from '../../model/blocks.js';
import { overwriteReturnedBuffers } from '../../rpc/loans.test-support.js';
import { Datanodes, KIB } from '../datanodes.test-support.js';
import type { ChecksumPlatform } from './checksum-jobs.js';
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
