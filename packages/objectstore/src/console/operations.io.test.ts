import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { eventually } from 'kontiki/testing';
import type { StoreStatus } from 'kontiki-console';
import { type EmbeddedStore, startObjectStore } from '../node/embedded.js';
import { type ConsoleUser, logIn } from './session.test-support.js';

let root: string;
let store: EmbeddedStore;
let admin: ConsoleUser;

before(async () => {
  root = await mkdtemp(join(tmpdir(), 'kontiki-console-'));
  store = await startObjectStore({
    console: { port: 0, allowChanges: true },
    disks: [join(root, 'a'), join(root, 'b')],
    zone: 'rack-1',
    buckets: ['one'],
  });
  admin = await logIn(store, { user: 'admin', isAdmin: true });
});
after(async () => {
  await store.close();
  await rm(root, { recursive: true });
});

const status = async (): Promise<StoreStatus> => (await admin.call('GET store/status')).json;
const datanode = async () => (await status()).storage!.nodes[0]!;

async function act(action: string, fields: object = {}): Promise<string> {
  const reply = await admin.call('POST store/actions', { action, ...fields, confirm: true });
  return reply.status === 200 ? reply.json.message : `${reply.status} ${reply.json.error.message}`;
}

test('the status has the members, the losses and the balancer', async () => {
  await store.client.put('one', 'k', 'v');
  await eventually('the losses are known', async () => (await status()).losses?.length === 2);
  const { members, losses, storage } = await status();
  const { clockOffsetMs, om, scm, ...member } = members![0]!;
  const { id, address } = store.node;
  const release = (await store.client.admin.status()).nodes![0]!.release!;
  assert.deepEqual(member, { id, address, hasReplied: true, zone: 'rack-1', release });
  assert.equal(typeof clockOffsetMs, 'number');
  for (const group of [om!, scm!]) {
    assert.deepEqual([group.role, group.health, typeof group.lag], ['leader', 'healthy', 'number']);
  }
  assert.deepEqual(
    losses!.map(({ zone, keepsService }) => [zone, keepsService]),
    [
      [null, false],
      ['rack-1', false],
    ],
  );
  assert.equal(storage!.balancer!.moves, 0);
});

test('a freeze, a backup, a scrub and a maintenance show in the status', async () => {
  const [node, startMs] = [store.node.id, Date.now()];
  await act('freeze');
  assert.equal((await status()).isFrozen, true);
  await act('unfreeze');
  assert.equal((await status()).isFrozen, false);

  assert.equal(await act('backup'), 'The metadata is backed up on 1 node');
  assert.ok((await status()).backupMs! >= startMs);

  assert.equal(await act('scrub'), 'The scrub has started on 1 datanode');
  await eventually('the scrub has ended', async () => (await datanode()).scrub?.last !== null);
  assert.equal((await datanode()).scrub!.last!.corrupt, 0);
  assert.equal(await act('cancelScrub', { node }), 'The scrub has stopped on 1 datanode');

  await act('pause', { node, durationMs: 3_600_000 });
  assert.equal(Math.round(((await datanode()).maintenanceUntilMs! - startMs) / 3_600_000), 1);
  await act('resume', { node });
  assert.equal((await datanode()).maintenanceUntilMs, undefined);
});

test('a disk is emptied and used again, but not the last one', async () => {
  const node = store.node.id;
  const [first, second] = (await datanode()).disks.map(({ path }) => ({ node, path }));
  const isEmptying = async () => (await datanode()).disks[0]!.isEmptying;
  await act('emptyDisk', first);
  await eventually('the disk is being emptied', async () => (await isEmptying()) === true);
  assert.match(await act('emptyDisk', second), /^400 The node would have no working disk/);
  await act('keepDisk', first);
  await eventually('the disk is in use', async () => (await isEmptying()) === undefined);
});

test("the status has a webhook's backlog, and not its URL", async (t) => {
  const receiver = createServer((_request, response) => response.writeHead(503).end());
  await new Promise<void>((done) => receiver.listen(0, '127.0.0.1', done));
  t.after(() => receiver.close().closeAllConnections());
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/hidden`;
  await store.client.admin.putWebhook({ name: 'hook', url, maxBacklog: 5 });
  const notifications = [{ id: 'all', webhook: 'hook', events: ['s3:ObjectCreated:*'] }];
  await store.client.updateBucket('one', { set: { notifications } });
  await store.client.put('one', 'k', 'v');
  await eventually('an event waits', async () => (await status()).webhooks?.[0]?.backlog === 1);
  const { oldestMs, ...webhook } = (await status()).webhooks![0]!;
  assert.deepEqual(webhook, { name: 'hook', backlog: 1, maxBacklog: 5, dropped: 0 });
  assert.equal(typeof oldestMs, 'number');
});

test('an action needs an unlimited administrator, a confirmation and its arguments', async () => {
  const freeze = { action: 'freeze', confirm: true };
  for (const limits of [{}, { isAdmin: true, isReadOnly: true }]) {
    const user = await logIn(store, { user: 'admin', ...limits });
    assert.equal(await user.statusOf('POST store/actions', freeze), 403);
  }
  const node = store.node.id;
  for (const fields of [
    { action: 'freeze' },
    { ...freeze, node },
    { action: 'pause', node, durationMs: 8 * 86_400_000, confirm: true },
    { action: 'emptyDisk', node, confirm: true },
  ]) {
    assert.equal(await admin.statusOf('POST store/actions', fields), 400);
  }
  assert.match(await act('scrub', { node: 'nobody' }), /^404 nobody names no node/);
  assert.equal((await status()).isFrozen, false);
});
