import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { createConfigurationEntry, createStateMachineEntry } from '#src/proto/wire/index.js';
import type { LogEntry } from '#src/proto/wire/types.js';
import { createConfiguration } from '#src/protocol/configuration.js';
import {
  type InstallSnapshotRequest,
  InstallSnapshotResult,
  type SnapshotChunk,
} from '#src/protocol/server-messages.js';
import type { TermIndex } from '#src/protocol/term-index.js';
import type { InstallSnapshotAnswer } from '#src/rpc/ratis/server/handler.js';
import type { Division } from '#src/server/division/division.js';
import { eventually } from '#src/testing/eventually.js';
import { Gate } from '#src/testing/gate.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

class SavingStateMachine extends RecordingStateMachine {
  protected override restore(content: Uint8Array): void {
    this.applied.splice(0, this.applied.length, ...text(content).split(','));
  }
}

const TERM = 50;
const CONTENT = bytes('a,b,c');
const DIGEST = new Uint8Array(createHash('md5').update(CONTENT).digest());

/** Loads snapshots slowly, and serves no queries until it is done. */
class SlowStateMachine extends SavingStateMachine {
  readonly loading = new Gate();
  isWhole = true;

  override pause(): void {
    this.isWhole = false;
    this.loading.close();
  }

  override async reinitialize(): Promise<void> {
    await this.loading.pass();
    await super.reinitialize();
    this.isWhole = true;
  }

  override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    assert.ok(this.isWhole, 'asked while there is no state');
    return super.query(message);
  }
}

/** The last server of a cluster, contacted only by the test, which acts as its leader n1. */
async function lonelyFollower(
  t: TestContext,
  options = {},
  stateMachine = () => new SavingStateMachine(),
): Promise<[MiniCluster, Division]> {
  const cluster = await MiniCluster.start({
    stateMachine,
    options: {
      'raft.server.rpc.timeout.min': '20s',
      'raft.server.rpc.timeout.max': '30s',
      'raft.server.rpc.first-election.timeout.min': '20s',
      'raft.server.rpc.first-election.timeout.max': '30s',
      ...options,
    },
  });
  t.after(() => cluster.close());
  return [cluster, cluster.division('n0')];
}

function ask(division: Division, request: InstallSnapshotRequest): Promise<InstallSnapshotAnswer> {
  return new Promise((resolve, reject) => {
    division.installSnapshot(request, (error, answer) => {
      if (answer === undefined) reject(error);
      else resolve(answer);
    });
  });
}

/** Sends entries as the leader. */
function append(
  division: Division,
  entries: LogEntry[],
  leaderCommit: number,
  { leaderTerm = TERM, previous }: { leaderTerm?: number; previous?: TermIndex | undefined } = {},
): Promise<void> {
  return new Promise((resolve, reject) => {
    const { term: previousTerm, index: previousIndex } = previous ?? {};
    const leader = { requestorId: 'n1', replyId: 'n0', callId: 1, leaderTerm, leaderCommit };
    const raftGroupId = division.groupId.bytes;
    const rest = { initializing: false, commitInfos: [], spanContext: undefined };
    division.appendEntries(
      { ...leader, ...rest, previousTerm, previousIndex, raftGroupId, entries },
      {
        onReply: ({ result }) => (result === 0 ? resolve() : reject(new Error(`result ${result}`))),
        onFailure: reject,
        pause: () => undefined,
        resume: () => undefined,
      },
    );
  });
}

function request(
  cluster: MiniCluster,
  body: InstallSnapshotRequest['body'],
  fields: Partial<InstallSnapshotRequest> = {},
): InstallSnapshotRequest {
  return {
    requestorId: 'n1',
    replyId: 'n0',
    groupId: cluster.group.groupId,
    callId: 0,
    leaderTerm: TERM,
    body,
    lastConfiguration: undefined,
    ...fields,
  };
}

/** Each chunk holds one byte of the file. */
function chunk(requestIndex: number, requestId = 'r1', snapshotIndex = 30): SnapshotChunk {
  const done = requestIndex === CONTENT.length - 1;
  return {
    kind: 'chunk',
    requestId,
    requestIndex,
    termIndex: { term: 4, index: snapshotIndex },
    fileChunks: [
      {
        filename: `sm/snapshot.4_${snapshotIndex}`,
        totalSizeBytes: 0,
        fileDigest: DIGEST,
        chunkIndex: requestIndex,
        offsetBytes: requestIndex,
        data: CONTENT.subarray(requestIndex, requestIndex + 1),
        done,
      },
    ],
    totalSizeBytes: CONTENT.length,
    done,
  };
}

