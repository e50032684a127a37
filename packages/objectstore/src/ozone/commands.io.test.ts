import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { fakePipeline } from '../om/local-om.test-support.js';
import { ReplicationType } from '../proto/gen/hdds_pb.js';
import { Status } from '../proto/gen/om_pb.js';
import type { KeyArgsSchema } from '../proto/gen/om_types_pb.js';
import { type FrontEnd, frontEnd } from './fixture.test-support.js';

type Args = Exclude<MessageInitShape<typeof KeyArgsSchema>, { $typeName: string }>;

const BUCKET = { volume: 's3v', bucket: 'tree' };
const NAMES = { volumeName: 's3v', bucketName: 'tree' };
const keyArgs = (keyName: string, args: Args = {}) => ({ keyArgs: { ...NAMES, keyName, ...args } });

async function withBucket() {
  const front = await frontEnd();
  await front.om.call('createBucket', { ...BUCKET, owner: 'me', layout: 'directories' });
  return front;
}

/** Opens a key, and returns the request that commits its first block with ten bytes. */
async function open(front: FrontEnd, key: string, args: Args = {}) {
  const { createKeyResponse } = await front.submit('CreateKey', {
    createKeyRequest: keyArgs(key, args),
  });
  const block = createKeyResponse!.keyInfo!.keyLocationList[0]!.keyLocations[0]!;
  const keyLocations = [{ blockID: block.blockID!, offset: 0n, length: 10n }];
  return (late: Args = {}) => ({
    ...keyArgs(key, { dataSize: 10n, keyLocations, ...late }),
    clientID: createKeyResponse!.ID,
  });
}

async function put(front: FrontEnd, key: string) {
  const commitKeyRequest = (await open(front, key))();
  assert.equal((await front.submit('CommitKey', { commitKeyRequest })).status, Status.OK);
}

async function infoOf(front: FrontEnd, key: string, args: Args = {}) {
  const response = await front.submit('GetKeyInfo', { getKeyInfoRequest: keyArgs(key, args) });
  return response.getKeyInfoResponse!.keyInfo!;
}

