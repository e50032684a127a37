import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { eventually } from 'kontiki/testing';
import { BLOCK_BYTES, type Lab, MIB, OFS, sharedLab } from './lab.js';

const WAIT_MS = 120_000;
const EC = ['--type', 'EC', '--replication', 'rs-3-2-1024k'];
/** Containers stay open until a test changes the policy. */
const SETTINGS = ['scm.heartbeatMs=200', 'scm.trimDelayMs=500'].flatMap((one) => ['--set', one]);

/** Waits until the disks hold no replica, so that every read is of shards. */
async function untilCoded({ store }: Lab, bytes: number): Promise<void> {
  let last: unknown;
  const isCoded = async () => {
    const { redundancy, nodes = [] } = (await store.admin.status()).storage ?? {};
    const used = nodes.flatMap(({ disks }) => disks).reduce((sum, disk) => sum + disk.usedBytes, 0);
    last = { ...redundancy, used, bytes };
    return redundancy?.codedBytes === bytes && used === redundancy.storedBytes;
  };
  await eventually(() => `all is coded: ${JSON.stringify(last)}`, isCoded, WAIT_MS);
}

describe("Ozone's clients and erasure coding", () => {
  const shared = sharedLab(3, SETTINGS);
  const keys: { bucket: string; key: string; bytes: Buffer; checksum: string }[] = [];
  const checksumOf = (bucket: string, key: string) =>
    shared().ok('fs', '-checksum', `${OFS}${bucket}/${key}`);

  async function expectAll(): Promise<void> {
    const lab = shared();
    for (const { bucket, key, bytes, checksum } of keys) {
      await lab.expectKey(bucket, key, bytes);
      assert.equal(await checksumOf(bucket, key), checksum);
    }
    const path = lab.path();
    await lab.ok('fs', '-get', `${OFS}/vol/coded/file`, path);
    assert.ok(keys.find(({ key }) => key === 'file')?.bytes.equals(readFileSync(path)));
  }

  it('create a bucket with a code, and see it', async () => {
    const lab = shared();
    await lab.ok('sh', 'volume', 'create', '/vol');
    await lab.ok('sh', 'bucket', 'create', ...EC, '/vol/coded');
    await lab.ok('sh', 'bucket', 'create', '/vol/plain');
    const { replicationConfig } = JSON.parse(await lab.ok('sh', 'bucket', 'info', '/vol/coded'));
    assert.deepEqual([replicationConfig.data, replicationConfig.parity], [3, 2]);
    assert.equal((await lab.store.getBucket('/vol/coded')).redundancy, 'rs-3-2');
  });

  it("change a bucket's replication, if the nodes can hold it", async () => {
    const lab = shared();
    const change = ['sh', 'bucket', 'set-replication-config', '/vol/plain'];
    const policy = async () => (await lab.store.getBucket('/vol/plain')).redundancy;
    assert.match(
      await lab.fails(...change, '--type', 'EC', '--replication', 'rs-10-4-1024k'),
      /^INVALID_REQUEST .*rs-10-4/,
    );
    await lab.ok(...change, ...EC);
    assert.equal(await policy(), 'rs-3-2');
    await lab.ok(...change, '--type', 'RATIS', '--replication', 'THREE');
    assert.equal(await policy(), undefined);
  });

  it('write keys and files, whose bytes and checksums stay when they are coded', async () => {
    const lab = shared();
    const sh =
      (...flags: string[]) =>
      (path: string, to: string) => ['sh', 'key', 'put', ...flags, to, path];
    for (const [bucket, key, size, words] of [
      ['/vol/coded', 'tiny', 100, sh()],
      [
        '/vol/coded',
        'file',
        3 * MIB + 5,
        (path: string, to: string) => ['fs', '-put', path, OFS + to],
      ],
      ['/vol/plain', 'asks', BLOCK_BYTES + MIB, sh(...EC)],
      ['/vol/plain', 'follows', 2 * MIB + 1, sh()],
    ] as const) {
      const { path, bytes } = lab.file(size);
      await lab.ok(...words(path, `${bucket}/${key}`));
      keys.push({ bucket, key, bytes, checksum: await checksumOf(bucket, key) });
    }
    await lab.store.admin.setRedundancy('rs-2-1');
    await untilCoded(
      lab,
      keys.reduce((sum, { bytes }) => sum + bytes.length, 0),
    );
    await expectAll();
  });

  it('read them while a node is killed', async () => {
    await shared().cluster.nodes[1]?.kill();
    await expectAll();
  });
});
