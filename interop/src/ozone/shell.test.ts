import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, it } from 'node:test';
import { GetObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { BLOCK_BYTES, GRPC, type Lab, MIB, sharedLab } from './lab.js';

const md5 = (bytes: Uint8Array) => createHash('md5').update(bytes).digest('hex');
const namesIn = (json: string) => (JSON.parse(json) as { name: string }[]).map(({ name }) => name);

function s3Of({ cluster }: Lab): S3Client {
  process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
  return new S3Client({
    endpoint: `http://127.0.0.1:${cluster.nodes[0]?.s3Port}`,
    region: 'us-east-1',
    forcePathStyle: true,
    credentials: {
      accessKeyId: cluster.credentials.id,
      secretAccessKey: cluster.credentials.secret,
    },
  });
}

describe("Ozone's shell and library", () => {
  const shared = sharedLab(3);

  it('create volumes and buckets, as a program of its own', async () => {
    const commands = [
      'volume create /vol --space-quota 5GB',
      'bucket create /vol/tree',
      'bucket create /vol/flat --layout OBJECT_STORE',
      'bucket create /s3v/both --layout OBJECT_STORE',
      'volume info /vol',
    ];
    const { stdout } = await shared().run(
      'sh',
      commands.flatMap((one) => ['--execute', one]),
    );
    assert.match(stdout, /"quotaInBytes" : 5368709120/);
    const buckets = await shared().store.listBuckets('vol');
    assert.deepEqual(
      buckets.map(({ layout }) => layout),
      ['flat', 'directories'],
    );
  });

  for (const [transport, flags] of [
    ['rpc', []],
    ['grpc', ['-D', GRPC]],
  ] as const) {
    for (const way of [[], ['--stream']]) {
      it(`put ${way} and get keys over ${transport}`, async () => {
        const lab = shared();
        for (const size of [0, 100, 2 * BLOCK_BYTES + 12_345]) {
          const [{ path, bytes }, key] = [lab.file(size), `${transport}${way}/é ${size}`];
          await lab.ok('sh', ...flags, 'key', 'put', ...way, `/vol/flat/${key}`, path);
          await lab.expectKey('/vol/flat', key, bytes, ...flags);
        }
      });
    }
  }

  it('read the small and large keys of our client', async () => {
    const lab = shared();
    for (const size of [0, 1, 200_000, 35 * MIB]) {
      const { bytes } = lab.file(size);
      await lab.store.put('/vol/flat', `ours/${size}`, bytes);
      await lab.expectKey('/vol/flat', `ours/${size}`, bytes);
    }
  });

  it('list, rename and delete', async () => {
    const lab = shared();
    for (const key of ['a/1', 'a/b/2', 'ab', 'c']) await lab.store.put('/vol/tree', key, key);
    const list = async (...args: string[]) => namesIn(await lab.ok('sh', ...args));
    assert.deepEqual(await list('volume', 'list', '--all'), ['s3v', 'vol']);
    assert.deepEqual(await list('bucket', 'list', '/vol'), ['flat', 'tree']);
    const tree = ['a/', 'a/1', 'a/b/', 'a/b/2', 'ab', 'c'];
    assert.deepEqual(await list('key', 'list', '/vol/tree'), tree);
    assert.deepEqual(await list('key', 'list', '/vol/tree', '--prefix', 'a/b/'), ['a/b/', 'a/b/2']);
    await lab.ok('sh', 'key', 'rename', '/vol/flat', 'ours/1', 'ours/one');
    await lab.ok('sh', 'key', 'delete', '/vol/flat/ours/0');
    await lab.ok('use', 'vol', 'flat');
    assert.match(await lab.fails('delete-keys', 'ours/200000', 'none'), /^PARTIAL_DELETE/);
    const rest = await list('key', 'list', '/vol/flat', '--prefix', 'ours');
    assert.deepEqual(rest, [`ours/${35 * MIB}`, 'ours/one']);
    assert.match(await lab.fails('sh', 'key', 'info', '/vol/flat/ours/0'), /^KEY_NOT_FOUND/);
    assert.match(await lab.fails('sh', 'bucket', 'delete', '/vol/flat'), /^BUCKET_NOT_EMPTY/);
  });

  it('upload in parts', async () => {
    const lab = shared();
    const parts = [lab.file(BLOCK_BYTES + 5), lab.file(1000)];
    await lab.ok('use', 's3v', 'both');
    const output = await lab.ok('multipart', 'parts', ...parts.map(({ path }) => path));
    const etag = `${md5(Buffer.from(parts.map(({ bytes }) => md5(bytes)).join(''), 'hex'))}-2`;
    const sizes = `part 1 ${BLOCK_BYTES + 5}\npart 2 1000`;
    assert.equal(output, `uploads 2\n${sizes}\netag ${etag}\nuploads 0\n`);
    await lab.expectKey('/s3v/both', 'parts', Buffer.concat(parts.map(({ bytes }) => bytes)));
  });

  it('share keys, entity tags, metadata and tags with S3', async (t) => {
    const lab = shared();
    const s3 = s3Of(lab);
    t.after(() => s3.destroy());
    const { path, bytes } = lab.file(MIB);
    const put = { Bucket: 'both', Key: 'from-s3', Body: bytes, Metadata: { color: 'red' } };
    await s3.send(new PutObjectCommand({ ...put, Tagging: 'a=b' }));
    await lab.expectKey('/s3v/both', 'from-s3', bytes);
    // The bytes of this one come inline, and Ozone's client must be given a block.
    const tiny = bytes.subarray(0, 4096);
    await s3.send(new PutObjectCommand({ Bucket: 'both', Key: 'tiny', Body: tiny }));
    await lab.expectKey('/s3v/both', 'tiny', tiny);
    const info = JSON.parse(await lab.ok('sh', 'key', 'info', '/s3v/both/from-s3'));
    assert.deepEqual(info.metadata, { color: 'red', ETag: md5(bytes) });
    await lab.ok('use', 's3v', 'both');
    assert.equal(await lab.ok('tags', 'from-s3'), '{a=b}');

    await lab.ok('create', 'from-ozone', 'color=blue', `ETag=${md5(bytes)}`);
    await lab.ok('write', path);
    await lab.ok('close');
    await lab.ok('tag', 'from-ozone', 'c=d');
    const got = await s3.send(new GetObjectCommand({ Bucket: 'both', Key: 'from-ozone' }));
    assert.deepEqual(
      [got.ETag, got.Metadata, got.TagCount],
      [`"${md5(bytes)}"`, { color: 'blue' }, 1],
    );
    assert.ok(bytes.equals((await got.Body?.transformToByteArray()) ?? Buffer.alloc(0)));
  });

  it('are refused by name what the store lacks', async () => {
    const lab = shared();
    const coded = ['--type', 'EC', '--replication', 'xor-3-2-1024k'];
    for (const [name, ...args] of [
      ['ListSnapshotDiffJobs', 'snapshot', 'listDiff', '/vol/flat'],
      ['codec xor', 'key', 'put', ...coded, '/vol/flat/coded', lab.file(1).path],
      ['codec xor', 'bucket', 'create', ...coded, '/vol/coded'],
      ['LEGACY', 'bucket', 'create', '--layout', 'LEGACY', '/vol/old'],
      ['encryption', 'bucket', 'create', '--bucketkey', 'key', '/vol/secret'],
    ]) {
      assert.match(
        await lab.fails('sh', ...args),
        new RegExp(`^NOT_SUPPORTED_OPERATION .*${name}`),
      );
    }
  });
});
