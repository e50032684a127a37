import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ReplicationFactor, ReplicationType } from '../proto/gen/hdds_pb.js';
import { Status } from '../proto/gen/om_pb.js';
import { CURRENT } from '../rpc/api/om-api.js';
import { clientIdOf, openIdOf, policyOfClientId } from './coding.js';
import { type FrontEnd, frontEnd } from './fixture.test-support.js';

const names = { volumeName: 's3v', bucketName: 'data' };
const RATIS = { type: ReplicationType.RATIS, factor: ReplicationFactor.THREE };
const ec = (data: number, parity: number, codec = 'RS') => ({
  type: ReplicationType.EC,
  ecReplicationConfig: { data, parity, codec, ecChunkSize: 512 * 1024 },
});
type Asked = typeof RATIS | ReturnType<typeof ec>;

const createBucket = (front: FrontEnd, defaultReplicationConfig: Asked) =>
  front.submit('CreateBucket', {
    createBucketRequest: {
      bucketInfo: { ...names, isVersionEnabled: false, storageType: 1, defaultReplicationConfig },
    },
  });

/** The policies that the OM is asked for when a key is opened, and for its next block. */
async function wishesOf(front: FrontEnd, more: object): Promise<unknown[]> {
  const wishes: unknown[] = [];
  front.state.beforeCall = async (method, args) => {
    if (/^(openKey|allocateBlocks)$/.test(method)) wishes.push((args as { wish?: unknown }).wish);
  };
  const keyArgs = { ...names, keyName: 'k' };
  const { createKeyResponse } = await front.submit('CreateKey', {
    createKeyRequest: { keyArgs: { ...keyArgs, ...more } },
  });
  assert.equal(createKeyResponse?.keyInfo?.type, ReplicationType.RATIS);
  const request = { keyArgs: { ...keyArgs, ...RATIS }, clientID: createKeyResponse.ID };
  assert.equal(
    (await front.submit('AllocateBlock', { allocateBlockRequest: request })).status,
    Status.OK,
  );
  if (!('isMultipartKey' in more)) {
    assert.equal(
      (await front.submit('CommitKey', { commitKeyRequest: request })).status,
      Status.OK,
    );
  }
  return wishes;
}
const twice = (redundancy: string) => [{ redundancy }, { redundancy }];

describe("Ozone's EC replication", () => {
  it("becomes the bucket's policy, which is reported only if Ozone knows it", async () => {
    await using front = await frontEnd();
    const state = async () => {
      const { infoBucketResponse } = await front.submit('InfoBucket', { infoBucketRequest: names });
      const code = infoBucketResponse?.bucketInfo?.defaultReplicationConfig?.ecReplicationConfig;
      const { redundancy } = await front.om.call('getBucket', { volume: 's3v', bucket: 'data' });
      return [redundancy, code && `${code.codec}-${code.data}-${code.parity}-${code.ecChunkSize}`];
    };
    const change = (more: object) =>
      front.submit('SetBucketProperty', {
        setBucketPropertyRequest: { bucketArgs: { ...names, ...more } },
      });
    await createBucket(front, ec(3, 2));
    await change({ quotaInBytes: 5n });
    assert.deepEqual(await state(), ['rs-3-2', 'rs-3-2-1048576']);
    await change({ defaultReplicationConfig: ec(2, 1) });
    assert.deepEqual(await state(), ['rs-2-1', undefined]);
    await change({ defaultReplicationConfig: RATIS });
    assert.deepEqual(await state(), [undefined, undefined]);
  });

  it("is the real bucket's for a write through a link (O-58)", async () => {
    await using front = await frontEnd();
    const source = { volume: 's3v', bucket: 'real' };
    const settings = { redundancy: 'rs-2-1' } as const;
    await front.om.call('createBucket', { ...source, owner: 'ann', layout: 'flat', settings });
    const link = { volume: 's3v', bucket: 'data' };
    await front.om.call('createLink', { ...link, source, owner: 'bob' });
    assert.deepEqual(await wishesOf(front, RATIS), twice('rs-2-1'));
    // The S3 gateway and the console take the policy from this reply.
    const { bucket } = await front.om.call('lookup', { ...link, ...CURRENT });
    assert.equal(bucket?.redundancy, 'rs-2-1');
  });

  it("is wished for every block: the key's, else the upload's, else the bucket's", async () => {
    await using front = await frontEnd();
    await createBucket(front, ec(2, 1));
    assert.deepEqual(await wishesOf(front, RATIS), twice('rs-2-1'));
    assert.deepEqual(await wishesOf(front, ec(6, 3)), twice('rs-6-3'));
    const { initiateMultiPartUploadResponse: upload } = await front.submit(
      'InitiateMultiPartUpload',
      {
        initiateMultiPartUploadRequest: { keyArgs: { ...names, keyName: 'k', ...ec(3, 2) } },
      },
    );
    const part = {
      isMultipartKey: true,
      multipartUploadID: upload?.multipartUploadID,
      multipartNumber: 1,
    };
    assert.deepEqual(await wishesOf(front, part), twice('rs-3-2'));
  });

  it('is refused by name with another codec, beyond the limits, or without capacity', async () => {
    await using front = await frontEnd();
    for (const [asked, status, message] of [
      [ec(3, 1, 'XOR'), Status.NOT_SUPPORTED_OPERATION, /the codec xor: use rs/],
      [ec(17, 1), Status.NOT_SUPPORTED_OPERATION, /the code rs-17-1/],
      [ec(10, 4), Status.INVALID_REQUEST, /too few nodes/],
    ] as const) {
      const response = await createBucket(front, asked);
      assert.equal(response.status, status);
      assert.match(response.message, message);
    }
  });

  it('travels in a client id that stays a positive long', () => {
    for (const policy of [
      undefined,
      'replicas',
      'mirror-2',
      'mirror-5',
      'rs-2-1',
      'rs-16-4',
    ] as const) {
      const id = clientIdOf(Number.MAX_SAFE_INTEGER, policy);
      assert.deepEqual(
        [openIdOf(id), policyOfClientId(id), id < 2n ** 63n],
        [Number.MAX_SAFE_INTEGER, policy, true],
      );
    }
    assert.equal(clientIdOf(7, undefined), 7n);
  });
});
