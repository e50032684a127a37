import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { ManualRuntime } from '../../../common/manual-runtime.test-support.js';
import { RaftGroupId } from '../../../protocol/ids.js';
import { createPeer } from '../../../protocol/peer.js';
import {
  type InstallSnapshotRequest,
  InstallSnapshotResult,
} from '../../../protocol/server-messages.js';
import type { InstallStreamListener } from '../../../rpc/ratis/server/install-snapshot-sender.js';
import type { PeerStubs } from '../../../rpc/ratis/server/peer-stubs.js';
import { nodeRuntime } from '../../../runtime/index.js';
import { eventually } from '../../../testing/eventually.js';
import { SnapshotSource } from '../snapshot-source.js';
import type { FollowerInstallDependencies } from './follower-install.js';
import { FollowerInstall } from './follower-install.js';
import { SnapshotTransfers } from './snapshot-transfers.js';

const FILES = [{ path: '/sm/snapshot', sizeBytes: 0 }];
const LIMITS = { chunkSizeMaxBytes: 1, requestElementLimit: 1, requestTimeoutMs: 60_000 };
const WITH_SNAPSHOT = {
  stateMachine: { getLatestSnapshot: () => ({ termIndex: { term: 1, index: 7 }, files: FILES }) },
  storage: { stateMachineDirectory: '/sm' },
  fileSystem: { open: async () => ({ close: async () => undefined }) },
  retryCacheStore: { fileFor: async () => undefined },
};

/** A leader whose follower fetches snapshots by itself, or else gets one of a single chunk. */
class Fixture {
  /** The indices of the configurations sent in requests. */
  readonly sentIndices: (number | undefined)[] = [];
  readonly installed: number[] = [];
  readonly time = new ManualRuntime();
  /** What the driver does after each input to the engine. */
  afterInput: (install: FollowerInstall) => void = () => undefined;
  #listener: InstallStreamListener | undefined;
  readonly #install: FollowerInstall;

  constructor(chunksEnabled = false) {
    const { runtime } = this.time;
    const engine = {
      currentTerm: 2,
      lastIndex: 9,
      configuration: { index: 3 },
      onSnapshotFailed: () => undefined,
      onSnapshotTransfer: () => undefined,
      onSnapshotReply: () => undefined,
      onFollowerInstalled: (_peer: string, _epoch: number, index: number) => {
        this.installed.push(index);
      },
    };
    this.changeMembers = (index) => {
      engine.configuration = { index };
    };
    const parts = {
      engine,
      config: {
        engine: { rpcTimeoutMinMs: 100 },
        snapshot: { install: { ...LIMITS, chunksEnabled } },
        rpcRequestTimeoutMs: 1_000,
      },
      log: { startIndex: 8, termAt: () => 2 },
      ...WITH_SNAPSHOT,
      snapshotTransfers: new SnapshotTransfers(runtime),
      meter: { snapshotSent: () => undefined },
      commitInfos: { update: () => undefined },
      logger: { log: () => undefined },
      runtime,
      nowMs: runtime.clock.nowMs,
      submit: (input: () => void) => {
        input();
        this.afterInput(this.#install);
      },
    };
    const stream = {
      send: ({ lastConfiguration }: InstallSnapshotRequest) => {
        this.sentIndices.push(lastConfiguration?.index);
        return true;
      },
      halfClose: () => undefined,
      cancel: () => undefined,
    };
    const stubs = {
      openInstallStream: (listener: InstallStreamListener) => {
        this.#listener = listener;
        return stream;
      },
    };
    const peer = createPeer({ id: 'n2', address: 'n2:1' });
    this.#install = new FollowerInstall(
      parts as unknown as FollowerInstallDependencies,
      peer,
      1,
      stubs as unknown as PeerStubs,
      {
        identity: undefined,
        from: 'n1',
        to: peer.id,
        groupId: RaftGroupId.parse('simulated-group!'),
      },
      new SnapshotSource(parts as never, {} as never),
    );
  }

  changeMembers: (index: number) => void;

  ask(): void {
    this.time.now += 1_000;
    this.#install.start();
  }

  /** Lets all deferred work run, and resolves to the number of requests so far. */
  async requests(): Promise<number> {
    await setImmediate();
    this.time.endTurn();
    await setImmediate();
    return this.sentIndices.length;
  }

