/** Uses the features that 0.1.0 lacks: before, during and after an upgrade. */
import assert from 'node:assert/strict';
import { eventually } from 'kontiki/testing';
import type { ClusterClient } from '../../client/cluster-client.js';
import { ObjectStore } from '../../client/object-store.js';
import {
  callFrame,
  PREAMBLE,
  rawConnection,
  requestBytes,
} from '../../ozone/fixture.test-support.js';
import { Status } from '../../proto/gen/om_pb.js';
import type { NodeProcess } from '../../testing/index.js';
import { WAIT_MS } from './cluster.test-support.js';
import { clientOf } from './upgrade-members.test-support.js';

/** For the upgraded nodes. */
export const FEATURE_ARGS = [
  ...['--ozone', '--ozone-port', '0', '--ozone-grpc-port', '0'],
  ...['--set', 'om.trashIntervalMs=200'],
];

const TREE = '/vol/tree';
const REF = { volume: 'vol', bucket: 'tree' };
const TRASHED = '.Trash/ann/Current/deleted';
const SCHEDULE = { intervalMs: 3_600_000, keep: 2 };
const ENTRY = { type: 'group', name: 'staff', rights: 1 } as const;
const ACL_MESSAGE = { type: 2, name: 'staff', rights: Uint8Array.of(1), aclScope: 0 } as const;
const REFUSAL = { reason: 'NotSupported', message: /current release .* Upgrade the nodes that/ };

const textOf = async (store: ObjectStore, bucket: string, key: string) =>
  `${await store.getBytes(bucket, key)}`;

async function keysOf(store: ObjectStore, bucket: string): Promise<string[]> {
  const keys = [];
  for await (const { key } of store.list(bucket)) if (!key.endsWith('/')) keys.push(key);
  return keys;
}

/** To be called while all nodes run 0.1.0. */
export async function writeOldData(store: ObjectStore): Promise<void> {
  await store.createVolume('vol');
  await store.createBucket(TREE, { layout: 'directories' });
  for (const key of ['d/kept', 'd/lost', TRASHED]) await store.put(TREE, key, `old ${key}`);
  await store.createBucket('own');
  await store.put('own', '.snapshot/one/key', 'not a snapshot');
}

/** Opens a file and writes a block, as Ozone's client does before its first hsync. */
async function writeFile({ om, blocks }: ClusterClient, key: string) {
  const target = { ...REF, key };
  const opened = await om.call('openKey', { blockCount: 1, target, isLongLived: true });
  const block = await blocks.writeBlock(opened.blocks[0]!, [Buffer.from('synced')]);
  return { ...target, data: { openId: opened.openId, size: block.length, blocks: [block] } };
}

/** Each feature, in an order in which they all succeed after the upgrade. */
function usesOf(client: ClusterClient, file: Parameters<typeof syncFile>[1]) {
  const { snapshots } = new ObjectStore(client, 'admin', async () => undefined);
  const { om } = client;
  const link = { volume: 's3v', bucket: 'link', source: REF, owner: 'ann' };
  return {
    'create a snapshot': () => snapshots.create(TREE, { name: 'first' }),
    'rename it': () => snapshots.rename(TREE, 'first', 'second'),
    'restore it': () => snapshots.restore(TREE, 'second'),
    'delete it': () => snapshots.delete(TREE, 'second'),
    'set a schedule': () => snapshots.schedule(TREE, SCHEDULE),
    'create a link': () => om.call('createLink', link),
    'change an ACL': () =>
      om.call('changeAcl', { ...REF, key: 'd/kept', how: 'set', entries: [ENTRY] }),
    'change a volume': () => om.call('updateVolume', { volume: 'vol', owner: 'ann' }),
    "change a bucket's owner": () => om.call('setBucketOwner', { ...REF, owner: 'bob' }),
    hsync: () => syncFile(client, file),
    'recover a lease': () => om.call('recoverLease', { ...REF, key: file.key, force: true }),
  };
}

function syncFile({ om }: ClusterClient, file: Awaited<ReturnType<typeof writeFile>>) {
  return om.call('syncFile', file);
}

/** A file that is opened during the upgrade. It has no bytes, so it needs no pipeline. */
export async function openFile(address: string, key: string) {
  await using client = await clientOf(address);
  const target = { ...REF, key };
  const { openId } = await client.om.call('openKey', { blockCount: 0, target, isLongLived: true });
  return { ...target, data: { openId, size: 0, blocks: [] } };
}

