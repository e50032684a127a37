import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { RaftClient } from '#src/client/index.js';
import type { Logger } from '#src/common/logger.js';
import { ConfigurationError } from '#src/config/errors.js';
import { RaftProperties } from '#src/config/raft-properties.js';
import type { RaftOptions } from '#src/config/registry.js';
import { createGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { createPeer } from '#src/protocol/peer.js';
import { MemoryNetwork, MemoryTransport } from '#src/rpc/memory/index.js';
import { nodeRuntime } from '#src/runtime/index.js';
import { RaftServer } from '#src/server/index.js';
import { BaseStateMachine } from '#src/statemachine/index.js';
import type { StateMachineDataApi } from '#src/statemachine/types.js';
import { eventually } from '#src/testing/eventually.js';

class Nothing extends BaseStateMachine {
  override applyTransaction(): Uint8Array {
    return new Uint8Array(0);
  }

  override query(): Uint8Array {
    return new Uint8Array(0);
  }

  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(new Uint8Array(1));
  }

  protected override restore(): void {
    // There is no state.
  }
}

class NothingBeside extends Nothing {
  override get dataApi(): StateMachineDataApi {
    return {
      write: () => Promise.resolve(),
      read: () => Promise.resolve(new Uint8Array(1)),
      flush: () => Promise.resolve(),
      truncate: () => Promise.resolve(),
    };
  }
}

const GROUP = createGroup(RaftGroupId.parse('configuredGroup1'), [
  createPeer({ id: 'n0', address: 'n0:1' }),
]);

function memoryTransport(): MemoryTransport {
  return new MemoryTransport({ runtime: nodeRuntime(), network: new MemoryNetwork() });
}

function createServer(options: RaftOptions, logger?: Logger): RaftServer {
  return RaftServer.create({
    id: 'n0',
    group: GROUP,
    stateMachine: new Nothing(),
    transport: memoryTransport(),
    options,
    ...(logger === undefined ? {} : { logger }),
  });
}

function recorder(): { readonly logger: Logger; readonly warnings: string[] } {
  const warnings: string[] = [];
  const logger: Logger = {
    isEnabled: () => true,
    log: (level, message) => {
      if (level === 'warn') warnings.push(message);
    },
  };
  return { logger, warnings };
}

test('a server warns of unknown settings and suggests the closest known one', () => {
  const { logger, warnings } = recorder();
  createServer({ 'raft.server.rpc.timout.min': '1s' } as RaftOptions, logger);
  assert.equal(warnings.length, 1);
  assert.match(
    warnings[0] ?? '',
    /unknown key raft\.server\.rpc\.timout\.min; did you mean raft\.server\.rpc\.timeout\.min\?/,
  );
});

test('clients that share a configuration warn of unknown settings once', async () => {
  const { logger, warnings } = recorder();
  const properties = RaftProperties.fromEntries([['raft.client.rpc.request.timeot', '1s']]);
  for (let i = 0; i < 2; i++) {
    await RaftClient.create({ group: GROUP, properties, logger }).close();
  }
  assert.deepEqual(warnings, [
    'unknown key raft.client.rpc.request.timeot; did you mean raft.client.rpc.request.timeout?',
  ]);
});

test('options of servers and clients may refer to the environment and to each other', async (t) => {
  process.env['KONTIKI_TEST_MINIMUM'] = '70ms';
  t.after(() => delete process.env['KONTIKI_TEST_MINIMUM']);
  const { properties } = createServer({
    'raft.server.rpc.timeout.min': `\${env.KONTIKI_TEST_MINIMUM}`,
    'raft.server.rpc.timeout.max': `\${raft.server.rpc.timeout.min}`,
    'raft.server.removed.groups.dir': `/x/\${env.KONTIKI_TEST_NOTHING:-removed}`,
  });
  assert.equal(properties.get('raft.server.rpc.timeout.min'), 70);
  assert.equal(properties.get('raft.server.rpc.timeout.max'), 70);
  assert.equal(properties.get('raft.server.removed.groups.dir'), '/x/removed');
  const requestTimeout = { 'raft.client.rpc.request.timeout': `\${env.KONTIKI_TEST_MINIMUM}` };
  await RaftClient.create({ group: GROUP, options: requestTimeout }).close();
});

test('options override the given properties without modifying them', async () => {
  const properties = RaftProperties.from({ 'raft.client.rpc.request.timeout': '1s' });
  const options = { 'raft.client.rpc.request.timeout': 2000 };
  await RaftClient.create({ group: GROUP, properties, options }).close();
  assert.equal(properties.get('raft.client.rpc.request.timeout'), 1000);
  const bad = { 'raft.client.rpc.request.timeout': 'soon' };
  assert.throws(() => RaftClient.create({ group: GROUP, properties, options: bad }), {
    code: 'KONTIKI_CONFIG_INVALID',
    key: 'raft.client.rpc.request.timeout',
  });
});

test('a transport other than GRPC and NETTY must be supplied by the program', () => {
  const options = { 'raft.rpc.type': 'hadoop' };
  const refusal = { code: 'KONTIKI_CONFIG_INVALID', key: 'raft.rpc.type', message: /= HADOOP: / };
  const create = () =>
    RaftServer.create({ id: 'n0', group: GROUP, stateMachine: new Nothing(), options });
  assert.throws(create, refusal);
  const properties = RaftProperties.from(options);
  assert.throws(() => RaftClient.create({ group: GROUP, properties }), refusal);
  assert.doesNotThrow(() => createServer(options));
});

/** Adds the group, applies an entry, removes the group, and returns its snapshot file names. */
async function snapshotsAfterRemoval(options: RaftOptions): Promise<string[]> {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-configured-'));
  const removed = join(directory, 'removed');
  const server = createServer({
    'raft.server.storage.dir': [join(directory, 'storage')],
    'raft.server.removed.groups.dir': removed,
    'raft.server.snapshot.auto.trigger.enabled': true,
    ...options,
  });
  try {
    await server.start();
    const division = server.getDivision(GROUP.groupId);
    await eventually('an entry is applied', () => division.appliedIndex >= 0);
    await server.removeGroup(GROUP.groupId, { deleteDirectory: false, renameDirectory: true });
    const names = readdirSync(removed, { recursive: true, encoding: 'utf8' });
    return names.filter((name) => /snapshot\.\d+_\d+$/.test(name));
  } finally {
    await server.close();
    await rm(directory, { recursive: true, force: true });
  }
}

test('removing a group takes a snapshot according to its own setting', async () => {
  const stop = 'raft.server.snapshot.trigger-when-stop.enabled';
  const remove = 'raft.server.snapshot.trigger-when-remove.enabled';
  assert.equal((await snapshotsAfterRemoval({ [stop]: false })).length, 1);
  assert.deepEqual(await snapshotsAfterRemoval({ [remove]: false }), []);
});

test('an in-memory log rejects a state machine that uses state machine data', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-configured-'));
  const server = RaftServer.create({
    id: 'n0',
    group: GROUP,
    stateMachine: new NothingBeside(),
    transport: memoryTransport(),
    options: { 'raft.server.storage.dir': [directory], 'raft.server.log.use.memory': true },
  });
  await assert.rejects(server.start(), ConfigurationError);
  await server.close();
  await rm(directory, { recursive: true, force: true });
});
