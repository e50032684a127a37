/**
 * Each test breaks a group in one way, and expects exactly the matching `kontiki doctor` findings.
 */
import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Cause, Finding } from '../inspect/finding.js';
import { createGroup } from '../protocol/group.js';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer, type RaftPeer } from '../protocol/peer.js';
import { GrpcTransport } from '../rpc/grpc/index.js';
import type { RpcTransport } from '../rpc/transport.js';
import { createCertificateAuthority } from '../runtime/certificates.js';
import { nodeRuntime } from '../runtime/index.js';
import { RaftServer, type RaftServerOptions } from '../server/index.js';
import { eventually } from '../testing/eventually.js';
import { MiniCluster } from '../testing/mini-cluster.js';
import { ProcessCluster } from '../testing/process/index.js';
import { bytes, RecordingStateMachine } from '../testing/recording-state-machine.js';
import { TestStateMachine } from '../testing/test-state-machine.js';
import { freePorts, kontiki, temporaryFolder } from './cli.test-support.js';
import type { Diagnosis } from './commands/doctor.js';

const GROUP = RaftGroupId.parse('02511d47-d67c-49a3-9011-abb3109a44c1');
const OTHER_GROUP = RaftGroupId.parse('02511d47-d67c-49a3-9011-abb3109a44c2');
const TIMEOUT_MS = 120_000;

/** The first leader is elected quickly, and stays even on a busy machine. */
const LASTING = {
  'raft.server.rpc.first-election.timeout.min': 150,
  'raft.server.rpc.first-election.timeout.max': 300,
  'raft.server.rpc.timeout.min': 30_000,
  'raft.server.rpc.timeout.max': 60_000,
  'raft.server.leaderelection.leader.step-down.wait-time': 60_000,
};

type Seen = readonly [cause: Cause, member: string | null];

/** Findings that a slow test machine can cause in a healthy group. */
const SPEED_CAUSES: readonly Cause[] = ['slowDisk', 'slowWrites'];