async function sendAll(cluster: MiniCluster, division: Division, requestId: string) {
  const answers: InstallSnapshotAnswer[] = [];
  for (let i = 0; i < CONTENT.length; i++) {
    answers.push(await ask(division, request(cluster, chunk(i, requestId))));
  }
  return answers;
}

test('chunks in order are acknowledged one by one, and the last one installs', async (t) => {
  const [cluster, division] = await lonelyFollower(t);
  const answers = await sendAll(cluster, division, 'r1');
  answers.forEach((answer, i) => {
    assert.equal(answer.result, InstallSnapshotResult.SUCCESS);
    assert.equal(answer.success, true);
    assert.deepEqual(answer.body, { kind: 'requestIndex', requestIndex: i });
  });
  assert.deepEqual((division.stateMachine as SavingStateMachine).applied, ['a', 'b', 'c']);
  assert.equal(division.appliedIndex, 30);
  assert.equal(division.commitIndex, 30);
  // The reply has the follower's term from before it adopted the leader's.
  assert.equal(answers[0]?.term, 0);
  const again = await sendAll(cluster, division, 'r2');
  for (const answer of again) {
    assert.equal(answer.result, InstallSnapshotResult.ALREADY_INSTALLED);
  }
});

test('a chunk out of order ends the transfer, and the next transfer starts over', async (t) => {
  const [cluster, division] = await lonelyFollower(t);
  await ask(division, request(cluster, chunk(0)));
  await assert.rejects(ask(division, request(cluster, chunk(2))), { code: 'RAFT_IO' });
  const answer = await ask(division, request(cluster, chunk(1)));
  assert.equal(answer.result, InstallSnapshotResult.SNAPSHOT_EXPIRED);
  assert.equal(answer.success, false);
  const answers = await sendAll(cluster, division, 'r2');
  assert.equal(answers.at(-1)?.result, InstallSnapshotResult.SUCCESS);
  assert.equal(division.appliedIndex, 30);
});

test('H-24: chunks of an older transfer or term do not mix with the current one', async (t) => {
  const [cluster, division] = await lonelyFollower(t);
  const { SNAPSHOT_EXPIRED, SUCCESS } = InstallSnapshotResult;
  await ask(division, request(cluster, chunk(0, 'old')));
  await ask(division, request(cluster, chunk(0, 'new')));
  const late = await ask(division, request(cluster, chunk(1, 'old')));
  assert.equal(late.result, SNAPSHOT_EXPIRED);
  const other = { leaderTerm: TERM + 1 };
  const newer = await ask(division, request(cluster, chunk(1, 'new'), other));
  assert.equal(newer.result, SNAPSHOT_EXPIRED);
  for (let i = 0; i < CONTENT.length; i++) {
    const answer = await ask(division, request(cluster, chunk(i, 'third'), other));
    assert.equal(answer.result, SUCCESS);
  }
});

test('H-10: the configuration of a deposed leader is not adopted', async (t) => {
  const [cluster, division] = await lonelyFollower(t);
  const { peers } = cluster;
  const cur = { voters: peers.slice(0, 2), listeners: [] };
  const lastConfiguration = createConfiguration(cur, undefined, 25);
  await ask(division, request(cluster, chunk(0)));
  const old = { leaderTerm: TERM - 1, lastConfiguration };
  const refused = await ask(division, request(cluster, chunk(0, 'r2'), old));
  assert.equal(refused.result, InstallSnapshotResult.NOT_LEADER);
  assert.deepEqual(refused.body, { kind: 'requestIndex', requestIndex: 0 });
  assert.equal(division.configuration?.cur.voters.length, 3);
  await ask(division, request(cluster, chunk(0, 'r3'), { lastConfiguration }));
  assert.equal(division.configuration?.cur.voters.length, 2);
  await cluster.restartServer('n0');
  assert.deepEqual(cluster.division('n0').configuration?.index, 25);
});

test('the other mode gets CONF_MISMATCH, and no mode means the local one', async (t) => {
  const [cluster, division] = await lonelyFollower(t);
  const notice = { kind: 'notification', firstAvailable: { term: 1, index: 5 } } as const;
  for (const body of [notice, undefined]) {
    const answer = await ask(division, request(cluster, body));
    assert.deepEqual(answer, {
      success: false,
      term: 0,
      result: InstallSnapshotResult.CONF_MISMATCH,
      body: { kind: 'snapshotIndex', snapshotIndex: 0 },
      acceptsRetryCache: body === undefined,
    });
  }
});

