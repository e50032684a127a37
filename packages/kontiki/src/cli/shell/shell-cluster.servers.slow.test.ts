/**
 * The Ratis shell commands on a running group (spec: shell 3); `interop` compares them with Ratis'
 * own.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { LASTING_LEADER } from '../../testing/cluster/leader-helpers.test-support.js';
import { eventually } from '../../testing/eventually.js';
import { MiniCluster } from '../../testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '../../testing/recording-state-machine.js';
import { kontiki } from '../cli.test-support.js';
import { processIo } from '../console-io.js';
import { takeGenericOptions } from './generic-options.js';
import { SESSION_OPTIONS } from './shell-command.js';
import { parseShellOptions } from './shell-options.js';
import { ShellSession } from './shell-session.js';

/** Keeps its texts in snapshots. */
class SavingStateMachine extends RecordingStateMachine {
  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(bytes(this.applied.join(',')));
  }
}

async function start(servers = 3): Promise<MiniCluster> {
  const cluster = await MiniCluster.start({
    servers,
    rpc: 'grpc',
    // The shell waits long before it looks for another leader.
    options: { ...LASTING_LEADER, 'raft.server.snapshot.creation.gap': 1 },
    stateMachine: () => new SavingStateMachine(),
  });
  await cluster.waitForLeader();
  return cluster;
}

function addressOf(cluster: MiniCluster, id: string): string {
  return cluster.peers.find((peer) => peer.id === id)?.address ?? assert.fail(`no ${id}`);
}

/** Runs a command on the group and returns its output. */
async function run(cluster: MiniCluster, ...words: string[]): Promise<string> {
  // A removed member only knows an old configuration.
  const { group } = await cluster.waitForLeader();
  const known = new Set(group.peers.map(({ id }) => id));
  const members = cluster.peers.filter(({ id }) => known.has(id));
  const peers = members.map(({ address }) => address).join(',');
  const { code, out, err } = await kontiki('sh', ...words, '-peers', peers);
  assert.equal(code, 0, out + err);
  return out;
}

/** A member that does not lead, and its address. */
async function followerOf(cluster: MiniCluster): Promise<[id: string, address: string]> {
  const leader = cluster.idOf(await cluster.waitForLeader());
  const { id } = cluster.peers.find((peer) => peer.id !== leader) ?? assert.fail('no follower');
  return [id, addressOf(cluster, id)];
}

test('election transfer makes the member at an address the leader', async () => {
  await using cluster = await start();
  const [id, address] = await followerOf(cluster);
  const out = await run(cluster, 'election', 'transfer', '-address', address, '-timeout', '30');
  assert.match(out, new RegExp(`^Transferring leadership to peer ${id} with address ${address}\n`));
  await eventually(`${id} leads`, () => cluster.isLeader(id));
});

test('election pause stops a member from becoming leader, and resume allows it again', async () => {
  await using cluster = await start();
  const [id, address] = await followerOf(cluster);
  await run(cluster, 'election', 'pause', '-address', address);
  await run(cluster, 'peer', 'setPriority', '-addressPriority', `${address}|2`);
  // The leader now keeps trying to transfer leadership to it.
  for (let i = 0; i < 50; i++) await cluster.write(bytes('a'));
  assert.equal(cluster.isLeader(id), false);
  await run(cluster, 'election', 'resume', '-address', address);
  await eventually(`${id} leads`, () => cluster.isLeader(id));
});

test('election stepDown makes the leader step down', async () => {
  await using cluster = await start();
  const { currentTerm } = await cluster.waitForLeader();
  assert.equal(await run(cluster, 'election', 'stepDown'), 'Step down leader successfully\n');
  assert.ok((await cluster.waitForLeader()).currentTerm > currentTerm);
});

test('group list and group info print what the servers know of a group', async () => {
  await using cluster = await start(1);
  for (const text of ['a', 'b', 'c']) await cluster.write(bytes(text));
  const snapshot = await cluster.division('n0').takeSnapshot(1, 0);
  const address = addressOf(cluster, 'n0');
  const { groupId } = cluster.group;
  assert.equal(
    await run(cluster, 'group', 'list', '-peerId', 'n0'),
    `The peerId n0 (server ${address}) is in 1 groups, and the groupIds is: [${groupId}]`,
  );
  const positionIn = (info: string, name: string) =>
    Number(new RegExp(`^${name} \\{\n  term: 1\n  index: (\\d+)\n\\}`, 'm').exec(info)?.[1]);
  // A metadata entry with the commit index may still be in flight.
  const info = await eventually('all is applied', async () => {
    const text = await run(cluster, 'group', 'info');
    const names = ['applied', 'committed', 'lastEntry'];
    const [applied, committed, last = -1] = names.map((name) => positionIn(text, name));
    return applied === committed && committed === last && last >= snapshot && text;
  });
  assert.ok(info.startsWith(`group id: ${groupId.uuid}\nleader info: n0(${address})\n\n[server {`));
  assert.equal(positionIn(info, 'lastSnapshot'), snapshot);
});

