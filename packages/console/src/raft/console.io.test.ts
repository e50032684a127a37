import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import { createPeer, ListenError } from 'kontiki';
import { CounterStateMachine, INCREMENT } from 'kontiki/examples';
import { createCertificateAuthority, eventually, MiniCluster } from 'kontiki/testing';
import type { GroupList, GroupReport } from '../api/raft.js';
import type { RaftConsoleOptions } from '../options.js';
import { type RaftConsole, startRaftConsole } from '../start.js';

let cluster: MiniCluster;
let web: RaftConsole;

/** Knows one server, by its address alone. */
function start(options: Partial<RaftConsoleOptions> = {}): Promise<RaftConsole> {
  const peers = [createPeer({ id: 'seed', address: cluster.peer('n0').address })];
  return startRaftConsole({ peers, timeoutMs: 30_000, ...options });
}

before(async () => {
  cluster = await MiniCluster.start({
    rpc: 'grpc',
    groups: 2,
    stateMachine: () => new CounterStateMachine(),
    options: { 'raft.server.staging.timeout': 60_000 },
  });
  web = await start({ allowChanges: true, allowedHosts: ['Console.Test'] });
});

after(async () => {
  await web.close();
  await cluster.close();
});

async function call(route: string, body?: unknown, headers: object = {}, to = web) {
  const [method, path] = route.split(' ');
  const all = {
    authorization: `Bearer ${to.token}`,
    'content-type': 'application/json',
    ...headers,
  };
  const sent = request({
    host: '127.0.0.1',
    port: to.port,
    method,
    path,
    headers: all,
    agent: false,
  });
  sent.end(typeof body === 'string' ? body : JSON.stringify(body));
  const [reply] = (await once(sent, 'response')) as [IncomingMessage];
  const content = await text(reply);
  const json = reply.headers['content-type']?.includes('json') ? JSON.parse(content) : undefined;
  return { status: reply.statusCode, headers: reply.headers, content, json };
}

function until<Data>(route: string, holds: (data: Data) => boolean): Promise<Data> {
  let last: unknown;
  return eventually(
    () => `${holds}: ${JSON.stringify(last)}`,
    async () => {
      await sleep(100);
      const { status, json } = await call(route);
      last = json;
      return status === 200 && holds(json) && json;
    },
  );
}

const group = () => cluster.group.groupId.uuid;
const untilGroup = (holds: (report: GroupReport) => boolean) =>
  until(`GET /api/raft/group?id=${group()}`, holds);

/** An election on a busy machine may get in the way of one attempt. */
async function act(action: object, isDone = (_report: GroupReport) => false): Promise<void> {
  await eventually(JSON.stringify(action), async () => {
    if (isDone(await untilGroup(({ leader }) => leader !== null))) return true;
    const body = { group: group(), confirm: true, ...action };
    return (await call('POST /api/raft/actions', body)).status === 200;
  });
}

test('data needs a login, and a session ends with the logout', async () => {
  for (const route of ['GET /api/raft/groups', 'GET /api/raft/events', 'POST /api/raft/actions']) {
    for (const authorization of ['', 'Bearer wrong']) {
      const { status, json } = await call(route, undefined, { authorization });
      assert.deepEqual([status, json.error.code], [401, 'KONTIKI_CONSOLE_LOGIN_REQUIRED']);
    }
  }
  const { json, headers } = await call('POST /api/session', { token: web.token });
  assert.equal(headers['set-cookie'], undefined);
  const session = { authorization: `Bearer ${json.session}` };
  assert.equal((await call('GET /api/raft/groups', undefined, session)).status, 200);
  assert.equal((await call('DELETE /api/session', undefined, session)).status, 200);
  assert.equal((await call('GET /api/raft/groups', undefined, session)).status, 401);
});

test('a foreign host name or origin is refused, even with the token', async () => {
  const statusWith = async (headers: object) =>
    (await call('GET /api/raft/groups', undefined, headers)).status;
  for (const host of [
    'other.test',
    'localhost.other.test',
    '127.0.0.1.other.test',
    'a@localhost',
  ]) {
    assert.equal(await statusWith({ host }), 403, host);
    assert.equal((await call('GET /', undefined, { host })).status, 403, host);
  }
  for (const host of ['localhost:1', '[::1]:1', 'console.test']) {
    assert.equal(await statusWith({ host }), 200, host);
  }
  for (const origin of ['null', 'http://other.test', `http://127.0.0.1:${web.port + 1}`]) {
    assert.equal(await statusWith({ origin }), 403, origin);
  }
  assert.equal(await statusWith({ 'sec-fetch-site': 'same-site' }), 403);
  assert.equal(await statusWith({ origin: web.url, 'sec-fetch-site': 'same-origin' }), 200);
});

test('the page comes with a strict policy, and no other file is served', async () => {
  const { content, headers } = await call('GET /');
  assert.match(content, /<script type="module" src="app.js">/);
  assert.match(
    String(headers['content-security-policy']),
    /^default-src 'none'; script-src 'self';/,
  );
  assert.equal((await call('GET /app.js')).status, 200);
  assert.equal((await call('GET /../index.js')).status, 404);
});