async function diagnose(peers: readonly RaftPeer[], args: readonly string[]): Promise<Diagnosis> {
  const list = peers.map(({ id, address }) => `${id}:${address}`).join(',');
  const { out, err } = await kontiki('doctor', '--json', '--peers', list, ...args);
  assert.match(out, /^\{/, err);
  return JSON.parse(out) as Diagnosis;
}

/**
 * Polls until exactly these findings appear, in this order. A busy machine may cause other findings
 * or a leader change for a while.
 */
async function finds(
  expected: readonly Seen[] | (() => Promise<readonly Seen[]>),
  peers: readonly RaftPeer[],
  ...args: readonly string[]
): Promise<readonly Finding[]> {
  let wanted = '';
  let last: readonly Finding[] = [];
  return await eventually(
    () => `${wanted}; found was ${JSON.stringify(last, undefined, 2)}`,
    async () => {
      const awaited = typeof expected === 'function' ? await expected() : expected;
      wanted = JSON.stringify(awaited);
      const isExpected = ({ cause, member }: Finding): boolean =>
        awaited.some(([one, whose]) => one === cause && whose === member);
      const { findings } = await diagnose(peers, ['--seconds', '0', ...args]);
      last = findings.filter((one) => isExpected(one) || !SPEED_CAUSES.includes(one.cause));
      const seen = last.map(({ cause, member }) => [cause, member]);
      return JSON.stringify(seen) === wanted && last;
    },
    TIMEOUT_MS,
  );
}

/** Starts three servers in this process, each with its own options. */
async function serveThree(
  t: TestContext,
  fieldsOf: (id: string, peers: readonly RaftPeer[]) => Partial<RaftServerOptions>,
): Promise<readonly RaftPeer[]> {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-doctor-'));
  const ports = await freePorts(3);
  const peers = ports.map((port, i) => createPeer({ id: `n${i}`, address: `127.0.0.1:${port}` }));
  const servers = peers.map(({ id }) =>
    RaftServer.create({
      id,
      group: createGroup(GROUP, peers),
      stateMachine: new RecordingStateMachine(),
      options: { ...LASTING, 'raft.server.storage.dir': [join(folder, id)] },
      ...fieldsOf(id, peers),
    }),
  );
  // In this order: a server must not lose its files while it runs.
  t.after(async () => {
    await Promise.all(servers.map((server) => server.close()));
    await rm(folder, { recursive: true, force: true });
  });
  await Promise.all(servers.map((server) => server.start()));
  return peers;
}

function cluster(): Promise<MiniCluster> {
  const stateMachine = () => new TestStateMachine();
  return MiniCluster.start({ stateMachine, rpc: 'grpc', options: LASTING });
}

/** A healthy cluster and one of its followers. */
async function clusterWithFollower(): Promise<readonly [MiniCluster, string]> {
  const group = await cluster();
  await group.waitForLeader();
  await group.write(bytes('x'));
  const [follower] = group.followers();
  assert.ok(follower !== undefined);
  return [group, group.idOf(follower)];
}

test('no findings for a healthy group', async () => {
  await using group = await cluster();
  await group.write(bytes('x'));
  await finds([], group.peers);
});

test('no majority', async () => {
  const [made, follower] = await clusterWithFollower();
  await using group = made;
  const leader = group.idOf(await group.waitForLeader());
  // Stop the leader, so that the remaining member cannot believe that it leads.
  await group.stopServer(leader);
  await group.stopServer(follower);
  const lost = [leader, follower].sort();
  const [majority, , first] = await finds(
    [['noMajority', null], ['noLeader', null], ...lost.map((id) => ['unreachable', id] as const)],
    group.peers,
  );
  assert.match(majority?.what ?? '', /1 of 3 voters/);
  assert.match(first?.next ?? '', /^start /);
});

test('a member that was started for another group', async (t) => {
  const peers = await serveThree(t, (id, all) =>
    id === 'n2' ? { group: createGroup(OTHER_GROUP, all) } : {},
  );
  const [finding] = await finds([['wrongGroup', 'n2']], peers);
  assert.match(finding?.what ?? '', new RegExp(OTHER_GROUP.uuid));
});

test('a full disk', async () => {
  const [made, follower] = await clusterWithFollower();
  await using group = made;
  group.disk(follower).fill(0);
  await group.write(bytes('x'.repeat(1000)));
  const [finding] = await finds([['fullDisk', follower]], group.peers);
  assert.match(finding?.next ?? '', /^free disk space/);
  const list = group.peers.map(({ id, address }) => `${id}:${address}`).join(',');
  const { code, out, err } = await kontiki('status', '--peers', list);
  assert.match(
    out,
    new RegExp(`^${follower} +STOPPED .* stopped serving the group: .*ENOSPC`, 'm'),
  );
  assert.deepEqual([code, err.includes(`${follower} stopped serving`)], [1, true]);
});

test('an expired certificate', async (t) => {
  const authority = createCertificateAuthority('authority');
  const tlsOf = (commonName: string, days: number) => {
    const ipAddresses = ['127.0.0.1'];
    const { certificatePem, keyPem } = authority.issue({ commonName, ipAddresses, days });
    return {
      trustCertificates: authority.certificatePem,
      certificateChain: certificatePem,
      privateKey: keyPem,
      mutual: true,
    };
  };
  // No server starts with an expired certificate: this transport has one expire while in use.
  const [grpc, tls] = [new GrpcTransport(), tlsOf('n1', -1)];
  const transport: RpcTransport = {
    createChannel: (target, options) => grpc.createChannel(target, { ...options, tls }),
    createServer: (options) => grpc.createServer({ ...options, tls }),
  };
  const peers = await serveThree(t, (id) => ({
    tls: { default: tlsOf(id, 1) },
    ...(id === 'n1' ? { transport } : {}),
  }));
  const folder = await temporaryFolder(t);
  const own = tlsOf('operator', 1);
  const files = [
    ['--tls-ca', own.trustCertificates],
    ['--tls-cert', own.certificateChain],
    ['--tls-key', own.privateKey],
  ] as const;
  const options = await Promise.all(
    files.map(async ([option, content]) => {
      const path = join(folder, option.slice(2));
      await writeFile(path, content);
      return [option, path];
    }),
  );
  await finds([['certificateExpired', 'n1']], peers, ...options.flat());
});

test('a slow disk', async () => {
  const [made, follower] = await clusterWithFollower();
  await using group = made;
  group.disk(follower).delay(150, { changesOnly: true });
  // A write before each poll, so that the finding does not depend on one sample.
  const [finding] = await finds(async () => {
    await group.write(bytes('x'));
    return [['slowDisk', follower]];
  }, group.peers);
  assert.match(finding?.what ?? '', /is slow: a write takes \d+ ms/);
});

test('a frozen member', async () => {
  await using group = await ProcessCluster.start({ stateMachine: 'counter', tls: false });
  const leader = await group.waitForLeader();
  const [frozen = ''] = group.peers.map(({ id }) => id).filter((id) => id !== leader);
  group.freezeServer(frozen);
  await finds([['frozen', frozen]], group.peers, '--timeout', '2');
});

test('a wrong clock', async (t) => {
  const runtime = nodeRuntime();
  const clock = { nowMs: runtime.clock.nowMs, wallTimeMs: () => Date.now() + 3_600_000 };
  const peers = await serveThree(t, (id) =>
    id === 'n2' ? { runtime: { ...runtime, clock } } : {},
  );
  const [finding] = await finds([['clock', 'n2']], peers);
  assert.match(finding?.what ?? '', /3600 s ahead/);
});

test('a follower that lags because its state machine is slow', async () => {
  const [made, follower] = await clusterWithFollower();
  await using group = made;
  const { stateMachine } = group.division(follower);
  assert.ok(stateMachine instanceof TestStateMachine);
  stateMachine.hold('applyTransaction');
  await Promise.all(Array.from({ length: 1100 }, () => group.write(bytes('x'))));
  const [finding] = await finds([['laggingFollower', follower]], group.peers);
  assert.match(finding?.what ?? '', /its state machine applies them slowly/);
});

test('a member that was started with another peer list, and has no entries', async (t) => {
  // The leader must not list n0, or it would replicate the right configuration to it. And n0 must
  // not elect itself, or it would have a history of its own.
  const absent = createPeer({ id: 'n9', address: `127.0.0.1:${await freePorts(1)}` });
  const peers = await serveThree(t, (id, all) => ({
    group: createGroup(GROUP, id === 'n0' ? [...all.slice(0, 1), absent] : all.slice(1)),
  }));
  const [finding] = await finds([['mismatchedPeers', 'n0']], peers);
  assert.match(finding?.next ?? '', /^it has no entries yet: start n0 with the same --peers/);
});

test('members that were started with different peer lists, and each formed a group', async (t) => {
  const peers = await serveThree(t, (id, all) => ({
    group: createGroup(GROUP, id === 'n0' ? all.slice(0, 1) : all.slice(1)),
  }));
  const [finding] = await finds([['splitGroup', 'n0']], peers);
  assert.match(finding?.next ?? '', /decide whose data to keep.*--join/);
});

test('a corrupt log in the files of a member that does not start', async () => {
  const [made, follower] = await clusterWithFollower();
  await using group = made;
  await group.waitForAgreement();
  await group.stopServer(follower);
  const directory = join(group.directoryOf(follower), group.group.groupId.uuid);
  const current = join(directory, 'current');
  const name = (await readdir(current)).find((one) => one.startsWith('log_')) ?? '';
  const content = await readFile(join(current, name));
  content[12] = (content[12] ?? 0) ^ 0xff;
  await writeFile(join(current, name), content);
  await assert.rejects(group.startServer(follower));
  const [finding] = await finds(
    [
      ['damagedLog', null],
      ['unreachable', follower],
    ],
    group.peers,
    ...['--storage', directory],
  );
  assert.match(finding?.next ?? '', /start it with --join, and add it again/);
});

test('a member that is partitioned from the others and lags', async () => {
  const stateMachine = () => new TestStateMachine();
  await using group = await MiniCluster.start({ stateMachine, rpc: 'grpc' });
  await group.waitForLeader();
  const [lost = ''] = group.followers().map((follower) => group.idOf(follower));
  group.isolate(lost);
  await Promise.all(Array.from({ length: 1100 }, () => group.write(bytes('x'))));
  const findings = await finds(async (): Promise<readonly Seen[]> => {
    const leader = group.idOf(await group.waitForLeader());
    // The isolated member fails to reach both peers, and the leader fails to reach it.
    const cuts = group.peers.flatMap(({ id }) => {
      const times = id === lost ? 2 : id === leader ? 1 : 0;
      return Array.from({ length: times }, () => ['cutOff', id] as const);
    });
    return [...cuts, ['laggingFollower', lost]];
  }, group.peers);
  assert.match(findings.at(-1)?.what ?? '', /entries behind.*cannot reach it/);
});