describe("Ozone's commands", () => {
  it('join what a writer says when it opens a key and when it commits it', async () => {
    await using front = await withBucket();
    const metadata = [{ key: 'early', value: '1' }];
    const commit = await open(front, 'k', {
      metadata,
      tags: [{ key: 't', value: 'v' }],
      ownerName: 'you',
    });
    const late = [
      { key: 'late', value: '2' },
      { key: 'ETag', value: '"abc"' },
    ];
    await front.submit('CommitKey', { commitKeyRequest: commit({ metadata: late }) });
    const key = await front.om.call('getKey', { ...BUCKET, key: 'k', withBlocks: false });
    assert.deepEqual(
      [key.owner, key.etag, key.metadata, key.tags],
      [
        'you',
        'abc',
        [
          ['early', '1'],
          ['late', '2'],
        ],
        [['t', 'v']],
      ],
    );
    const shown = (await infoOf(front, 'k')).metadata.map(({ key, value }) => `${key}=${value}`);
    assert.deepEqual(shown, ['early=1', 'late=2', 'ETag=abc']);
  });

  it('refuse to rewrite a key that has changed, early and at the commit', async () => {
    await using front = await withBucket();
    await put(front, 'k');
    const expected = { expectedDataGeneration: (await infoOf(front, 'k')).updateID };
    const commit = await open(front, 'k', expected);
    await put(front, 'k');
    const late = await front.submit('CommitKey', { commitKeyRequest: commit() });
    const early = await front.submit('CreateKey', { createKeyRequest: keyArgs('k', expected) });
    assert.deepEqual(
      [late.status, early.status],
      [Status.ATOMIC_WRITE_CONFLICT, Status.KEY_NOT_FOUND],
    );
  });

  it('avoid an excluded pipeline, named by the halves of its id', async () => {
    await using front = await withBucket();
    const uuid128 = { mostSigBits: 0x4000n, leastSigBits: BigInt.asIntN(64, 0x8000000000000001n) };
    const commit = await open(front, 'k');
    const allocateBlockRequest = { ...commit(), excludeList: { pipelineIds: [{ uuid128 }] } };
    for (let count = 0; count < 4; count++) {
      const response = await front.submit('AllocateBlock', { allocateBlockRequest });
      assert.equal(
        response.allocateBlockResponse?.keyLocation?.pipeline?.id?.id,
        fakePipeline(2).id,
      );
    }
  });

  it('give a writer that has failed no block on a stopped datanode', async () => {
    await using front = await withBucket();
    const commit = await open(front, 'k');
    const allocateBlockRequest = { ...commit(), excludeList: { containerIds: [99n] } };
    const allocate = () => front.submit('AllocateBlock', { allocateBlockRequest });
    front.state.stoppedIds = [fakePipeline(1).id];
    for (let count = 0; count < 4; count++) {
      const { pipeline } = (await allocate()).allocateBlockResponse!.keyLocation!;
      assert.equal(pipeline?.id?.id, fakePipeline(2).id);
    }
    front.state.stoppedIds.push(fakePipeline(2).id);
    assert.equal((await allocate()).status, Status.SCM_IN_SAFE_MODE);
  });

  it('give moved replicas a new pipeline id when the client insists', async () => {
    await using front = await withBucket();
    await put(front, 'k');
    const pipelineOf = async (args: Args) =>
      (await infoOf(front, 'k', args)).keyLocationList[0]!.keyLocations[0]!.pipeline!;
    const first = await pipelineOf({});
    front.state.replicas = fakePipeline(2).members;
    const second = await pipelineOf({ forceUpdateContainerCacheFromSCM: true });
    assert.equal(second.members[0]?.hostName, 'node-2.invalid');
    assert.notEqual(second.id?.id, first.id?.id);
  });

  it('number the blocks of parts, and describe one part alone', async () => {
    await using front = await withBucket();
    const { uploadId } = await front.om.call('createMultipartUpload', {
      ...BUCKET,
      key: 'k',
      owner: 'me',
    });
    const parts = [];
    for (const partNumber of [2, 5]) {
      const args = {
        isMultipartKey: true,
        multipartUploadID: uploadId,
        multipartNumber: partNumber,
      };
      const commitMultiPartUploadRequest = (await open(front, 'k', args))(args);
      const response = await front.submit('CommitMultiPartUpload', {
        commitMultiPartUploadRequest,
      });
      parts.push({ partNumber, etag: response.commitMultiPartUploadResponse!.eTag });
    }
    await front.om.call('completeMultipartUpload', { ...BUCKET, key: 'k', uploadId, parts });
    for (const [multipartNumber, size, numbers] of [
      [0, 20n, [2, 5]],
      [5, 10n, [5]],
      [1, 0n, []],
    ] as const) {
      const { dataSize, keyLocationList } = await infoOf(front, 'k', { multipartNumber });
      const found = keyLocationList[0]?.keyLocations.map(({ partNumber }) => partNumber);
      assert.deepEqual([dataSize, found], [size, numbers]);
    }
  });

  it("rename and list by the rules of Hadoop's file systems", async () => {
    await using front = await withBucket();
    for (const key of ['d/x', 'da', 'db', 'e']) await put(front, key);
    const rename = async (from: string, toKeyName: string) =>
      (await front.submit('RenameKey', { renameKeyRequest: { ...keyArgs(from), toKeyName } }))
        .status;
    assert.equal(await rename('e', 'd'), Status.OK);
    assert.equal(await rename('d/x', ''), Status.OK);
    assert.equal(await rename('da', 'db'), Status.KEY_ALREADY_EXISTS);
    assert.equal(await rename('da', 'none/a'), Status.KEY_RENAME_ERROR);
    const list = async (key: string, startKey: string, allowPartialPrefix = false) => {
      const options = { startKey, allowPartialPrefix, recursive: false, numEntries: 10n };
      const response = await front.submit('ListStatusLight', {
        listStatusRequest: { ...keyArgs(key), ...options },
      });
      const statuses = response.listStatusLightResponse?.statuses;
      return statuses?.map(({ basicKeyInfo }) => basicKeyInfo?.keyName) ?? response.status;
    };
    assert.deepEqual(await list('', 'da'), ['da', 'db', 'x']);
    assert.deepEqual(await list('d', '', true), ['d/e']);
    await put(front, 'dab');
    assert.deepEqual(await list('da', '', true), ['da', 'dab']);
    assert.deepEqual(await list('none/a', '', true), []);
    assert.equal(await list('none', ''), Status.FILE_NOT_FOUND);
  });

  it('refuse by name', async () => {
    await using front = await withBucket();
    const create = (args: Args) =>
      front.submit('CreateKey', { createKeyRequest: keyArgs('k', args) });
    const recovery = { ...(await open(front, 'k'))(), recovery: true };
    for (const [response, name] of [
      [await front.submit('CreateTenant'), /the command CreateTenant/],
      [await create({ type: ReplicationType.STAND_ALONE }), /STAND_ALONE/],
      [await front.submit('CommitKey', { commitKeyRequest: recovery }), /recovery/],
    ] as const) {
      assert.equal(response.status, Status.NOT_SUPPORTED_OPERATION);
      assert.match(response.message, name);
    }
    assert.equal((await front.submit('CreateKey')).status, Status.INVALID_REQUEST);
    const injected = await create({ metadata: [{ key: 'ETag', value: 'a\r\nb' }] });
    assert.equal(injected.status, Status.INVALID_REQUEST);
  });
});
