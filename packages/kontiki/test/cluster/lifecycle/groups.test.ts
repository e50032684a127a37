import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { RaftClient } from '#src/client/index.js';
import { KontikiError } from '#src/common/errors.js';
import { AlreadyExistsException } from '#src/protocol/exceptions.js';
import { createGroup, type RaftGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import type { RaftPeer } from '#src/protocol/peer.js';
import { healthOf } from '#src/server/monitoring/health.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

function start(servers: number, groups: number, options = {}): Promise<MiniCluster> {
  return MiniCluster.start({
    servers,
    groups,
    stateMachine: () => new RecordingStateMachine(),
    options,
  });
}

let groupsMade = 0;

function groupOf(peers: readonly RaftPeer[]): RaftGroup {
  const name = `group ${String(groupsMade++).padStart(10, '0')}`;
  return createGroup(RaftGroupId.parse(name), peers);
}

function clientOf(cluster: MiniCluster, group: RaftGroup): RaftClient {
  return RaftClient.create({ group, transport: cluster.transport() });
}

async function addEverywhere(client: RaftClient, group: RaftGroup): Promise<void> {
  for (const peer of group.peers) {
    assert.equal((await client.groupManagement(peer.id).add(group)).success, true);
  }
}

async function listAt(client: RaftClient, id: string): Promise<string[]> {
  const { groupIds } = await client.groupManagement(id).list();
  return groupIds.map((groupId) => groupId.uuid).sort();
}

function uuids(...groups: RaftGroup[]): string[] {
  return groups.map(({ groupId }) => groupId.uuid).sort();
}

async function restartAll(cluster: MiniCluster): Promise<void> {
  await Promise.all(cluster.peers.map((peer) => cluster.stopServer(peer.id)));
  await Promise.all(cluster.peers.map((peer) => cluster.startServer(peer.id)));
}

test('servers started without a group find their groups on disk (M-2)', async () => {
  await using cluster = await start(3, 0);
  const group = groupOf(cluster.peers);
  await using client = clientOf(cluster, group);
  await addEverywhere(client, group);
  await client.io().send(bytes('a'));
  await restartAll(cluster);
  const leader = await cluster.waitForLeader(group);
  assert.deepEqual(
    leader.group.peers.map((peer) => peer.id),
    ['n0', 'n1', 'n2'],
  );
  assert.equal((await client.io().send(bytes('b'))).success, true);
  assert.deepEqual((leader.stateMachine as RecordingStateMachine).applied, ['a', 'b']);
});

test('an added group keeps its members even before its first election', async () => {
  await using cluster = await start(3, 0);
  const group = groupOf(cluster.peers.map((peer, priority) => ({ ...peer, priority })));
  await cluster.server('n0').addGroup(group, true);
  await cluster.restartServer('n0');
  assert.deepEqual(cluster.division('n0', group).group.peers, group.peers);
  for (const id of ['n1', 'n2']) await cluster.server(id).addGroup(group, true);
  await cluster.waitForLeader(group);
});

test('a second group keeps its priorities across a restart', async () => {
  await using cluster = await start(3, 1);
  const group = groupOf(cluster.peers.map((peer, priority) => ({ ...peer, priority })));
  await using client = clientOf(cluster, group);
  await addEverywhere(client, group);
  const check = () => {
    for (const division of cluster.divisions(group)) {
      const priorities = division.group.peers.map((peer) => peer.priority);
      assert.deepEqual(priorities, [0, 1, 2]);
    }
    assert.equal(cluster.divisions(group).length, 3);
  };
  check();
  await cluster.waitForLeader(group);
  await restartAll(cluster);
  check();
  await eventually('the highest one leads', () => cluster.division('n2', group).isLeaderReady);
});

/**
 * Creates groups of these sizes on separate servers, then moves all servers into the chosen one.
 */
async function gather(sizes: readonly number[], chosen: number): Promise<void> {
  const servers = sizes.reduce((sum, size) => sum + size, 0);
  await using cluster = await start(servers, 0);
  let used = 0;
  const groups = sizes.map((size) => {
    used += size;
    return groupOf(cluster.peers.slice(used - size, used));
  });
  for (const group of groups) {
    await using client = clientOf(cluster, group);
    await addEverywhere(client, group);
    await client.io().send(bytes('a'));
  }
  const stays = groups[chosen] as RaftGroup;
  await using client = clientOf(cluster, stays);
  let members = [...stays.peers];
  const free = groups.filter((group) => group !== stays);
  for (const group of free) {
    await using other = clientOf(cluster, group);
    for (const peer of group.peers) {
      const management = other.groupManagement(peer.id);
      const directory = cluster.division(peer.id, group).storageDirectory ?? '';
      assert.ok(existsSync(directory));
      await management.remove(group.groupId, { deleteDirectory: true });
      assert.equal(existsSync(directory), false);
      await management.add(createGroup(stays.groupId, []));
    }
  }
  const joining = free.flatMap((group) => group.peers);
  while (joining.length > 0) {
    // Add as many as remain a minority of the resulting members.
    const step = joining.splice(0, Math.max(1, members.length - 1));
    members = [...members, ...step];
    assert.equal((await client.admin().setConfiguration(members)).success, true);
  }
  await client.io().send(bytes('b'));
  await cluster.waitForAgreement(stays);
  assert.equal(cluster.divisions(stays).length, servers);
  for (const division of cluster.divisions(stays)) {
    assert.deepEqual((division.stateMachine as RecordingStateMachine).applied, ['a', 'b']);
  }
}

for (const sizes of [
  [3, 1, 1],
  [5, 3, 1],
]) {
  for (const chosen of sizes.keys()) {
    test(`the servers of groups of ${sizes} move into group ${chosen}`, () =>
      gather(sizes, chosen));
  }
}

test('adding an existing group fails and leaves it unchanged', async () => {
  await using cluster = await start(1, 1);
  await using client = clientOf(cluster, cluster.group);
  await client.io().send(bytes('a'));
  const before = cluster.division('n0');
  for (const format of [true, false]) {
    const again = client.groupManagement('n0').add(cluster.group, { format });
    await assert.rejects(again, AlreadyExistsException);
  }
  assert.equal(cluster.division('n0'), before);
  assert.equal((await client.io().send(bytes('b'))).success, true);
  assert.deepEqual(await listAt(client, 'n0'), uuids(cluster.group));
});

async function removedGroups(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-removed-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

test('the directory of a removed group can be deleted, moved or kept', async (t) => {
  const removed = await removedGroups(t);
  await using cluster = await start(1, 1, { 'raft.server.removed.groups.dir': removed });
  await using client = clientOf(cluster, cluster.group);
  const management = client.groupManagement('n0');
  const directories: string[] = [];
  const remove = async (options: object) => {
    const group = groupOf(cluster.peers);
    await management.add(group);
    await cluster.waitForLeader(group);
    const directory = cluster.division('n0', group).storageDirectory ?? '';
    directories.push(directory);
    assert.equal((await management.remove(group.groupId, options)).success, true);
    assert.deepEqual(await listAt(client, 'n0'), uuids(cluster.group));
    return group;
  };
  await remove({ deleteDirectory: true });
  const renamed = await remove({ renameDirectory: true });
  const left = await remove({});
  const exist = directories.map((directory) => existsSync(directory));
  assert.deepEqual(exist, [false, false, true]);
  const [moved, ...more] = readdirSync(removed);
  assert.deepEqual(more, []);
  assert.ok(moved?.startsWith(renamed.groupId.uuid), moved);
  await restartAll(cluster);
  // A group left on disk is served again.
  assert.deepEqual(await listAt(client, 'n0'), uuids(cluster.group, left));
});

test('a group that is removed while it is being added leaves nothing behind', async () => {
  await using cluster = await start(1, 0);
  const group = groupOf(cluster.peers);
  const server = cluster.server('n0');
  const added = server.addGroup(group, true);
  while (server.findDivision(group.groupId) === undefined) await Promise.resolve();
  const division = server.getDivision(group.groupId);
  await server.removeGroup(group.groupId, { deleteDirectory: true, renameDirectory: false });
  await added;
  assert.equal(existsSync(division.storageDirectory ?? assert.fail('it was not opened')), false);
});

test('adding a group that is being removed waits until its directory is gone', async () => {
  const stateMachine = () => new TestStateMachine();
  await using cluster = await MiniCluster.start({ servers: 1, groups: 1, stateMachine });
  const server = cluster.server('n0');
  const group = groupOf(cluster.peers);
  await server.addGroup(group, true);
  const gate = (cluster.division('n0', group).stateMachine as TestStateMachine).hold('close');
  const removed = server.removeGroup(group.groupId, {
    deleteDirectory: true,
    renameDirectory: false,
  });
  await eventually('it closes', () => gate.passes === 1);
  const added = server.addGroup(group, true);
  gate.open();
  await Promise.all([removed, added]);
  await cluster.waitForLeader(group);
  assert.ok(existsSync(cluster.division('n0', group).storageDirectory ?? ''));
});

test('each server reports its groups and the commit indices of its peers', async () => {
  await using cluster = await start(3, 1);
  await using client = clientOf(cluster, cluster.group);
  const second = groupOf(cluster.peers);
  await addEverywhere(client, second);
  for (const { id } of cluster.peers) {
    assert.deepEqual(await listAt(client, id), uuids(cluster.group, second));
    for (const { groupId } of [cluster.group, second]) {
      const info = await client.groupManagement(id).info(groupId);
      assert.deepEqual(
        info.group.peers.map((peer) => peer.id),
        ['n0', 'n1', 'n2'],
      );
    }
  }
  for (let i = 0; i < 5; i++) await client.io().send(bytes(`a${i}`));
  const leader = cluster.idOf(await cluster.waitForLeader());
  const [killed = ''] = cluster.peers.map(({ id }) => id).filter((id) => id !== leader);
  await cluster.stopServer(killed);
  const infos = async (id: string) => {
    const { commitInfos } = await client.groupManagement(id).info(cluster.group.groupId);
    return new Map(commitInfos.map(({ server, commitIndex }) => [server.id, commitIndex]));
  };
  const oldMaximum = Math.max(...(await infos(leader)).values());
  for (let i = 0; i < 5; i++) await client.io().send(bytes(`b${i}`));
  await cluster.waitForAgreement();
  for (const id of cluster.servers.keys()) {
    // Servers learn each other's commit indices from their normal traffic.
    const known = await eventually(`${id} knows how far the others are`, async () => {
      const now = await infos(id);
      return [...cluster.servers.keys()].every((live) => (now.get(live) ?? -1) > oldMaximum) && now;
    });
    assert.ok((known.get(killed) ?? -1) <= oldMaximum);
  }
});

test('a disk error while adding a group leaves nothing, and the add can be retried', async () => {
  await using cluster = await start(1, 1);
  const group = groupOf(cluster.peers);
  const server = cluster.server('n0');
  const isOfGroup = (path: string) => path.includes(group.groupId.uuid);
  for (const operation of ['write', 'rename', 'sync', 'list', 'mkdir'] as const) {
    for (const skipped of [0, 1]) {
      let count = 0;
      const outage = cluster.disk('n0').intercept({ operation, path: isOfGroup }, () => {
        if (count++ === skipped) throw Object.assign(new Error('EIO'), { code: 'EIO' });
      });
      const outcome = server.addGroup(group, true).then(
        () => 'added',
        (error: unknown) => error,
      );
      if ((await outcome) !== 'added') {
        assert.ok((await outcome) instanceof KontikiError, `${operation}: ${await outcome}`);
        await server.addGroup(group, true);
      }
      outage.end();
      await server.removeGroup(group.groupId, { deleteDirectory: true, renameDirectory: false });
    }
  }
  assert.deepEqual(server.groupIds, [cluster.group.groupId]);
});

test('a removal that fails on a disk error can be retried', async () => {
  let notifications = 0;
  class Removed extends RecordingStateMachine {
    notifyGroupRemove(): void {
      notifications++;
    }
  }
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine: () => new Removed() });
  const group = groupOf(cluster.peers);
  const server = cluster.server('n0');
  await server.addGroup(group, true);
  const directory = cluster.division('n0', group).storageDirectory ?? '';
  const outage = cluster.disk('n0').fail({ operation: 'rename', path: group.groupId.uuid });
  const how = { deleteDirectory: true, renameDirectory: false };
  await assert.rejects(server.removeGroup(group.groupId, how), {
    code: 'KONTIKI_STORAGE_UNAVAILABLE',
  });
  assert.equal(server.groupIds.length, 2);
  assert.equal(healthOf(server).groups.length, 1);
  await assert.rejects(server.addGroup(group, true), AlreadyExistsException);
  outage.end();
  await server.removeGroup(group.groupId, how);
  assert.equal(existsSync(directory), false);
  assert.deepEqual(server.groupIds, [cluster.group.groupId]);
  assert.equal(notifications, 1);
});

