import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import type { RaftOptions } from '../../config/registry.js';
import { RoutingTable } from '../../protocol/routing-table.js';
import { LASTING_LEADER } from '../../testing/cluster/leader-helpers.test-support.js';
import { PURGING, snapshotAndPurge } from '../../testing/cluster/snapshot-helpers.test-support.js';
import { eventually } from '../../testing/eventually.js';
import { MiniCluster } from '../../testing/mini-cluster.js';
import { FileStoreClient } from './client.js';
import { FileStoreStateMachine } from './file-store-state-machine.js';
import { verifyFiles } from './loadgen.js';
import { generateStreamLoad } from './stream-load.js';

async function start(options: RaftOptions = {}) {
  const cluster = await MiniCluster.start({
    stateMachine: (_id, _group, { fileSystem }) => new FileStoreStateMachine({ fs: fileSystem }),
    dataStreams: true,
    options: { ...LASTING_LEADER, ...options },
  });
  const leader = cluster.idOf(await cluster.waitForLeader());
  const [b = '', c = ''] = cluster.serverIds.filter((id) => id !== leader);
  const client = cluster.client({ leaderId: leader });
  const files = new FileStoreClient(client);
  const machine = (id: string) => cluster.division(id).stateMachine as FileStoreStateMachine;
  const names = async (id: string) => (await readdir(machine(id).directory)).sort();
  return {
    ...{ cluster, files, leader, b, c, machine, names },
    put: (path: string, content: string, route = [leader, b, c]) =>
      files
        .createWriteStream(path, content.length, { routingTable: RoutingTable.chain(route) })
        .end(content)
        .close(),
    content: (id: string, path: string) => readFile(machine(id).dataFileOf(path) ?? '', 'utf8'),
    noFiles: () =>
      eventually('no file is left', async () =>
        (await Promise.all(cluster.serverIds.map(names))).every(({ length }) => length === 0),
      ),
    [Symbol.asyncDispose]: () => client.close().then(() => cluster.close()),
  };
}

test('a piped file is on all members, survives a restart, and can be read both ways', async () => {
  await using t = await start();
  const data = randomBytes(2_500_000);
  const local = join(t.cluster.directory, 'local');
  await writeFile(local, data);
  await t.files.write('a', 0, Buffer.from('an older version'));
  await pipeline(createReadStream(local), t.files.createWriteStream('x/../a', data.length));
  await t.put('empty', '');
  await t.cluster.waitForAgreement();
  await t.cluster.restartAll();
  await t.cluster.waitForAgreement();
  for (const id of t.cluster.serverIds) {
    assert.ok(data.equals(await readFile(t.machine(id).dataFileOf('a') ?? '')));
    assert.equal(await t.content(id, 'empty'), '');
  }
  const range = { offset: 7, length: data.length - 9 };
  assert.ok(data.subarray(7, -2).equals(await buffer(t.files.createReadStream('a', range))));
  assert.ok(data.subarray(5, 8).equals((await t.files.read('a', 5, 3)).data));
  await assert.rejects(t.files.write('a', data.length, data.subarray(0, 1)), /File a is closed/);
  await assert.rejects(buffer(t.files.createReadStream('b', range)), /File b not found/);
});

test('the file and its name are synced before the entry is written', async () => {
  await using t = await start();
  await t.cluster.waitForAgreement();
  const steps: string[] = [];
  t.cluster.disk(t.leader).intercept({ changesOnly: true }, ({ operation, path }) => {
    const name = /\.part$|files$|log_/.exec(path)?.[0];
    // What is logged before the stream begins does not matter.
    if (name === '.part' || (name !== undefined && steps.length > 0))
      steps.push(`${operation} ${name}`);
  });
  await t.files.createWriteStream('a', 1, { sync: false }).end('x').close();
  assert.equal(
    steps.slice(0, 6).join(', '),
    'open .part, write .part, sync .part, rename .part, syncDirectory files, write log_',
  );
});

