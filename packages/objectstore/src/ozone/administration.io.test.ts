import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SafeMode } from '../proto/gen/om_commands_pb.js';
import { Status } from '../proto/gen/om_pb.js';
import { frontEnd } from './fixture.test-support.js';

const BUCKET = { volume: 's3v', bucket: 'tree' };
const NAMES = { volumeName: 's3v', bucketName: 'tree' };
const CLEAR = BigInt.asUintN(64, -1n);

async function withBucket() {
  const front = await frontEnd();
  await front.om.call('createBucket', { ...BUCKET, owner: 'ann', layout: 'directories' });
  return front;
}

describe("Ozone's commands for administrators", () => {
  it('change the owner and the quotas of a volume, also of that for S3', async () => {
    await using front = await withBucket();
    const set = async (change: object) => {
      const setVolumePropertyRequest = { volumeName: 's3v', ...change };
      const reply = await front.submit('SetVolumeProperty', { setVolumePropertyRequest });
      const { items } = await front.om.call('listVolumes', { limit: 9 });
      return [
        reply.setVolumePropertyResponse?.response,
        ...items.flatMap((one) => [one.owner, one.quota]),
      ];
    };
    const both = { bytes: 5, keys: 2 };
    assert.deepEqual(await set({ quotaInBytes: 5n, quotaInNamespace: 2n }), [true, 'admin', both]);
    assert.deepEqual(await set({ ownerName: 'bob' }), [true, 'bob', both]);
    assert.deepEqual(await set({ ownerName: 'bob' }), [false, 'bob', both]);
    assert.deepEqual(await set({ quotaInBytes: CLEAR }), [true, 'bob', { keys: 2 }]);
    assert.deepEqual(await set({ ownerName: '' }), [undefined, 'bob', { keys: 2 }]);
    const info = await front.submit('InfoVolume', { infoVolumeRequest: NAMES });
    const { adminName, volumeAcls = [] } = info.infoVolumeResponse?.volumeInfo ?? {};
    assert.deepEqual([adminName, volumeAcls.map(({ name }) => name)], ['admin', ['admin']]);
  });

  it("give a bucket, and its owner's rights in S3, to another user", async () => {
    await using front = await withBucket();
    const grants = ['ann', 'cy'].map((user) => ({ user, permission: 'FULL_CONTROL' as const }));
    await front.om.call('updateBucket', { ...BUCKET, set: { grants } });
    const setBucketPropertyRequest = { bucketArgs: { ...NAMES, ownerName: 'bob' } };
    for (const isChanged of [true, false]) {
      const reply = await front.submit('SetBucketProperty', { setBucketPropertyRequest });
      assert.equal(reply.setBucketPropertyResponse?.response, isChanged);
    }
    const bucket = await front.om.call('getBucket', BUCKET);
    assert.deepEqual(
      [bucket.owner, bucket.grants?.map(({ user }) => user)],
      ['bob', ['bob', 'cy']],
    );
  });

  it('report that there is no safe mode', async () => {
    await using front = await frontEnd();
    const ask = (safeMode: SafeMode) =>
      front.submit('SetSafeMode', { SetSafeModeRequest: { safeMode } });
    assert.equal((await ask(SafeMode.GET)).SetSafeModeResponse?.response, false);
    assert.match((await ask(SafeMode.ENTER)).message, /not support SetSafeMode with ENTER/);
  });

  it('list open files in pages, and find no lease on a closed one', async () => {
    await using front = await withBucket();
    const ids: bigint[] = [];
    for (const keyName of ['d/a', 'e', 'd/b']) {
      const createKeyRequest = { keyArgs: { ...NAMES, keyName } };
      ids.push((await front.submit('CreateKey', { createKeyRequest })).createKeyResponse!.ID);
    }
    const list = async (path: string, count = 9, token = '') => {
      const reply = await front.submit('ListOpenFiles', {
        ListOpenFilesRequest: { path, count, token },
      });
      const page = reply.ListOpenFilesResponse;
      return page
        ? [page.keyInfo.map(({ keyName }) => keyName), page.continuationToken]
        : reply.status;
    };
    assert.deepEqual(await list('/', 2), [['d/a', 'e'], `${ids[1]}`]);
    assert.deepEqual(await list('/', 2, `${ids[1]}`), [['d/b'], '']);
    assert.deepEqual(await list('/s3v/tree/d/'), [['d/a', 'd/b'], '']);
    await front.om.call('createBucket', {
      ...BUCKET,
      bucket: 'idle',
      owner: 'ann',
      layout: 'flat',
    });
    assert.deepEqual(await list('/s3v/idle'), [[], '']);
    assert.equal(await list('/s3v'), Status.INVALID_PATH);
    assert.equal(await list('/s3v/none'), Status.BUCKET_NOT_FOUND);
    assert.equal(await list('/', 9, 'x'), Status.INVALID_REQUEST);

    const commitKeyRequest = { keyArgs: { ...NAMES, keyName: 'e' }, clientID: ids[1]! };
    await front.submit('CommitKey', { commitKeyRequest });
    assert.deepEqual(await list('/'), [['d/a', 'd/b'], '']);
    const recover = async (keyName: string) =>
      (await front.submit('RecoverLease', { RecoverLeaseRequest: { ...NAMES, keyName } })).status;
    assert.equal(await recover('e'), Status.KEY_ALREADY_CLOSED);
    for (const key of ['d/a', 'none']) assert.equal(await recover(key), Status.KEY_NOT_FOUND);
    assert.equal(await recover('d'), Status.NOT_A_FILE);
    assert.equal(await recover(''), Status.INVALID_KEY_NAME);
  });

  it('refuse a quota for a link, and name the real bucket', async () => {
    await using front = await withBucket();
    await front.om.call('createLink', { ...BUCKET, bucket: 'link', source: BUCKET, owner: 'ann' });
    const bucketArgs = { ...NAMES, bucketName: 'link', quotaInBytes: 9n };
    const { status, message } = await front.submit('SetBucketProperty', {
      setBucketPropertyRequest: { bucketArgs },
    });
    assert.equal(status, Status.NOT_SUPPORTED_OPERATION);
    assert.match(message, /set it on \/s3v\/tree$/);
  });

  it('return an ACL entry as it came, and refuse a path or rights that mean nothing', async () => {
    await using front = await withBucket();
    const acl = { type: 2, name: 'staff', rights: Uint8Array.of(3, 1), aclScope: 1 } as const;
    const obj = { resType: 4, storeType: 1, path: '/s3v/tree/a/b/' } as const;
    await front.submit('AddAcl', { addAclRequest: { obj, acl } });
    const { acls } = (await front.submit('GetAcl', { getAclRequest: { obj } })).getAclResponse!;
    assert.deepEqual(
      acls.map(({ type, name, rights, aclScope }) => [type, name, [...rights], aclScope]),
      [[2, 'staff', [3, 1], 1]],
    );
    const add = async (path: string, rights = acl.rights) =>
      (
        await front.submit('AddAcl', {
          addAclRequest: { obj: { ...obj, path }, acl: { ...acl, rights } },
        })
      ).status;
    assert.equal(await add('/s3v'), Status.INVALID_PATH_IN_ACL_REQUEST);
    assert.equal(await add(obj.path, Uint8Array.of(0, 0, 1)), Status.INVALID_REQUEST);
  });
});
