import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Logger } from 'kontiki';
import { nodeRuntime } from 'kontiki';
import { INDEX_FORMAT } from '../datanode/storage/rows.js';
import { Database } from '../db/database.js';
import { FORMAT } from '../db/format.js';
import { levelOf, RELEASE_LEVEL } from '../db/levels.js';
import { storageOf } from '../db/storage.js';
import type { NodeOptions } from './config/options.js';
import { startObjectStore } from './embedded.js';
import type { StoreNode } from './store-node.js';
import { inProcessCluster } from './test/cluster.test-support.js';

const COMPOSE = 'raft.server.log.append-entries.compose.enabled';
const settingOf = ({ raftServers: { scm, om, datanode } }: StoreNode, key: string) =>
  [scm, om, datanode].map((server) => server?.properties.get(key as never));

test('a single node keeps its data and its key over restarts, also on another port', async () => {
  await using cluster = await inProcessCluster(2);
  const first = await cluster.start(0, { buckets: ['kept'] });
  await first.client.put('kept', 'a', 'before');
  await assert.rejects(
    cluster.start(1, { directory: cluster.directoryOf(0) }),
    /another node is using/,
  );
  await cluster.stop(0);
  const moved = await cluster.start(1, { directory: cluster.directoryOf(0) });
  assert.deepEqual(moved.accessKey, { ...first.accessKey, isNew: false });
  await moved.client.put('kept', 'b', 'after');
  const texts = await Promise.all(['a', 'b'].map((key) => moved.client.getBytes('kept', key)));
  assert.deepEqual(texts.map(String), ['before', 'after']);
  await cluster.stop(1);

  const [file, om] = ['node.json', 'om'].map((name) => join(cluster.directoryOf(0), name));
  await rename(om!, `${om}.away`);
  await assert.rejects(cluster.start(0), /has lost its folder om\. Mount it if you can/);
  await rename(`${om}.away`, om!);
  await assert.rejects(
    cluster.start(0, { roles: ['s3'] }),
    /has data for the role om, scm, datanode/,
  );
  const text = await readFile(file!, 'utf8');
  await writeFile(file!, text.replace('"formatVersion": 1', '"formatVersion": 99'));
  await assert.rejects(cluster.start(0), { reason: 'UnsupportedFormat' });
  await rename(file!, `${file}.away`);
  await assert.rejects(cluster.start(0), /but no node\.json/);
});

test('the block index of a new store has the level when the node is ready (O-94b)', async () => {
  await using cluster = await inProcessCluster(1);
  await cluster.start(0);
  await cluster.stop(0);
  const index = await Database.open({
    directory: join(cluster.directoryOf(0), 'datanode/index'),
    format: INDEX_FORMAT,
    storage: storageOf(),
    runtime: nodeRuntime(),
    onFailure: assert.fail,
  });
  const found = [levelOf(index), index.get(FORMAT, '')?.version];
  await index.close();
  assert.deepEqual(found, [RELEASE_LEVEL, RELEASE_LEVEL]);
});

test('compose is off by default, and each way to set it reaches its own Raft server', async () => {
  const cases: [Partial<NodeOptions>, boolean[]][] = [
    [{}, [false, false, false]],
    [
      { scm: { compose: true }, properties: { [`hdds.ratis.${COMPOSE}`]: 'true' } },
      [true, false, true],
    ],
    [
      { om: { compose: true }, properties: { [`ozone.scm.ha.ratis.${COMPOSE}`]: 'true' } },
      [true, true, false],
    ],
    [
      {
        datanode: { compose: true },
        properties: {
          [`ozone.scm.ha.${COMPOSE}`]: 'false',
          [`ozone.scm.ha.ratis.${COMPOSE}`]: 'true',
          [`ozone.om.ratis.${COMPOSE}`]: 'true',
        },
      },
      [false, true, true],
    ],
  ];
  for (const [options, expected] of cases) {
    await using store = await startObjectStore(options);
    assert.deepEqual(settingOf(store.node, COMPOSE), expected);
  }
});

test("Ozone's prefixes set any Raft key of one role, and other keys are reported", async () => {
  const warnings: string[] = [];
  const logger: Logger = {
    isEnabled: () => true,
    log: (level, message) => level === 'warn' && warnings.push(message),
  };
  const connections = 'raft.grpc.server.log.appender.connections';
  const workers = 'raft.grpc.server.worker-group.size';
  const properties = {
    [`hdds.ratis.${connections}`]: '4',
    [`ozone.om.ha.${connections}`]: '2',
    [`ozone.scm.ha.${workers}`]: '1',
    'ozone.scm.container.size': '5GB',
    'hdds.heartbeat.interval': '30s',
    'ozone.recon.address': 'recon:9891',
  };
  await using store = await startObjectStore({ properties, logger });
  assert.deepEqual(settingOf(store.node, connections), [1, 2, 4]);
  assert.deepEqual(settingOf(store.node, workers), [1, 0, 0]);
  assert.ok(
    warnings.includes('these keys have no effect here: ozone.recon.address'),
    `${warnings}`,
  );
});

test('unsafe and mistaken options are refused before anything is stored', async () => {
  await using cluster = await inProcessCluster(1);
  const [address] = cluster.addresses;
  const cases: [object, RegExp][] = [
    [{ bindHost: '0.0.0.0' }, /without TLS, anyone who reaches 0\.0\.0\.0/],
    [{ properties: { 'ozone.security.enabled': 'true' } }, /there is no Kerberos/],
    [{ properties: { 'ozone.scm.container.size': 'big' } }, /write a size such as 5GB/],
    [{ properties: { 'hdds.ratis.raft.server.log.purge.gap': 'x' } }, /purge\.gap/],
    [{ om: { settings: { leaseMS: 1 } } }, /no setting om\.leaseMS; there are/],
    [{ bucket: 'one' }, /unknown option "bucket"/],
    [{ peers: ['127.0.0.1:1', '127.0.0.1:2'] }, /overlap/],
    [{ peers: ['127.0.0.1:1'] }, /is not among the peers/],
    [{ peers: [address], join: [address] }, /give only one of them/],
  ];
  for (const [options, message] of cases) await assert.rejects(cluster.start(0, options), message);
  assert.equal(existsSync(join(cluster.directoryOf(0), 'node.json')), false);
});

test('a node reports readiness, and metrics without duplicate series', async () => {
  await using store = await startObjectStore({ monitoring: { port: 0 } });
  const get = (path: string) => fetch(`${store.node.monitoringUrl}${path}`);
  assert.equal((await get('/readyz')).status, 200);
  const text = await (await get('/metrics')).text();
  const series = text
    .split('\n')
    .filter((line) => /^\w/.test(line))
    .map((line) => line.replace(/ \S+$/, ''));
  assert.equal(new Set(series).size, series.length);
  for (const role of ['om', 'scm', 'datanode'])
    assert.ok(text.includes(`store_role="${role}"`), role);
});
