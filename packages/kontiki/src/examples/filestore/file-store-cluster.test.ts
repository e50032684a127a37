import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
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