/** Ozone's clients may send an ACL with a new volume or bucket, which 0.1.0 took. */
async function createWithAcls(node: NodeProcess, volume: string): Promise<void> {
  const { socket, next } = rawConnection((node.ready!['ozone'] as { rpcPort: number }).rpcPort);
  const volumeInfo = { volume, adminName: 'ann', ownerName: 'ann', volumeAcls: [ACL_MESSAGE] };
  const names = { volumeName: volume, bucketName: 'new' };
  const bucketInfo = { ...names, isVersionEnabled: false, storageType: 1 as const };
  const requests = [
    requestBytes('CreateVolume', { createVolumeRequest: { volumeInfo } }),
    requestBytes('CreateBucket', {
      createBucketRequest: { bucketInfo: { ...bucketInfo, acls: [ACL_MESSAGE] } },
    }),
  ];
  try {
    socket.write(PREAMBLE);
    for (const [index, request] of requests.entries()) {
      // A repeated id would get the earlier reply.
      socket.write(callFrame(node.port * 2 + index, request));
      const { status, message } = (await next())?.response ?? {};
      assert.equal(status, Status.OK, message);
    }
  } finally {
    socket.destroy();
  }
}

/** While a member is of 0.1.0. `upgraded` is the node that was upgraded last. */
export async function assertRefused(
  store: ObjectStore,
  addresses: readonly string[],
  upgraded: NodeProcess,
): Promise<void> {
  const file = await openFile(upgraded.address, 'refused');
  for (const address of addresses) {
    await using client = await clientOf(address);
    for (const [what, use] of Object.entries(usesOf(client, file))) {
      await assert.rejects(use(), REFUSAL, `${what}, sent to ${address}`);
    }
  }
  await createWithAcls(upgraded, `mixed${upgraded.port}`);
  assert.deepEqual(await keysOf(store, TREE), [TRASHED, 'd/kept', 'd/lost']);
}

/** After the last upgrade. `early` is from `openFile`. */
export async function assertWorking(
  store: ObjectStore,
  upgraded: NodeProcess,
  early: Awaited<ReturnType<typeof openFile>>,
): Promise<void> {
  await using client = await clientOf(upgraded.address);
  const isTrashEmpty = async () => (await keysOf(store, TREE)).join() === 'd/kept,d/lost';
  await eventually('the trash is emptied', isTrashEmpty, WAIT_MS);

  await store.snapshots.create(TREE, { name: 'old' });
  await store.delete(TREE, 'd/lost');
  await store.put(TREE, 'd/kept', 'new');
  assert.equal(await textOf(store, TREE, '.snapshot/old/d/kept'), 'old d/kept');
  const { restored, deleted } = await store.snapshots.restore(TREE, 'old');
  assert.deepEqual([restored, deleted], [2, 0]);
  await assert.rejects(store.snapshots.create('own'), { reason: 'KeyExists' });
  assert.equal(await textOf(store, 'own', '.snapshot/one/key'), 'not a snapshot');

  for (const use of Object.values(usesOf(client, await writeFile(client, 'log')))) await use();
  for (const key of ['d/kept', 'd/lost'])
    assert.equal(await textOf(store, 'link', key), `old ${key}`);
  assert.equal(await textOf(store, TREE, 'log'), 'synced');
  const { entries } = await client.om.call('getAcl', { ...REF, key: 'd/kept' });
  assert.deepEqual(entries, [ENTRY]);
  assert.equal((await client.om.call('getVolume', { volume: 'vol' })).owner, 'ann');
  assert.equal((await store.getBucket(TREE)).owner, 'bob');
  const isScheduled = async () =>
    (await store.snapshots.list(TREE)).some(({ origin }) => origin === 'schedule');
  await eventually('a scheduled snapshot', isScheduled, WAIT_MS);

  await createWithAcls(upgraded, 'upgraded');
  const acl = await client.om.call('getAcl', { volume: 'upgraded', bucket: 'new' });
  assert.deepEqual(acl.entries.at(-1), ENTRY);

  const message = /opened before the upgrade .* open it again/;
  await assert.rejects(syncFile(client, early), { reason: 'NotSupported', message });
  await client.om.call('commitKey', { ...early, owner: 'ann' });
  assert.equal(await textOf(store, TREE, early.key), '');
}
