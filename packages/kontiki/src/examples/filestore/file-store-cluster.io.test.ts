import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Loan } from '../../common/loans.js';
import { LASTING_LEADER } from '../../testing/cluster/leader-helpers.test-support.js';
import {
  followerOf,
  PURGING,
  snapshotAndPurge,
} from '../../testing/cluster/snapshot-helpers.test-support.js';
import { eventually } from '../../testing/eventually.js';
import { MiniCluster } from '../../testing/mini-cluster.js';
import { FileStoreClient } from './client.js';
import { FileStoreStateMachine } from './file-store-state-machine.js';

const encoder = new TextEncoder();

test('a new member gets the files through a snapshot', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: (_id, _group, { fileSystem }) => new FileStoreStateMachine({ fs: fileSystem }),
    options: PURGING,
  });
  await using client = cluster.client();
  const files = new FileStoreClient(client);
  const content = 'x'.repeat(1000);
  for (let i = 0; i < 20; i++) await files.write('a', i * 1000, encoder.encode(content));
  await files.write('gone', 0, encoder.encode('gone'));
  for (const id of cluster.servers.keys()) await snapshotAndPurge(cluster, id);
  // The snapshot must keep a file that is deleted afterwards.
  await files.delete('gone');
  await files.write('b', 0, encoder.encode('after'));
  const { peersInNewConf, addedPeers } = await cluster.members.prepareToAdd(1);
  await cluster.members.set(peersInNewConf);
  await cluster.waitForAgreement();
  const machine = cluster.division(addedPeers[0]?.id ?? '').stateMachine as FileStoreStateMachine;
  assert.equal((await readFile(machine.dataFileOf('a') ?? '', 'utf8')).length, 20_000);
  assert.equal(await readFile(machine.dataFileOf('b') ?? '', 'utf8'), 'after');
  assert.equal(machine.dataFileOf('gone'), undefined);
});

test('large writes reach every server intact while their buffers are reused', async (t) => {
  const { start } = Loan;
  let returned = 0;
  t.mock.method(Loan, 'start', (buffer: ArrayBufferLike, giveBack: () => void) =>
    start(buffer, () => {
      returned++;
      new Uint8Array(buffer).fill(0xee);
      giveBack();
    }),
  );
  await using cluster = await MiniCluster.start({
    rpc: 'grpc',
    stateMachine: (_id, _group, { fileSystem }) => new FileStoreStateMachine({ fs: fileSystem }),
    options: LASTING_LEADER,
  });
  await using client = cluster.client();
  const files = new FileStoreClient(client);
  const size = 150_000;
  const contents = [0, 1, 2, 3].map(() => randomBytes(12 * size));
  const write = async (content: Buffer, n: number) => {
    for (let at = 0; at < content.length; at += size) {
      await files.write(`f${n}`, at, content.subarray(at, at + size));
    }
  };
  await Promise.all(contents.map(write));
  await cluster.waitForAgreement();
  assert.ok(returned > 20, `${returned} buffers were reused`);
  for (const id of cluster.servers.keys()) {
    const machine = cluster.division(id).stateMachine as FileStoreStateMachine;
    for (const [n, content] of contents.entries()) {
      assert.ok(
        content.equals(await readFile(machine.dataFileOf(`f${n}`) ?? '')),
        `f${n} of ${id}`,
      );
    }
  }
});

test('a leader that is paused keeps its data, and sends it when it resumes', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: (_id, _group, { fileSystem }) => new FileStoreStateMachine({ fs: fileSystem }),
    options: { ...LASTING_LEADER, 'raft.server.log.statemachine.data.caching.enabled': true },
  });
  await using client = cluster.client();
  const files = new FileStoreClient(client);
  const [leaderId, id] = await followerOf(cluster);
  const leader = cluster.division(leaderId);
  await cluster.stopServer(id);
  await files.write('a', 0, encoder.encode('one'));
  assert.equal(await leader.pause(), true);
  await cluster.startServer(id);
  await eventually('it hears of the leader', () => cluster.division(id).leaderId === leaderId);
  await new Promise((resolve) => setTimeout(resolve, 200));
  assert.equal(await leader.resume(), true);
  await cluster.waitForAgreement();
  const machine = cluster.division(id).stateMachine as FileStoreStateMachine;
  assert.equal(await readFile(machine.dataFileOf('a') ?? '', 'utf8'), 'one');
});
