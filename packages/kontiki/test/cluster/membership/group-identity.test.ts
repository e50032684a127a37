import assert from 'node:assert/strict';
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { NULL_LOGGER } from '#src/common/logger.js';
import { nodeFileSystem, nodeRuntime } from '#src/runtime/index.js';
import { recoverGroup } from '#src/server/offline/index.js';
import { eventually } from '#src/testing/eventually.js';
import {
  type LooseServer,
  LooseServers,
  peersOf,
  type Rewrite,
} from './loose-servers.test-support.js';

const THREE = 'n0 n1 n2';
const OTHER_HISTORY = /have different histories.*--join/;

/** Waits until all these members have the same identity, and returns it. */
async function identityOf(members: readonly LooseServer[]): Promise<string> {
  const all = () => new Set(members.map(({ division }) => division.identity));
  await eventually('all have an identity', () => !all().has(undefined));
  assert.equal(all().size, 1);
  return [...all()][0]!;
}

const logs = (members: readonly LooseServer[], pattern: RegExp) =>
  eventually(`${pattern} is logged`, () => members.some(({ lines }) => pattern.test(lines.join())));

const stop = (members: readonly LooseServer[]) =>
  Promise.all(members.map(({ server }) => server.close()));

const fileOf = (servers: LooseServers, disk: string) =>
  join(servers.directoryOf(disk), 'current', 'group-identity');

/** Renumbers the claims to and from these hosts, so that they look like members without any. */
function withoutClaims(...hosts: string[]): Rewrite {
  return (message, from, to) => {
    const at = message.indexOf(Buffer.from([0xca, 0x3e]));
    if (at >= 0 && at < 48 && (hosts.includes(from) || hosts.includes(to))) message[at] = 0xda;
  };
}

test('a group keeps the identity that it was formed with; a wiped member learns it', async () => {
  await using servers = await LooseServers.create();
  const first = await servers.startAll(THREE);
  await servers.write(first, 'a');
  const identity = await identityOf(first);
  await stop(first);
  await rm(servers.directoryOf('n2'), { recursive: true });
  const again = await servers.startAll(THREE);
  assert.equal(again[0]!.division.identity, identity);
  assert.equal(await identityOf(again), identity);
  await eventually('n2 has the write', () => again[2]!.applied.includes('a'));
});

test('a member that started alone and the two that list it refuse each other', async () => {
  await using servers = await LooseServers.create();
  const n0 = await servers.start('n0', 'n0');
  await servers.write([n0], 'alone');
  const others = await servers.startAll(THREE, 'n1 n2');
  await servers.write(others, 'others');
  await Promise.all([logs([n0], OTHER_HISTORY), logs(others, OTHER_HISTORY)]);
  assert.notEqual(await identityOf([n0]), await identityOf(others));
  await servers.write([n0], 'still');
  assert.deepEqual([n0.applied, n0.division.currentTerm], [['alone', 'still'], 1]);
  const { notes } = await n0.division.diagnostics();
  assert.match(Object.values(notes).join(), OTHER_HISTORY);
});

test('a directory of a group with the same ids and addresses changes no term', async () => {
  await using servers = await LooseServers.create({ 'raft.server.leaderelection.pre-vote': false });
  const foreign = await Promise.all(['n0', 'n2'].map((id) => servers.start(id, THREE, `b-${id}`)));
  await servers.write(foreign, 'foreign');
  await identityOf(foreign);
  await stop(foreign);
  const own = await servers.startAll(THREE, 'n0 n1');
  await servers.write(own, 'own');
  await identityOf(own);
  const n2 = await servers.start('n2', THREE, 'b-n2');
  const ownTerm = () => Math.max(...own.map(({ division }) => division.currentTerm));
  await eventually('n2 has campaigned in vain', () => n2.division.currentTerm > ownTerm());
  await logs([n2], /refused a request.*different histories/);
  await logs([n2], /a request was refused.*different histories/);
  await servers.write(own, 'more');
  assert.ok(ownTerm() < n2.division.currentTerm);
  assert.equal(n2.division.leaderId, undefined);
  assert.ok(!n2.applied.includes('own'));
});

test('an empty member waits for its own peers, not for the first leader that calls', async () => {
  await using servers = await LooseServers.create();
  const first = await servers.startAll('n0@a0 n1@a1 n2@x', 'n0@a0 n1@a1');
  await servers.write(first, 'first');
  const n2 = await servers.start('n2@x', 'n0@b0 n1@b1 n2@x');
  await Promise.all([[n2], first].map((side) => logs(side, /started with other peers/)));
  assert.equal(n2.division.currentTerm, 0);
  const second = [n2, ...(await servers.startAll('n0@b0 n1@b1 n2@x', 'n0@b0 n1@b1'))];
  await servers.write(second, 'second');
  assert.notEqual(await identityOf(second), await identityOf(first));
  await eventually('n2 has a write', () => n2.applied.length > 0);
  assert.deepEqual(n2.applied, ['second']);
});