test('a state machine instance cannot be reused for another group', async () => {
  const machines = new Map<string, RecordingStateMachine>();
  const stateMachine = (_id: string, { uuid }: RaftGroupId) => {
    const machine = machines.get(uuid) ?? new RecordingStateMachine();
    machines.set(uuid, machine);
    return machine;
  };
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  const server = cluster.server('n0');
  const group = groupOf(cluster.peers);
  // A failure before the state machine was initialized does not count as a use.
  const outage = cluster.disk('n0').fail({ operation: 'mkdir', path: group.groupId.uuid });
  await assert.rejects(server.addGroup(group, true), { code: 'KONTIKI_STORAGE_UNAVAILABLE' });
  outage.end();
  await server.addGroup(createGroup(group.groupId, []), true);
  const waiting = cluster.division('n0', group);
  await assert.rejects(server.addGroup(group, true), /has served a group before/);
  assert.equal(server.findDivision(group.groupId), waiting);
  assert.equal(waiting.hasLeft, false);
  await server.removeGroup(group.groupId, { deleteDirectory: true, renameDirectory: false });
  await assert.rejects(server.addGroup(group, true), /has served a group before/);
});

test('a state machine may close the server from its shutdown notification', async () => {
  let notifications = 0;
  class Closing extends RecordingStateMachine {
    notifyServerShutdown(): void {
      notifications++;
      void cluster.server('n0').close();
    }
  }
  const cluster: MiniCluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => new Closing(),
  });
  await cluster.close();
  assert.equal(notifications, 1);
});