  answer(result: InstallSnapshotResult): void {
    this.#listener?.onReply({
      success: true,
      term: 2,
      result,
      body: { kind: 'snapshotIndex', snapshotIndex: 7 },
    } as Parameters<InstallStreamListener['onReply']>[0]);
  }
}

test('a follower that fetches a snapshot receives the configuration that it may cover', () => {
  const f = new Fixture();
  f.ask();
  f.changeMembers(6);
  f.answer(InstallSnapshotResult.SNAPSHOT_INSTALLED);
  assert.deepEqual(f.installed, [], 'the follower knows the members of before only');
  f.ask();
  f.answer(InstallSnapshotResult.ALREADY_INSTALLED);
  assert.deepEqual(f.installed, [7]);
  assert.deepEqual(f.sentIndices, [3, 6]);
});

test('the groups of a server queue to send their snapshots to a follower', async () => {
  const runtime = nodeRuntime();
  const snapshotTransfers = new SnapshotTransfers(runtime);
  const peer = createPeer({ id: 'n2', address: 'n2:1' });
  const asked: number[] = [];
  const installs = [0, 1, 2].map((group) => {
    const parts = {
      engine: { currentTerm: 2, configuration: { index: 3 } },
      config: { snapshot: { install: { chunksEnabled: true } }, rpcRequestTimeoutMs: 60_000 },
      stateMachine: { getLatestSnapshot: () => ({ termIndex: { term: 1, index: 5 }, files: [1] }) },
      retryCacheStore: { fileFor: () => Promise.resolve(undefined) },
      runtime,
      snapshotTransfers,
      nowMs: runtime.clock.nowMs,
    };
    const stream = { send: () => true, halfClose: () => undefined, cancel: () => undefined };
    const stubs = {
      openInstallStream: () => {
        asked.push(group);
        return stream;
      },
    };
    return new FollowerInstall(
      parts as unknown as FollowerInstallDependencies,
      peer,
      1,
      stubs as unknown as PeerStubs,
      {
        identity: undefined,
        from: 'n1',
        to: peer.id,
        groupId: RaftGroupId.parse('simulated-group!'),
      },
      new SnapshotSource(parts as never, {} as never),
    );
  });
  for (const install of installs) install.start();
  await eventually('two groups send', () => asked.length >= 2);
  await setTimeout(20);
  assert.deepEqual(asked, [0, 1]);
  installs[1]?.stop();
  await eventually('the third group sends', () => asked.length >= 3);
  assert.deepEqual(asked, [0, 1, 2]);
  for (const install of installs) install.stop();
});

async function probing(afterInput: Fixture['afterInput']): Promise<Fixture> {
  const f = new Fixture(true);
  f.afterInput = afterInput;
  f.ask();
  assert.equal(await f.requests(), 1);
  return f;
}

test('an appender that is due as a transfer begins starts no second one', async () => {
  const f = await probing((install) => install.start());
  f.answer(InstallSnapshotResult.CONF_MISMATCH);
  assert.equal(await f.requests(), 2);
  f.ask();
  assert.equal(await f.requests(), 2);
});

for (const result of ['IN_PROGRESS', 'SNAPSHOT_EXPIRED'] as const) {
  test(`an appender that is due at the reply ${result} waits for the back-off`, async () => {
    const f = await probing((install) => install.start());
    for (const count of [1, 2]) {
      f.answer(InstallSnapshotResult[result]);
      assert.equal(await f.requests(), count);
      f.ask();
      assert.equal(await f.requests(), count + 1);
    }
  });
}

for (const [when, input] of [
  ['as its transfer begins', 1],
  ['at its last chunk', 2],
] as const) {
  test(`an appender that is replaced ${when} sends nothing more`, async () => {
    let inputs = 0;
    const f = await probing((install) => {
      if (++inputs === input) install.stop();
    });
    f.answer(InstallSnapshotResult.CONF_MISMATCH);
    assert.deepEqual([await f.requests(), f.time.timers], [1, []]);
  });
}

test('a pause while a reply is handled causes no second notification', async () => {
  const f = new Fixture();
  f.afterInput = () => f.ask();
  f.ask();
  f.answer(InstallSnapshotResult.SNAPSHOT_INSTALLED);
  assert.deepEqual([await f.requests(), f.installed], [1, [7]]);
});