test('members that spell the addresses differently form a group, and join it late', async () => {
  await using servers = await LooseServers.create();
  for (const id of ['n0', 'n1', 'n2']) servers.names.set(`${id}.test`, id);
  const n0 = await servers.start('n0', 'n0 n1@n1.test n2@n2.test');
  const n1 = await servers.start('n1', 'n0@n0.test n1 n2@n2.test');
  await servers.write([n0, n1], 'a');
  servers.names.set('N0.other', 'n0').set('n1.other', 'n1');
  await identityOf([n0, n1, await servers.start('n2', 'n0@N0.other n1@n1.other n2')]);
});

test('a server with another history cannot be added, and the error says why', async () => {
  await using servers = await LooseServers.create({ 'raft.server.staging.timeout': 1000 });
  const [n0, n1] = [await servers.start('n0', 'n0'), await servers.start('n1', 'n1')];
  for (const member of [n0, n1]) await servers.write([member], member.server.id);
  await assert.rejects(servers.setPeers([n0], 'n0 n1'), OTHER_HISTORY);
  assert.deepEqual([n1.applied, n1.division.isLeader], [['n1'], true]);
});

test('a group without an identity gets one from a majority', async () => {
  await using servers = await LooseServers.create();
  const first = await servers.startAll(THREE);
  await servers.write(first, 'a');
  const old = await identityOf(first);
  await stop(first);
  for (const id of ['n0', 'n1', 'n2']) await rm(fileOf(servers, id));
  const two = await servers.startAll(THREE, 'n0 n1');
  assert.notEqual(await identityOf(two), old);
  await identityOf([...two, await servers.start('n2', THREE)]);
});

test('a minority that supports identities does not establish one', async () => {
  await using servers = await LooseServers.create();
  servers.rewrite = withoutClaims('n1', 'n2');
  const members = await servers.startAll(THREE);
  for (const value of ['a', 'b', 'c']) await servers.write(members, value);
  await eventually('all have all', () => members.every(({ applied }) => applied.length === 3));
  assert.deepEqual(new Set(members.map(({ division }) => division.identity)), new Set([undefined]));
  servers.rewrite = undefined;
  await identityOf(members);
});

test('members added without identities do not shut out the one that stayed', async () => {
  await using servers = await LooseServers.create();
  const first = await servers.startAll(THREE);
  await identityOf(first);
  servers.rewrite = withoutClaims('n0', 'n1', 'n2', 'n3', 'n4');
  const added = await Promise.all(['n3', 'n4'].map((id) => servers.start(id, '')));
  await servers.setPeers(first, 'n0 n1 n2 n3 n4');
  await servers.setPeers([...first, ...added], 'n0 n3 n4');
  await stop(first.slice(1));
  await servers.write([first[0]!, ...added], 'a');
  await eventually('n0 has the write', () => first[0]!.applied.includes('a'));
  await stop(first);
  servers.rewrite = undefined;
  const identity = await identityOf(added);
  assert.equal(await identityOf([await servers.start('n0', THREE)]), identity);
});

test('a recovery forks the identity: its copies agree, and old members are refused', async () => {
  await using servers = await LooseServers.create();
  const first = await servers.startAll(THREE);
  await servers.write(first, 'a');
  const old = await identityOf(first);
  await stop(first);
  await cp(servers.directoryOf('n0'), servers.directoryOf('copy'), { recursive: true });
  const options = { fs: nodeFileSystem(), runtime: nodeRuntime(), logger: NULL_LOGGER };
  for (const [nowText, disk, peers] of [
    ['1', 'n0', 'n0 mistyped'],
    ['2', 'n0', THREE],
    ['3', 'copy', THREE],
  ] as const) {
    await recoverGroup(servers.directoryOf(disk), peersOf(peers), { ...options, nowText });
  }
  const recovered = [await servers.start('n0', THREE), await servers.start('n1', THREE, 'copy')];
  assert.notEqual(await identityOf(recovered), old);
  await servers.write(recovered, 'b');
  await logs([await servers.start('n2', THREE)], OTHER_HISTORY);
});

test('an identity file of another version, or a corrupted one, is refused by name', async () => {
  await using servers = await LooseServers.create();
  const n0 = await servers.start('n0', 'n0');
  await identityOf([n0]);
  await stop([n0]);
  const file = fileOf(servers, 'n0');
  const text = await readFile(file, 'utf8');
  await writeFile(file, text.replace('"version":1', '"version":2'));
  await assert.rejects(servers.start('n0', 'n0'), { code: 'KONTIKI_UNSUPPORTED_FORMAT', file });
  for (const corrupted of ['', 'null', text.replace('"id":"', '"id":"x')]) {
    await writeFile(file, corrupted);
    await assert.rejects(servers.start('n0', 'n0'), { code: 'KONTIKI_STORAGE_CORRUPTED', file });
  }
});