/** A server that is still opening its second group; `open` releases that state machine. */
async function startingSlowly(options = {}) {
  let isSlow = false;
  let open = (): void => undefined;
  const gate = new Promise<void>((resolve) => {
    open = resolve;
  });
  let starts = 0;
  class Slow extends RecordingStateMachine {
    override async initialize(...context: Parameters<RecordingStateMachine['initialize']>) {
      if (isSlow && ++starts > 1) await gate;
      return super.initialize(...context);
    }
  }
  const stateMachine = () => new Slow();
  const cluster = await MiniCluster.start({ servers: 1, groups: 2, stateMachine, options });
  await cluster.waitForLeader();
  const [, other] = cluster.server('n0').groupIds;
  assert.ok(other !== undefined);
  const directory = cluster.server('n0').getDivision(other).storageDirectory ?? '';
  await cluster.stopServer('n0');
  isSlow = true;
  const started = cluster.startServer('n0');
  await eventually('the second group is being opened', () => starts === 2);
  return { cluster, other, directory, started, open };
}

test('removing a group while its server starts does not affect other groups', async () => {
  const { cluster, other, directory, started, open } = await startingSlowly();
  await using _ = cluster;
  const how = { deleteDirectory: true, renameDirectory: false };
  const removed = cluster.server('n0').removeGroup(other, how);
  open();
  await removed;
  await started;
  assert.equal(existsSync(directory), false);
  assert.equal(cluster.server('n0').isClosed, false);
  assert.equal((await cluster.write(bytes('x'))).success, true);
});

test('removing a starting group whose state machine hangs does not affect others', async () => {
  const options = { 'kontiki.server.close.timeout': 300 };
  const { cluster, other, directory, started, open } = await startingSlowly(options);
  await using _ = cluster;
  const how = { deleteDirectory: true, renameDirectory: false };
  const removed = cluster.server('n0').removeGroup(other, how);
  await new Promise((resolve) => setTimeout(resolve, 500));
  open();
  await removed;
  await started;
  assert.equal(existsSync(directory), false);
  assert.equal((await cluster.write(bytes('x'))).success, true);
});