test('peer add and peer remove change the members, peer setPriority the leader', async () => {
  await using cluster = await start();
  const [follower] = await followerOf(cluster);
  const { id, address } = await cluster.startNewServer();
  await run(cluster, 'peer', 'add', '-peerId', id, '-address', address);
  const ids = [...cluster.peers.map((peer) => peer.id), id];
  await cluster.members.waitFor(ids);
  await run(cluster, 'peer', 'remove', '-peerId', follower);
  await cluster.members.waitFor(ids.filter((one) => one !== follower));
  await run(cluster, 'peer', 'setPriority', '-addressPriority', `${address}|2`);
  await eventually(`${id} leads`, () => cluster.isLeader(id));
});

test('peer add waits for a server that is still starting', async () => {
  await using cluster = await start();
  const { id, address } = await cluster.startNewServer();
  await cluster.stopServer(id);
  const adding = run(cluster, 'peer', 'add', '-peerId', id, '-address', address);
  // A leader gives up on an unresponsive new member within a second.
  await sleep(3000);
  await Promise.all([adding, cluster.startServer(id)]);
  await cluster.members.waitFor([...cluster.peers.map((peer) => peer.id), id]);
});

test('peer add explains how to add a former member again', async () => {
  await using cluster = await start();
  const [id, address] = await followerOf(cluster);
  await run(cluster, 'peer', 'remove', '-peerId', id);
  await eventually(`${id} knows that it left`, () => cluster.division(id).hasLeft);
  const others = cluster.peers.filter((peer) => peer.id !== id).map((peer) => peer.address);
  const words = ['peer', 'add', '-peerId', id, '-address', address, '-peers', others.join(',')];
  const { code, out } = await kontiki('sh', ...words);
  assert.notEqual(code, 0);
  assert.match(out, new RegExp(`: ${id}; .*: empty its directory and start it with --join\n$`));
});

test('the stale configuration of a replaced server that comes back is not used', async () => {
  await using cluster = await start();
  const [replaced, address] = await followerOf(cluster);
  await cluster.stopServer(replaced);
  const { id, address: newAddress } = await cluster.startNewServer();
  await run(cluster, 'peer', 'add', '-peerId', id, '-address', newAddress);
  await run(cluster, 'peer', 'remove', '-peerId', replaced);
  await cluster.startServer(replaced);
  const members = [...cluster.peers.map((peer) => peer.id), id].filter((one) => one !== replaced);
  // The replaced server is asked first.
  const others = cluster.peers.filter((peer) => peer.id !== replaced);
  const peers = [address, ...others.map((peer) => peer.address)].join(',');
  for (const words of [
    ['peer', 'remove', '-peerId', replaced],
    ['peer', 'setPriority', '-addressPriority', `${newAddress}|1`],
    ['election', 'transfer', '-address', newAddress, '-timeout', '30'],
  ]) {
    const { code, out, err } = await kontiki('sh', ...words, '-peers', peers);
    assert.equal(code, 0, out + err);
    await cluster.members.waitFor(members);
  }
});

test('a concurrent configuration change is not overwritten', async () => {
  await using cluster = await start();
  const peers = cluster.peers.map((peer) => peer.address).join(',');
  const context = { io: processIo(), generic: takeGenericOptions([]).generic };
  const args = parseShellOptions(SESSION_OPTIONS, ['-peers', peers]);
  await using session = await ShellSession.open(context, args, true);
  const { id, address } = await cluster.startNewServer();
  await run(cluster, 'peer', 'add', '-peerId', id, '-address', address);
  await assert.rejects(session.setMembers(session.voters.slice(1)), /members have changed since/);
  await cluster.members.waitFor([...cluster.peers.map((peer) => peer.id), id]);
});

test('snapshot create takes a snapshot on the given server, or on any one', async () => {
  await using cluster = await start();
  for (let i = 0; i < 20; i++) await cluster.write(bytes(`w${i}`));
  await cluster.waitForAgreement();
  const [follower] = await followerOf(cluster);
  const latestOf = (ids: readonly string[]) =>
    ids.flatMap((id) => cluster.division(id).stateMachine.getLatestSnapshot() ?? []);
  for (const [ids, words] of [
    [[follower], ['-peerId', follower]],
    [['n0', 'n1', 'n2'], []],
  ] as const) {
    const out = await run(cluster, 'snapshot', 'create', ...words);
    const index = Number(out.split(' ').at(-1));
    const taken = latestOf(ids).find(({ termIndex }) => termIndex.index === index);
    assert.ok(existsSync(taken?.files[0]?.path ?? ''), out);
  }
});
