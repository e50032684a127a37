import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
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
import type { FollowerInstallDependencies } from './follower-install.js';
import { FollowerInstall } from './follower-install.js';
import { SnapshotTransfers } from './snapshot-transfers.js';

/** A leader whose follower fetches snapshots by itself. */
class Fixture {
  /** The indices of the configurations sent in requests. */
  readonly sentIndices: (number | undefined)[] = [];
  readonly installed: number[] = [];
  #nowMs = 0;
  #listener: InstallStreamListener | undefined;
  readonly #install: FollowerInstall;

  constructor() {
    const engine = {
      currentTerm: 2,
      lastIndex: 9,
      configuration: { index: 3 },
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
        snapshot: { install: { chunksEnabled: false } },
        rpcRequestTimeoutMs: 1_000,
      },
      log: { startIndex: 8, termAt: () => 2 },
      stateMachine: {},
      meter: { snapshotSent: () => undefined },
      commitInfos: { update: () => undefined },
      logger: { log: () => undefined },
      runtime: nodeRuntime(),
      nowMs: () => this.#nowMs,
      submit: (input: () => void) => input(),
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
      () => undefined,
    );
  }

  changeMembers: (index: number) => void;

  ask(): void {
    this.#nowMs += 1_000;
    this.#install.start();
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
      () => undefined,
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