test('request ids and file names that escape the directory are refused', async (t) => {
  const [cluster, division] = await lonelyFollower(t);
  await assert.rejects(ask(division, request(cluster, chunk(0, '../x'))), { code: 'RAFT_IO' });
  const fileChunks = chunk(0).fileChunks.map((one) => ({ ...one, filename: 'sm/../../x' }));
  const evil = { ...chunk(0), fileChunks };
  const refused = { code: 'KONTIKI_SNAPSHOT_TRANSFER' };
  await assert.rejects(ask(division, request(cluster, evil)), refused);
});

const NOTIFIED = { 'raft.server.log.appender.install.snapshot.enabled': false };

test('a state machine with no snapshot to fetch reports that', async (t) => {
  const [cluster, division] = await lonelyFollower(t, NOTIFIED);
  const notice = (index: number) =>
    ask(division, request(cluster, { kind: 'notification', firstAvailable: { term: 1, index } }));
  const answer = await notice(5);
  assert.equal(answer.result, InstallSnapshotResult.SNAPSHOT_UNAVAILABLE);
  assert.deepEqual(answer.body, { kind: 'snapshotIndex', snapshotIndex: 0 });
});

test('a state machine is notified of the next snapshot, whatever it returned before', async (t) => {
  class Careless extends SavingStateMachine {
    readonly answers: unknown[] = [null, 'none', { index: 5 }, undefined];

    notifyInstallSnapshotFromLeader(): Promise<undefined> {
      return Promise.resolve(this.answers.shift() as undefined);
    }
  }
  const [cluster, division] = await lonelyFollower(t, NOTIFIED, () => new Careless());
  const { answers } = division.stateMachine as Careless;
  const body = { kind: 'notification', firstAvailable: { term: 1, index: 5 } } as const;
  const results: number[] = [];
  await eventually('it was told of all', async () => {
    results.push((await ask(division, request(cluster, body))).result);
    return answers.length === 0 && results.at(-1) === InstallSnapshotResult.SNAPSHOT_UNAVAILABLE;
  });
  assert.equal(division.failure, undefined);
});

test('a follower that is loading a fetched snapshot reports that to the leader', async (t) => {
  class Fetching extends SlowStateMachine {
    async notifyInstallSnapshotFromLeader(): Promise<TermIndex> {
      const termIndex = { term: TERM, index: 20 };
      await this.saveSnapshot(CONTENT, termIndex);
      return termIndex;
    }
  }
  const [cluster, division] = await lonelyFollower(t, NOTIFIED, () => new Fetching());
  const machine = division.stateMachine as Fetching;
  const body = { kind: 'notification', firstAvailable: { term: TERM, index: 20 } } as const;
  const notice = () => ask(division, request(cluster, body));
  const answers = [notice(), notice()];
  await eventually('it loads', () => {
    if (machine.loading.passes === 0) answers.push(notice());
    return machine.loading.passes > 0;
  });
  assert.equal((await notice()).result, InstallSnapshotResult.IN_PROGRESS);
  machine.loading.open();
  await Promise.all(answers);
  assert.equal((await notice()).result, InstallSnapshotResult.ALREADY_INSTALLED);
  assert.deepEqual(machine.applied, ['a', 'b', 'c']);
});

test('a division that closes during a transfer replies and removes the files', async (t) => {
  const [cluster, division] = await lonelyFollower(t);
  await ask(division, request(cluster, chunk(0)));
  const root = division.storageDirectory ?? '';
  assert.equal(readdirSync(join(root, 'tmp')).length, 1);
  const pending = ask(division, request(cluster, chunk(1)));
  const closed = division.close();
  await pending.catch((error: Error) => assert.match(error.message, /closing/));
  await closed;
  assert.deepEqual(readdirSync(join(root, 'tmp')), []);
  await assert.rejects(ask(division, request(cluster, chunk(2))), /not ready|state|NEW|CLOS/);
});

test('a read during an installation sees the state of the snapshot', async (t) => {
  const [cluster, division] = await lonelyFollower(t, {}, () => new SlowStateMachine());
  const machine = division.stateMachine as SlowStateMachine;
  const installed = sendAll(cluster, division, 'r1');
  await eventually('it loads', () => machine.loading.passes > 0);
  const read = division.submitClientRequest(
    cluster.request(bytes('all'), {}, { kind: 'staleRead', minIndex: -1 }),
  );
  machine.loading.open();
  const reply = await read;
  assert.equal(reply.exception, undefined);
  assert.equal(text(reply.message), 'a,b,c');
  assert.equal((await installed).at(-1)?.result, InstallSnapshotResult.SUCCESS);
});

