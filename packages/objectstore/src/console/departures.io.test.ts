/** Requests whose browsers leave while the console waits for the OM or the SCM (O-38d). */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, before, type TestContext, test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { eventually } from 'kontiki/testing';
import type { RunningConsole } from 'kontiki-console';
import type { AuditEvent } from '../model/audit.js';
import { type EmbeddedStore, startObjectStore } from '../node/embedded.js';
import { startConsole } from '../node/front-ends/console.js';
import type { Connections } from '../rpc/control/connections.js';
import { Stall } from '../rpc/control/stall.test-support.js';
import { storeSourceOf } from './index.js';
import { type ConsoleUser, logIn } from './session.test-support.js';

let store: EmbeddedStore;
let running: RunningConsole;
let admin: ConsoleUser;
let count = 0;
const events: AuditEvent[] = [];

before(async () => {
  store = await startObjectStore();
  running = await startConsole(
    { port: 0, allowChanges: true },
    {
      client: store.client.admin.cluster,
      logger: NULL_LOGGER,
      s3EndpointFor: undefined,
      audit: (event) => void events.push(event),
    },
  );
  const served = { client: store.client, node: { consoleUrl: running.url } };
  admin = await logIn(served, { user: 'admin', isAdmin: true });
});
after(async () => {
  await running.close();
  await store.close();
});

interface Request {
  /** The call that fails until the browser has left. */
  readonly stalled: string;
  readonly line: string;
  readonly body?: object | string;
}

function stallAt(t: TestContext, method: string): Stall {
  const stall = new Stall(method);
  const { connections } = store.client.admin.cluster;
  const send = connections.send.bind(connections);
  t.mock.method(connections, 'send', (...args: Parameters<Connections['send']>) =>
    stall.attempt(args[1], () => send(...args)),
  );
  return stall;
}

/** Sends a request, and disconnects once it waits. */
async function leaveDuring(stall: Stall, { line, body = '' }: Omit<Request, 'stalled'>) {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  const head = [
    `${line.replace(' ', ' /api/store/')} HTTP/1.1`,
    `Host: 127.0.0.1:${running.port}`,
    `Authorization: Bearer ${admin.session}`,
    'Content-Type: application/json',
    `Content-Length: ${text.length}`,
  ];
  const socket = connect(running.port, '127.0.0.1').resume();
  socket.write(`${head.join('\r\n')}\r\n\r\n${text}`);
  await eventually('the request waits', () => stall.hasBegun);
  await once(socket.end(), 'close');
}

/** Runs `later` between the browser's departure and the end of the stall. */
async function abandon(t: TestContext, request: Request, later: () => Promise<unknown>) {
  const stall = stallAt(t, request.stalled);
  events.length = 0;
  await leaveDuring(stall, request);
  await later();
  stall.end();
  return await eventually('the request has ended', () => events[0]);
}

const enableVersioning = (bucket: string) =>
  store.client.updateBucket(bucket, { set: { versioning: 'enabled' } });

async function newBucket(): Promise<string> {
  const bucket = `bucket-${++count}`;
  await store.client.createBucket(bucket);
  await enableVersioning(bucket);
  await store.client.put(bucket, 'k', 'older');
  return bucket;
}

const WRITES: Record<string, (bucket: string) => Request | Promise<Request>> = {
  upload: (bucket) => ({
    stalled: 'commitKey',
    line: `PUT object?bucket=${bucket}&key=k&replace=true`,
    body: 'abandoned',
  }),
  deletion: (bucket) => ({ stalled: 'deleteKeys', line: `DELETE object?bucket=${bucket}&key=k` }),
  'deletion before its login is checked': (bucket) => ({
    stalled: 'lookup',
    line: `DELETE object?bucket=${bucket}&key=k`,
  }),
  'emptying of a bucket': (bucket) => ({
    stalled: 'listVersions',
    line: 'POST objects',
    body: { action: 'empty', bucket },
  }),
  async 'restore of a version'(bucket) {
    const { versionId } = await store.client.put(bucket, 'k', 'restored');
    const body = { action: 'restore', bucket, key: 'k', versionId };
    return { stalled: 'copyKey', line: 'POST object', body };
  },
  async rename(bucket) {
    // The deletion names the ETag of the copied version, so only the same bytes are in danger.
    await admin.call('PUT store/object', { bucket, key: 'k', replace: true }, Buffer.from('newer'));
    const body = { action: 'rename', bucket, key: 'k', to: 'moved' };
    return { stalled: 'deleteKeys', line: 'POST object', body };
  },
};

