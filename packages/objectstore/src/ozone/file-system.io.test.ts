import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Status } from '../proto/gen/om_pb.js';
import { type FrontEnd, frontEnd } from './fixture.test-support.js';

const BUCKET = { volume: 's3v', bucket: 'tree' };
const keyArgs = (keyName: string, more = {}) => ({
  keyArgs: { volumeName: 's3v', bucketName: 'tree', keyName, ...more },
});

async function withBucket(layout: 'flat' | 'directories' = 'directories') {
  const front = await frontEnd();
  await front.om.call('createBucket', { ...BUCKET, owner: 'me', layout });
  return front;
}

/** Opens an empty file, and returns the function that closes it. */
async function create(front: FrontEnd, path: string): Promise<() => Promise<Status>> {
  const createFileRequest = { ...keyArgs(path), isRecursive: true, isOverwrite: true };
  const { createFileResponse } = await front.submit('CreateFile', { createFileRequest });
  const commitKeyRequest = { ...keyArgs(path), clientID: createFileResponse!.ID };
  return async () => (await front.submit('CommitKey', { commitKeyRequest })).status;
}

const mkdir = async (front: FrontEnd, path: string) =>
  (await front.submit('CreateDirectory', { createDirectoryRequest: keyArgs(path) })).status;
const rename = async (front: FrontEnd, path: string, toKeyName: string, more = {}) =>
  (await front.submit('RenameKey', { renameKeyRequest: { ...keyArgs(path, more), toKeyName } }))
    .status;
const remove = async (front: FrontEnd, path: string, more = {}) =>
  (await front.submit('DeleteKey', { deleteKeyRequest: keyArgs(path, more) })).status;
const infoOf = async (front: FrontEnd, path: string) =>
  (await front.submit('GetKeyInfo', { getKeyInfoRequest: keyArgs(path) })).getKeyInfoResponse
    ?.keyInfo;

describe("Ozone's file system", () => {
  it('creates the parents of a file at once, and never brings them back', async () => {
    await using front = await withBucket();
    const [first, second] = [await create(front, 'out/0/a'), await create(front, 'out/0/b')];
    assert.equal((await infoOf(front, 'out/0'))?.keyName, 'out/0/');
    await remove(front, 'out', { recursive: true });
    assert.equal(await first(), Status.DIRECTORY_NOT_FOUND);
    assert.equal(await infoOf(front, 'out'), undefined);
    await mkdir(front, 'out/0');
    assert.equal(await second(), Status.KEY_NOT_FOUND);
    const third = await create(front, 'out/0/c');
    await rename(front, 'out', 'done');
    assert.equal(await third(), Status.DIRECTORY_NOT_FOUND);
    const { keys, openKeys } = await front.om.call('getStatistics', {});
    assert.deepEqual([keys, openKeys], [0, 0]);
  });

  it('drops leading and repeated slashes, but not in a flat bucket', async () => {
    await using front = await withBucket();
    assert.equal(await (await create(front, '//a///b'))(), Status.OK);
    assert.equal(await mkdir(front, '/.Trash/me//Current'), Status.OK);
    assert.equal(await rename(front, '/a/b', '/.Trash/me/Current/b'), Status.OK);
    assert.equal((await infoOf(front, '/.Trash/me/Current/b'))?.keyName, '.Trash/me/Current/b');
    await using flat = await withBucket('flat');
    await (await create(flat, '/a//b'))();
    assert.equal((await infoOf(flat, '/a//b'))?.keyName, '/a//b');
  });

  it('limits each name to 1,024 bytes and a path to 4,096, and reserves .snapshot', async () => {
    await using front = await withBucket();
    const longest = `${'n'.repeat(1023)}/`.repeat(3) + 'f'.repeat(1024);
    assert.equal(await (await create(front, longest))(), Status.OK);
    for (const path of [
      'n'.repeat(1025),
      `${'é'.repeat(500)}/`.repeat(5),
      '.snapshot',
      '.snapshot/a',
    ]) {
      assert.equal(await mkdir(front, path), Status.INVALID_KEY_NAME);
    }
    assert.equal(await rename(front, longest, '.snapshot'), Status.INVALID_KEY_NAME);
    assert.equal(await mkdir(front, '.snapshots/.snapshot'), Status.OK);
  });

  it('sets the time of both parents in a rename, and of no other directory', async () => {
    await using front = await withBucket();
    await (await create(front, 'top/from/file'))();
    await mkdir(front, 'top/to');
    const laterMs = front.om.now() + 3_600_000;
    front.om.advance(3_600_000);
    await rename(front, 'top/from/file', 'top/to/file');
    const changed = [];
    for (const path of ['top', 'top/from', 'top/to']) {
      changed.push((await infoOf(front, path))!.modificationTime >= laterMs);
    }
    assert.deepEqual(changed, [false, true, true]);
  });

  it('honours a condition, or refuses it', async () => {
    await using front = await withBucket();
    await (await create(front, 'k'))();
    const other = { expectedETag: 'other' };
    assert.equal(await remove(front, 'k', other), Status.ETAG_MISMATCH);
    const refused = Status.NOT_SUPPORTED_OPERATION;
    assert.equal(await remove(front, 'k', { expectedDataGeneration: 1n }), refused);
    assert.equal(await rename(front, 'k', 'l', other), refused);
    const createFileRequest = { ...keyArgs('k', other), isRecursive: true, isOverwrite: true };
    const { status } = await front.submit('CreateFile', { createFileRequest });
    assert.equal(status, Status.ATOMIC_WRITE_CONFLICT);
  });

  it("counts buckets, and not keys, against a volume's namespace quota", async () => {
    await using front = await frontEnd();
    const volumeInfo = { volume: 'vol', adminName: 'me', ownerName: 'me', quotaInNamespace: 2n };
    await front.submit('CreateVolume', { createVolumeRequest: { volumeInfo } });
    const statuses = [];
    for (const bucketName of ['one', 'two', 'three']) {
      const bucketInfo = {
        volumeName: 'vol',
        bucketName,
        isVersionEnabled: false,
        storageType: 1 as const,
      };
      statuses.push(
        (await front.submit('CreateBucket', { createBucketRequest: { bucketInfo } })).status,
      );
      const key = { volume: 'vol', bucket: 'one', key: bucketName, owner: 'me' };
      await front.om.call('commitKey', { ...key, data: { size: 0, blocks: [] } });
    }
    assert.deepEqual(statuses, [Status.OK, Status.OK, Status.QUOTA_EXCEEDED]);
    const reply = await front.submit('InfoVolume', { infoVolumeRequest: { volumeName: 'vol' } });
    assert.equal(reply.infoVolumeResponse?.volumeInfo?.usedNamespace, 2n);
  });
});
