import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER, nodeRuntime, prometheusText, RaftProperties } from 'kontiki';
import { findFreePorts } from 'kontiki/testing';
import { nodeAddressOf } from '../model/address.js';
import type { GroupApi } from '../rpc/api/group-api.js';
import type { Heartbeat } from '../rpc/api/heartbeat-api.js';
import type { ScmApi } from '../rpc/api/scm-api.js';
import { LeaderClient } from '../rpc/control/leader-client.js';
import { machineFileSystem } from '../rpc/file-system.js';
import type { ServiceRole } from '../rpc/role.js';
import { startScm } from './index.js';

const clusterId = randomUUID();
const datanode = { id: randomUUID(), address: '127.0.0.1:9854' };

const beat = (fields: Partial<Heartbeat> = {}): Heartbeat => ({
  node: datanode,
  startId: 'first',
  disks: [{ id: 'd', path: '/d', capacityBytes: 2e9, freeBytes: 1e9, usedBytes: 0 }],
  pipelines: [],
  replicas: [],
  isFullReport: true,
  removedContainerIds: [],
  closeContainerIds: [],
  syncs: [],
  failedSyncs: [],
  bytesWritten: 0,
  bytesRead: 0,
  ...fields,
});

/** SCM members with real Raft and databases. Control calls reach them in process. */
async function startGroup(t: TestContext, size: number) {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-scm-'));
  const founders = (await findFreePorts(size)).map((port) => ({
    id: randomUUID(),
    address: nodeAddressOf(`127.0.0.1:${port}`, 'scmRaft'),
  }));
  const running = new Map<string, ServiceRole>();
  const failures: Error[] = [];
  const runtime = nodeRuntime();
  const connections: ConstructorParameters<typeof LeaderClient>[0]['connections'] = {
    localAddress: undefined,
    send: (address, request) => (running.get(address) ?? [...running.values()][0]!).handle(request),
  };
  const start = async (node: (typeof founders)[number]): Promise<void> => {
    const scm = await startScm({
      ...{ node, clusterId, founders, connections, runtime },
      directory: join(folder, node.id),
      fileSystem: machineFileSystem(),
      bindHost: '127.0.0.1',
      tls: undefined,
      raft: RaftProperties.from({}),
      logger: NULL_LOGGER,
      onFailure: (error) => void failures.push(error),
      settings: { pipelinesPerNode: 1, silentAfterMs: 120_000, staleAfterMs: 120_000 },
    });
    running.set(node.address, scm);
  };
  t.after(async () => {
    await Promise.all([...running.values()].map((scm) => scm.close()));
    await rm(folder, { recursive: true });
    assert.deepEqual(failures, []);
  });
  for (const node of founders) await start(node);
  const members = founders.map(({ address }) => address);
  const options = { service: 'scm' as const, clusterId, members, connections, runtime };
  const client = new LeaderClient<ScmApi & GroupApi>(options);
  const restartLeader = async (): Promise<void> => {
    const { leaderId } = await client.call('getMembers', {});
    const node = founders.find(({ id }) => id === leaderId)!;
    await running.get(node.address)!.close();
    await start(node);
  };
  return { client, running, restartLeader };
}

for (const size of [1, 3]) {
  test(`a group of ${size} keeps its state when the leader restarts`, async (t) => {
    const { client, restartLeader } = await startGroup(t, size);
    const first = await client.call('heartbeat', beat());
    const [create] = first.commands;
    assert.ok(create?.kind === 'createPipeline');
    const pipelines = [{ id: create.pipeline.id, isLeader: true }];
    await client.call('heartbeat', beat({ pipelines }));
    const { containers } = await client.call('writableContainers', {});
    assert.deepEqual(containers[0], { containerId: 1, pipeline: containers[1]!.pipeline });
    const { firstLocalId } = await client.call('reserveBlockIds', { count: 10 });
    await client.call('deleteBlocks', { blocks: [{ containerId: 1, localId: 7 }] });

    await restartLeader();
    const partial = await client.call('heartbeat', beat({ pipelines, isFullReport: false }));
    assert.ok(partial.term > first.term);
    assert.deepEqual([partial.needsFullReport, partial.commands], [true, []]);
    let { commands } = await client.call('heartbeat', beat({ pipelines }));
    // A deletion that is not in memory goes out with the first heartbeat after its load.
    for (let beats = 0; commands.length === 0 && beats < 1000; beats++) {
      await new Promise((resolve) => setTimeout(resolve, 10));
      ({ commands } = await client.call('heartbeat', beat({ pipelines })));
    }
    assert.ok(commands[0]?.kind === 'deleteBlocks');
    assert.deepEqual(commands[0].deletions[0], { sequence: 1, localIds: [7] });
    const next = await client.call('reserveBlockIds', { count: 1 });
    assert.ok(next.firstLocalId >= firstLocalId + 10);
  });
}

test('the log command and malformed arguments are refused, and metrics are exported', async (t) => {
  const { client, running } = await startGroup(t, 1);
  await client.call('heartbeat', beat());
  const scm = [...running.values()][0]!;
  const call = (method: string, args: unknown) =>
    scm.handle({ service: 'scm', method, args, requestId: 'r' });
  for (const method of ['update', 'tick', 'constructor']) {
    await assert.rejects(call(method, { term: 99, changes: [] }), { reason: 'NotSupported' });
  }
  for (const [method, args] of [
    ['heartbeat', beat({ node: { ...datanode, address: 'not an address' } })],
    ['setReplicas', { replicas: 4 }],
    ['reserveBlockIds', { count: 0 }],
    ['deleteBlocks', null],
  ] as const) {
    await assert.rejects(call(method, args), { reason: 'InvalidArgument' });
  }
  await assert.rejects(call('removeNode', { nodeId: randomUUID() }), { reason: 'NoSuchNode' });
  const metrics = prometheusText(scm.raft.metrics.list());
  assert.match(metrics, /^objectstore_scm_healthy_nodes\S* 1$/m);
});