for (const [name, requestIn] of Object.entries(WRITES)) {
  test(`an abandoned ${name} leaves a later version alone`, async (t) => {
    const bucket = await newBucket();
    const upload = { bucket, key: 'k', replace: true };
    await abandon(t, await requestIn(bucket), async () =>
      assert.equal(await admin.statusOf('PUT store/object', upload, Buffer.from('newer')), 200),
    );
    await eventually('both requests have ended', () => events.length === 2);
    assert.equal(`${await store.client.getBytes(bucket, 'k')}`, 'newer');
    assert.deepEqual(events.map(({ statusCode }) => statusCode).sort(), [200, 499]);
  });
}

test('an abandoned change of a setting leaves a later one alone', async (t) => {
  const bucket = await newBucket();
  const { revision } = (await admin.call('GET store/settings', { bucket })).json.versioning;
  const change = { action: 'setVersioning', versioning: 'suspended' };
  const body = { bucket, revision, change, confirm: true };
  await abandon(t, { stalled: 'updateBucket', line: 'POST settings', body }, () =>
    enableVersioning(bucket),
  );
  assert.equal((await store.client.getBucket(bucket)).versioning, 'enabled');
});

test('an abandoned change of a policy leaves a later one alone', async (t) => {
  const policyOf = (Effect: string) => ({
    Version: '2012-10-17',
    Statement: [{ Effect, Action: 's3:GetObject', Resource: 'arn:aws:s3:::*' }],
  });
  const { om } = store.client.admin.cluster;
  const deny = () =>
    om.call('putPolicy', { name: 'readers', text: JSON.stringify(policyOf('Deny')) });
  await deny();
  const body = { action: 'setPolicy', name: 'readers', text: JSON.stringify(policyOf('Allow')) };
  await abandon(t, { stalled: 'putPolicy', line: 'POST users', body }, deny);
  assert.match((await om.call('getPolicy', { name: 'readers' })).text, /Deny/);
});

test('an abandoned unfreeze leaves a later freeze alone', async (t) => {
  const body = { action: 'unfreeze', confirm: true };
  await abandon(t, { stalled: 'setFrozen', line: 'POST actions', body }, () =>
    store.client.admin.freeze(),
  );
  assert.equal((await store.client.admin.status()).storage?.isFrozen, true);
});

test('a sign-out and the removal of a node continue without their browser', async (t) => {
  const { cluster } = store.client.admin;
  const source = storeSourceOf(cluster, { presign: undefined, autoEncrypt: false });
  const browser = { address: undefined, isSecure: false, isGone: () => true };
  const account = await source.authenticate(admin.key, 60_000, browser);
  const send = t.mock.method(cluster.connections, 'send');
  // Only the user of a provider has sessions in the OM, so the result does not matter.
  await Promise.allSettled([account!.signOut!()]);
  assert.ok(send.mock.calls.some(({ arguments: given }) => given[1]?.method === 'changeSessions'));
  await assert.rejects(account!.changeNode('unknown', 'remove'), { reason: 'NotFound' });
  await assert.rejects(account!.changeNode('unknown', 'decommission'), { reason: 'Unavailable' });
});

test('the status that browsers share does not end with the browser that asked first', async (t) => {
  const stall = stallAt(t, 'listContainers');
  await leaveDuring(stall, { line: 'GET status' });
  const reply = admin.call('GET store/status');
  stall.end();
  assert.notEqual((await reply).json.storage, null);
});
