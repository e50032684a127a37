import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startNode } from '../../index.js';
import { reservePorts } from '../ports.js';

const GROUPS = [
  'raft.grpc.server.worker-group.size',
  'raft.grpc.client.worker-group.size',
  'raft.netty.dataStream.server.worker-group.size',
];

for (const [settings, expected] of [
  [{}, undefined],
  [{ portThreads: 0 }, '0'],
]) {
  const what = expected === undefined ? 'leaves its threads to the load' : 'fixes its threads';
  test(`a node with the datanode settings ${JSON.stringify(settings)} ${what}`, async () => {
    const directory = await mkdtemp(join(tmpdir(), 'kontiki-port-threads-'));
    const ports = await reservePorts();
    try {
      const address = `127.0.0.1:${ports.port}`;
      await using node = await startNode({
        directory,
        address,
        s3: { port: 0 },
        datanode: { settings },
      });
      const { properties } = node.raftServers.datanode;
      assert.deepEqual(
        GROUPS.map((key) => properties.getRaw(key)),
        GROUPS.map(() => expected),
      );
    } finally {
      await ports.release();
      await rm(directory, { recursive: true });
    }
  });
}
