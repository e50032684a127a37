/** Opens what 0.2.0 has stored, and rebuilds it and sends events with nodes of both releases. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { ObjectStore } from '../../client/object-store.js';
import { HttpClient } from '../../s3/test/http-client.test-support.js';
import { x } from '../../s3/test/store.test-support.js';
import { NodeProcess } from '../../testing/index.js';
import { reservePorts } from '../ports.js';
import { WAIT_MS } from './cluster.test-support.js';
import { untilCoded } from './redundancy.test-support.js';
import { buildRelease, unlessKnown } from './releases.test-support.js';
import { assertWhole, deleteFiles, fill, QUICK } from './upgrade-coded.test-support.js';

const RELEASE = '6429f55b';
const skip = unlessKnown(RELEASE);

const folder = mkdtempSync(join(tmpdir(), 'kontiki-upgrade-'));
let release: Awaited<ReturnType<typeof buildRelease>>;
before(async () => {
  if (!skip) release = await buildRelease(RELEASE, folder);
});
after(() => rmSync(folder, { recursive: true }));

test('a coded node of 0.2.0 opens after a kill, and rebuilds each disk', { skip }, async () => {
  const disks = [0, 1, 2].map((n) => join(folder, `disk${n}`));
  for (const disk of disks) mkdirSync(disk);
  const args = [...QUICK, '--bucket', 'data', ...disks.flatMap((disk) => ['--disk', disk])];
  await using cluster = await release.StoreCluster.start({ size: 1, redundancy: 'rs-2-1', args });
  const old = cluster.nodes[0]!;
  await using store = await ObjectStore.connect(old.address);
  const bodies = new Map<string, Buffer>();
  await fill(store, bodies);
  await old.kill();
  const node = new NodeProcess({ directory: old.directory, port: old.port, args });
  try {
    await node.start();
    await assertWhole(store, bodies);
    for (const disk of disks) {
      await node.stop();
      deleteFiles(disk);
      await node.start();
      await assertWhole(store, bodies);
    }
  } finally {
    await node.kill();
  }
});

test('nodes of 0.2.0 and of this release convert and repair together', { skip }, async () => {
  await using cluster = await release.StoreCluster.start({ args: [...QUICK, '--bucket', 'data'] });
  await using store = await ObjectStore.connect(cluster.addresses);
  const bodies = new Map<string, Buffer>();
  const nodes = [...cluster.nodes];
  try {
    for (const [index, { directory, port }] of cluster.nodes.entries()) {
      const bytes = await fill(store, bodies);
      if (index === 1) {
        await store.admin.setRedundancy('rs-2-1');
        await untilCoded(store, bytes, 1.7);
      }
      await nodes[index]!.stop();
      deleteFiles(join(directory, 'blocks'));
      nodes[index] = new NodeProcess({ directory, port, args: QUICK });
      await nodes[index]!.start();
      await assertWhole(store, bodies);
    }
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
  }
});

test('0.2.0 takes a node back until the last member is upgraded (O-94)', { skip }, async () => {
  await using cluster = await release.StoreCluster.start({ args: ['--bucket', 'data'] });
  await using store = await ObjectStore.connect(cluster.addresses);
  const ports = await reservePorts();
  const role = ['--roles', 's3', '--join', cluster.addresses.join()];
  const gateway = { directory: join(folder, 'gateway'), port: ports.port, args: role };
  const places = cluster.nodes.map(({ directory, port }) => ({ directory, port, args: [] }));
  const nodes = [...cluster.nodes];
  const run = async (index: number, Release: typeof NodeProcess) => {
    await nodes[index]?.stop();
    nodes[index] = new Release(places[index] ?? gateway);
    await nodes[index].start();
    await store.put('data', 'key', `${index}`);
  };
  try {
    for (const index of [0, 1, 3]) await run(index, NodeProcess);
    for (const index of [1, 3]) await run(index, release.NodeProcess);
    for (const index of [1, 2, 3]) await run(index, NodeProcess);
    const record = () => JSON.parse(readFileSync(join(gateway.directory, 'node.json'), 'utf8'));
    await eventually('the level rises', async () => record().formatVersion > 2, WAIT_MS);
    for (const index of [3, 0]) {
      await assert.rejects(run(index, release.NodeProcess), /Start the release that wrote it/);
    }
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    await ports.release();
  }
});

interface EventMessage {
  readonly Records: { eventName: string; eventSource: string; s3: { object: { key: string } } }[];
}

test('a webhook of 0.2.0 keeps its backlog and its record in a rolling upgrade', {
  skip,
}, async (t) => {
  const taken = new Set<string>();
  let isRefusing = false;
  const receiver = createServer(async (request, response) => {
    const { eventName, eventSource, s3 } = ((await json(request)) as EventMessage).Records[0]!;
    if (!isRefusing) taken.add(`${eventSource} ${eventName} ${s3.object.key}`);
    response.writeHead(isRefusing ? 503 : 200).end();
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  t.after(() => receiver.close().closeAllConnections());
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  await using cluster = await release.StoreCluster.start({ args: ['--bucket', 'data'] });
  await using store = await ObjectStore.connect(cluster.addresses);
  await store.admin.putWebhook({ name: 'old', url });
  // With MinIO's ARN, a webhook of this release would get MinIO's record.
  const rule = x('Queue', 'arn:minio:sqs::old:webhook') + x('Event', 's3:ObjectCreated:*');
  const rules = x('NotificationConfiguration', x('QueueConfiguration', rule));
  const { id: accessKeyId, secret: secretAccessKey } = cluster.credentials;
  const nodes = [...cluster.nodes];
  const gateway = (index: number) =>
    new HttpClient(nodes[index]!.s3Port, { accessKeyId, secretAccessKey });
  await gateway(0).put('/data?notification', rules);
  const expected: string[] = [];
  const write = async (index: number): Promise<void> => {
    const key = `key${expected.length}`;
    await gateway(index).put(`/data/${key}`);
    expected.push(`aws:s3 ObjectCreated:Put ${key}`);
  };
  const assertDelivered = async (): Promise<void> => {
    await eventually('the events arrive', async () => taken.size >= expected.length, WAIT_MS);
    assert.deepEqual([...taken].sort(), expected);
  };
  try {
    for (const [index, { directory, port }] of cluster.nodes.entries()) {
      isRefusing = true;
      await write(index);
      await nodes[index]!.stop();
      nodes[index] = new NodeProcess({ directory, port });
      await nodes[index]!.start();
      await write(index);
      isRefusing = false;
      await assertDelivered();
    }
    // Only a store at the new level takes a format, and the rule is then stored in the new way.
    const addNew = () => store.admin.putWebhook({ name: 'new', url, format: 'minio' });
    await eventually(
      'the level rises',
      () =>
        addNew().then(
          () => true,
          () => false,
        ),
      WAIT_MS,
    );
    await gateway(0).put('/data?notification', rules);
    await write(0);
    await assertDelivered();
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
  }
});