test('bad input is refused with its cause', async () => {
  const refusal = async (...args: Parameters<typeof call>) => {
    const { status, json } = await call(...args);
    return `${status} ${json.error.message}`;
  };
  const snapshot = { group: group(), action: 'snapshot', member: 'n0' };
  assert.match(await refusal('POST /api/raft/actions', snapshot), /^400 "confirm" is missing/);
  assert.match(await refusal('POST /api/raft/actions', '{'), /^400 The body is not JSON/);
  assert.match(await refusal('POST /api/session', {}, { 'content-type': 'text/plain' }), /^400/);
  assert.match(await refusal('POST /api/session', { token: 'x'.repeat(66_000) }), /^413/);
  assert.match(await refusal('GET /api/raft/groups?limit=1001'), /^400 "limit" is not valid/);
  assert.match(await refusal('GET /api/raft/group?id=none'), /^404/);
  await assert.rejects(start({ token: 'short' }), /16 to 256/);
  await assert.rejects(start({ port: web.port }), ListenError);
});

test('by default it changes nothing, and it limits failed logins', async () => {
  await using other = await start();
  const action = { group: group(), action: 'snapshot', member: 'n0', confirm: true };
  const { status, json } = await call('POST /api/raft/actions', action, {}, other);
  assert.equal(status, 403);
  assert.match(json.error.message, /--allow-changes/);
  const attempts = Array.from({ length: 12 }, () =>
    call('POST /api/session', { token: 'no' }, {}, other),
  );
  const statuses = (await Promise.all(attempts)).map((reply) => reply.status).sort();
  assert.deepEqual(statuses, [...Array(10).fill(401), 429, 429]);
});

test('it serves HTTPS, and takes a renewed certificate', async () => {
  const authority = createCertificateAuthority('console');
  const issue = (commonName: string) => {
    const issued = authority.issue({ commonName, ipAddresses: ['127.0.0.1'] });
    return { cert: issued.certificatePem, key: issued.keyPem };
  };
  await using secure = await start({ https: issue('first') });
  const servedName = async () => {
    const sent = get(`${secure.url}/api/info`, { ca: authority.certificatePem, agent: false });
    const [reply] = (await once(sent, 'response')) as [IncomingMessage];
    const { subject } = (reply.socket as TLSSocket).getPeerCertificate();
    assert.equal(await text(reply), '{"kind":"raft"}');
    return subject.CN;
  };
  assert.equal(await servedName(), 'first');
  secure.updateHttps(issue('second'));
  assert.equal(await servedName(), 'second');
});

test('one address leads to all groups and servers', async () => {
  const list = await until<GroupList>('GET /api/raft/groups', ({ servers, groups }) => {
    const ids = (items: readonly { id: string }[]) => items.map(({ id }) => id).join();
    return (
      ids(servers) === 'n0,n1,n2' && groups.every(({ members }) => ids(members) === 'n0,n1,n2')
    );
  });
  const expected = cluster.groups.map(({ groupId }) => groupId.uuid).sort();
  assert.deepEqual(list.groups.map(({ id }) => id).sort(), expected);
  const page: GroupList = (await call('GET /api/raft/groups?offset=1&limit=1')).json;
  assert.deepEqual([page.matches, page.groups.length], [2, 1]);
  const found: GroupList = (await call(`GET /api/raft/groups?search=${group()}`)).json;
  assert.deepEqual(
    found.groups.map(({ id }) => id),
    [group()],
  );
});

test('the actions change the group, and the timeline records them', async () => {
  await using client = cluster.client();
  await client.io().send(INCREMENT);
  await untilGroup(({ members }) => (members[1]?.appliedIndex ?? 0) > 0);
  await act({ action: 'snapshot', member: 'n1' });
  await untilGroup(({ members }) => (members[1]?.snapshotIndex ?? -1) > 0);
  await act({ action: 'transferLeadership', member: 'n1' });
  const { id, address } = await cluster.startNewServer();
  const has = (report: GroupReport) => report.members.some((member) => member.id === id);
  await act({ action: 'addMember', member: id, address }, has);
  await untilGroup((report) => report.members.at(-1)?.role !== null && has(report));
  await act({ action: 'removeMember', member: id }, (report) => !has(report));
  const { events } = await untilGroup((report) => !has(report));
  const texts = events.map((event) => event.text);
  for (const expected of [
    'Transferred leadership to n1',
    'n3 joined as a voter',
    'n3 left the group',
  ]) {
    assert.ok(texts.includes(expected), `${expected} in ${texts}`);
  }
});

test('the others stay in view when the only given server stops', async () => {
  await cluster.stopServer('n0');
  const report = await untilGroup(
    ({ members, leader, health }) =>
      members[0]?.role === null && leader !== null && health === 'error',
  );
  assert.ok(report.findings.some(({ what, next }) => what.startsWith('n0 at') && next !== ''));
  await until<GroupList>(
    'GET /api/raft/groups',
    ({ servers, counts }) => servers[0]?.error !== null && counts.error === 2,
  );
});