test('a follower that is loading a snapshot reports that before another one is sent', async (t) => {
  const [cluster, division] = await lonelyFollower(t, {}, () => new SlowStateMachine());
  const machine = division.stateMachine as SlowStateMachine;
  const installed = sendAll(cluster, division, 'r1');
  await eventually('it loads', () => machine.loading.passes > 0);
  const { result } = await ask(division, request(cluster, undefined));
  assert.equal(result, InstallSnapshotResult.IN_PROGRESS);
  machine.loading.open();
  await installed;
  const after = await ask(division, request(cluster, undefined));
  assert.equal(after.result, InstallSnapshotResult.CONF_MISMATCH);
});

test('the configuration of a snapshot survives a restart, whatever the log had', async (t) => {
  const [cluster, division] = await lonelyFollower(t);
  const three = createConfiguration({ voters: cluster.peers, listeners: [] }, undefined, 0);
  const cur = { voters: cluster.peers.slice(0, 2), listeners: [] };
  const two = createConfiguration(cur, undefined, 1);
  // The follower has the change but does not know that it is committed.
  const entries = [three, two].map((one) => createConfigurationEntry(TERM, one));
  await append(division, entries, 0);
  const fields = { lastConfiguration: two };
  for (let i = 0; i < CONTENT.length; i++) {
    await ask(division, request(cluster, chunk(i), fields));
  }
  assert.equal(division.appliedIndex, 30);
  await cluster.restartServer('n0');
  const { configuration } = cluster.division('n0');
  assert.deepEqual([configuration?.index, configuration?.cur.voters.length], [1, 2]);
});

test('a partial snapshot is removed once the log has passed it', async (t) => {
  const [cluster, division] = await lonelyFollower(t);
  const sides = { voters: cluster.peers, listeners: [] };
  await ask(division, request(cluster, chunk(0, 'r1', 2)));
  const temporary = join(division.storageDirectory ?? '', 'tmp');
  assert.equal(readdirSync(temporary).length, 1);
  let index = 0;
  const next = () => {
    const entry = createConfigurationEntry(TERM, createConfiguration(sides, undefined, index));
    const previous = index === 0 ? undefined : { term: TERM, index: index - 1 };
    return append(division, [entry], index++, { previous });
  };
  while (index < 4) await next();
  await eventually('its files are gone', async () => {
    await next();
    return readdirSync(temporary).length === 0;
  });
  // The leader keeps sending chunks, and must not get a failure.
  const { result } = await ask(division, request(cluster, chunk(1, 'r1', 2)));
  assert.equal(result, InstallSnapshotResult.ALREADY_INSTALLED);
});

for (const isComplete of [false, true]) {
  const what = isComplete ? 'a snapshot' : 'a part of a snapshot';
  test(`a configuration that came with ${what} and was lost does not come back`, async (t) => {
    const [cluster, division] = await lonelyFollower(t);
    const [first, second, third] = cluster.peers;
    assert.ok(first !== undefined && second !== undefined && third !== undefined);
    const all = (index: number) =>
      createConfiguration({ voters: cluster.peers, listeners: [] }, undefined, index);
    const others = createConfiguration({ voters: [first], listeners: [] }, undefined, 35);
    await append(division, [createConfigurationEntry(TERM, all(0))], 0);
    const chunks = isComplete ? CONTENT.length : 1;
    for (let i = 0; i < chunks; i++) {
      await ask(division, request(cluster, chunk(i), { lastConfiguration: others }));
    }
    assert.equal(division.configuration?.index, 35);
    // The next leader never had that change, and has a different entry at its index.
    const previous = isComplete ? { term: 4, index: 30 } : { term: TERM, index: 0 };
    const entry = createConfigurationEntry(TERM + 1, all(previous.index + 1));
    await append(division, [entry], 0, { leaderTerm: TERM + 1, previous });
    assert.equal(division.configuration?.cur.voters.length, 3);
    // Nor has the leader after it, and nothing in the log contradicts that configuration any more.
    const write = createStateMachineEntry({
      term: TERM + 2,
      index: previous.index + 1,
      clientId: new Uint8Array(16),
      callId: 1,
      type: 0,
      data: undefined,
      logData: bytes('w'),
    });
    await append(division, [write], 0, { leaderTerm: TERM + 2, previous });
    await cluster.restartServer('n0');
    assert.equal(cluster.division('n0').configuration?.cur.voters.length, 3);
  });
}