test('a full disk, a wrong length and a bad path are named, and leave no file', async () => {
  await using t = await start();
  const full = t.cluster.disk(t.c).fail({ operation: 'write', path: '.part' }, 'ENOSPC');
  await assert.rejects(t.put('a', 'data'), { serverId: t.c, message: /ENOSPC/ });
  await t.noFiles();
  full.end();
  for (const content of ['abc', 'abcde']) {
    await assert.rejects(t.files.createWriteStream('a', 4).end(content).close(), /header says 4/);
  }
  await assert.rejects(t.put('../a', 'data'), /not a sub-path/);
  await t.noFiles();
  await t.put('a', 'data');
});

test('a start deletes what a crash has left of a stream', async () => {
  await using t = await start();
  await t.files.createWriteStream('a', 9).writePacket(new Uint8Array(1));
  const { directory } = t.machine(t.c);
  await t.cluster.killServer(t.c);
  assert.equal((await readdir(directory)).length, 1);
  await t.cluster.startServer(t.c);
  assert.deepEqual(await t.names(t.c), []);
});

test('a member that was down fetches the files, also past those that are gone', async () => {
  await using t = await start();
  await t.cluster.stopServer(t.c);
  for (const [path, content] of [
    ['a', 'old'],
    ['gone', 'x'],
    ['a', 'new'],
    ['b', 'streamed'],
  ]) {
    await t.put(path!, content!, [t.leader, t.b]);
  }
  await t.files.delete('gone');
  await t.files.write('b', 0, Buffer.from('written'));
  await t.cluster.startServer(t.c);
  await t.cluster.waitForAgreement();
  assert.deepEqual([await t.content(t.c, 'a'), await t.content(t.c, 'b')], ['new', 'written']);
  await eventually('old versions are deleted', async () => (await t.names(t.c)).length === 2);
});

test('a new member gets streamed files by snapshot, and takes streams after it', async () => {
  await using t = await start(PURGING);
  for (let i = 0; i < 20; i++) await t.put('a', `version ${i}`);
  await t.cluster.waitForAgreement();
  for (const id of t.cluster.serverIds) await snapshotAndPurge(t.cluster, id);
  const { peersInNewConf, addedPeers } = await t.cluster.members.prepareToAdd(1);
  await t.cluster.members.set(peersInNewConf);
  await t.files.createWriteStream('b', 5).end('after').close();
  await t.cluster.waitForAgreement();
  const id = addedPeers[0]?.id ?? '';
  assert.deepEqual([await t.content(id, 'a'), await t.content(id, 'b')], ['version 19', 'after']);
});

test('a file whose entry is truncated keeps its data for the next one', async () => {
  await using t = await start({
    'raft.server.rpc.timeout.min': 500,
    'raft.server.rpc.timeout.max': 1000,
  });
  const output = t.files.createWriteStream('a', 4);
  const held = t.cluster.links.hold({ from: 'client', kind: 'ordered' });
  await output.writePacket(Buffer.from('data'), { close: true });
  t.cluster.isolate(t.leader);
  held.end();
  await output.close();
  assert.match((await t.names(t.leader)).join(), /^a@\d+$/);
  t.cluster.rejoin(t.leader);
  await t.cluster.waitForAgreement();
  assert.deepEqual(await t.names(t.leader), await t.names(t.b));
  assert.equal(await t.content(t.leader, 'a'), 'data');
});

test('the load generator streams files that read back the same', async () => {
  await using t = await start();
  const options = { bufferBytes: 1000, inFlight: 3 };
  const load = { ...options, numFiles: 3, sizeBytes: 10_500, concurrency: 2, syncBytes: 4000 };
  const { files, totalBytes } = await generateStreamLoad(t.files, load);
  assert.deepEqual([files.length, totalBytes], [3, 31_500]);
  assert.deepEqual(await verifyFiles(t.files, files, options), []);
});
