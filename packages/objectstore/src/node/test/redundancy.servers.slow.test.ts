/** Erasure coding as an operator meets it: real processes, the command and S3. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import * as s3 from '@aws-sdk/client-s3';
import { ObjectStore } from '../../client/object-store.js';
import { COMMAND_PATH } from '../../testing/node-process.js';
import { StoreCluster } from '../../testing/process-cluster.js';
import { startObjectStore } from '../embedded.js';
import { untilHealthy } from './cluster.test-support.js';
import { untilCoded, untilStorage } from './redundancy.test-support.js';

process.env['AWS_EC2_METADATA_DISABLED'] = 'true';

const MIB = 1024 * 1024;
const QUICK = [
  'scm.heartbeatMs=100',
  'scm.closeTimeoutMs=3000',
  'scm.syncRetryMs=200',
  'scm.trimDelayMs=300',
  'datanode.diskCheckMs=200',
].flatMap((setting) => ['--set', setting]);

function disksFor(t: TestContext, count: number): string[] {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-disks-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const disks = Array.from({ length: count }, (_, index) => join(folder, `disk${index}`));
  for (const disk of disks) mkdirSync(disk);
  return disks;
}

async function command(address: string, ...args: string[]): Promise<string> {
  const all = [COMMAND_PATH, ...args, '--node', address];
  return (await promisify(execFile)(process.execPath, all)).stdout;
}

function objectsIn(store: ObjectStore) {
  const bodies = new Map<string, Buffer>();
  return {
    /** Resolves to the size of all objects so far. */
    async add(...sizes: number[]): Promise<number> {
      for (const size of sizes) {
        const [key, body] = [`key${bodies.size}`, randomBytes(size)];
        await store.put('data', key, body);
        bodies.set(key, body);
      }
      return [...bodies.values()].reduce((sum, { length }) => sum + length, 0);
    },
    async verify(): Promise<void> {
      for (const [key, body] of bodies)
        assert.ok(body.equals(await store.getBytes('data', key)), key);
    },
  };
}

test('a single node with rs-3-1 serves without a disk, and rebuilds it on a new one', async (t) => {
  const disks = disksFor(t, 4);
  const args = [...QUICK, '--bucket', 'data', ...disks.flatMap((disk) => ['--disk', disk])];
  await using cluster = await StoreCluster.start({ size: 1, redundancy: 'rs-3-1', args });
  const node = cluster.nodes[0]!;
  await using store = await ObjectStore.connect(node.address);
  const objects = objectsIn(store);
  const untilWhole = () =>
    untilStorage(store, 'each disk has one shard of each container', (_, codes) =>
      ['PolicyUnmet', 'ShardsLacking', 'ShardsCrowded'].every((code) => !codes.includes(code)),
    );
  await untilCoded(store, await objects.add(1, 4096, 300_000, 6 * MIB), 1.45);
  await untilWhole();
  assert.match(
    await command(node.address, 'status'),
    /^Right now the failure of a single drive can lose data. Folders on one drive fail together/m,
  );
  assert.match(
    await command(node.address, 'fsck'),
    /^Redundancy: rs-3-1.*Every block has all its pieces intact/s,
  );

  renameSync(disks[0]!, `${disks[0]}.pulled`);
  await objects.verify();
  await untilStorage(store, 'the disk is missed', (_, codes) => codes.includes('PolicyUnmet'));
  await objects.add(4096, 3 * MIB);
  await objects.verify();

  mkdirSync(disks[0]!);
  await untilWhole();
  await untilHealthy(store, 1);
  await node.kill();
  rmSync(disks[1]!, { recursive: true });
  await node.start(['--redundancy', 'rs-2-1']);
  await objects.verify();
  assert.match(node.log.join('\n'), /stays rs-3-1, .* run `kontiki-objectstore redundancy rs-2-1`/);
});

test('a start refuses a policy that its disks cannot hold, and creates nothing', async (t) => {
  const [directory, ...disks] = disksFor(t, 4) as [string, ...string[]];
  await assert.rejects(startObjectStore({ directory, disks, redundancy: 'rs-3-1' }), {
    reason: 'InvalidConfiguration',
    message: /rs-3-1 needs 4 disks, and this one has 3/,
  });
  assert.deepEqual(
    disks.flatMap((disk) => readdirSync(disk)),
    [],
  );
  assert.equal(existsSync(join(directory, 'scm')), false);
});

test('two replicas on a single node are a mirror of its disks', async (t) => {
  await using embedded = await startObjectStore({ disks: disksFor(t, 3), replicas: 2 });
  const { address } = embedded.node;
  const policy = async () => (await embedded.client.admin.status()).storage?.redundancy?.policy;
  assert.equal(await policy(), 'mirror-2');
  assert.match(await command(address, 'replicas', '3'), /can be lost with a single drive/);
  assert.equal(await policy(), 'mirror-3');
  await command(address, 'replicas', '1');
  assert.equal(await policy(), 'replicas');
});

test("every way to write follows the bucket's own policy", async (t) => {
  const scm = { settings: { heartbeatMs: 100 } };
  await using embedded = await startObjectStore({ disks: disksFor(t, 3), buckets: ['plain'], scm });
  const { client: store } = embedded;
  await assert.rejects(store.createBucket('coded', { redundancy: 'rs-3-1' }), {
    reason: 'InvalidArgument',
  });
  await command(embedded.node.address, 'mb', 'coded', '--redundancy', 'rs-2-1');
  const client = new s3.S3Client(embedded.config);
  t.after(() => client.destroy());
  const target = (Key: string) => ({ Bucket: 'coded', Key });
  const blocksOf = async (bucket: string, key: string) => {
    const { blocks } = await store.read(bucket, key, () => undefined);
    return blocks.map(({ containerId, localId }) => [containerId, localId]);
  };
  await store.put('plain', 'source', randomBytes(100_000));
  await store.put('coded', 'put', randomBytes(1));
  const ours = await store.createMultipartUpload('coded', 'our-parts');
  await ours.putPart(1, randomBytes(10));
  await client.send(new s3.PutObjectCommand({ ...target('tiny'), Body: randomBytes(100) }));
  await client.send(new s3.PutObjectCommand({ ...target('large'), Body: randomBytes(2_000_000) }));
  const { UploadId } = await client.send(new s3.CreateMultipartUploadCommand(target('parts')));
  await client.send(
    new s3.UploadPartCommand({
      ...target('parts'),
      UploadId,
      PartNumber: 1,
      Body: randomBytes(1000),
    }),
  );
  await client.send(new s3.CopyObjectCommand({ ...target('copy'), CopySource: 'plain/source' }));
  await client.send(new s3.CopyObjectCommand({ ...target('shared'), CopySource: 'coded/copy' }));
  assert.deepEqual(await blocksOf('coded', 'shared'), await blocksOf('coded', 'copy'));
  await untilStorage(
    store,
    'exactly these bytes are coded',
    ({ redundancy }) => redundancy?.codedBytes === 2_101_111,
  );

  await command(embedded.node.address, 'redundancy', 'cluster', '--bucket', 'coded');
  await client.send(new s3.CopyObjectCommand({ ...target('again'), CopySource: 'plain/source' }));
  assert.deepEqual(await blocksOf('coded', 'again'), await blocksOf('plain', 'source'));
});
