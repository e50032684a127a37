/** What Ozone's clients could do with 0.1.0 goes on working during an upgrade. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoreError } from '../model/errors.js';
import { Status } from '../proto/gen/om_pb.js';
import { upgradeNeeded } from '../rpc/api/upgrade.js';
import { type FrontEnd, frontEnd } from './fixture.test-support.js';

function refuse(front: FrontEnd, refused: string, error = upgradeNeeded('om', refused)): void {
  front.state.beforeCall = (method) =>
    method === refused ? Promise.reject(error) : Promise.resolve();
}

test('only an unfinished upgrade excuses a new volume from storing its ACL', async () => {
  await using front = await frontEnd();
  const acl = { type: 2, name: 'staff', rights: Uint8Array.of(1), aclScope: 0 } as const;
  const create = async (volume: string) => {
    const volumeInfo = { volume, adminName: 'ann', ownerName: 'ann', volumeAcls: [acl] };
    return (await front.submit('CreateVolume', { createVolumeRequest: { volumeInfo } })).status;
  };
  refuse(front, 'changeAcl');
  assert.equal(await create('one'), Status.OK);
  refuse(front, 'changeAcl', new StoreError('NotSupported', 'for another reason'));
  assert.equal(await create('two'), Status.NOT_SUPPORTED_OPERATION);
});

test('a writer that excludes containers gets a block from 0.1.0', async () => {
  await using front = await frontEnd();
  await front.om.call('createBucket', {
    volume: 's3v',
    bucket: 'data',
    owner: 'a',
    layout: 'flat',
  });
  const keyArgs = { volumeName: 's3v', bucketName: 'data', keyName: 'key' };
  const { createKeyResponse } = await front.submit('CreateKey', { createKeyRequest: { keyArgs } });
  refuse(front, 'getRecentContainers');
  const excludeList = { containerIds: [1n, 2n, 3n] };
  const { allocateBlockResponse, message } = await front.submit('AllocateBlock', {
    allocateBlockRequest: { keyArgs, clientID: createKeyResponse!.ID, excludeList },
  });
  const block = allocateBlockResponse?.keyLocation?.blockID?.containerBlockID;
  assert.equal(block?.containerID, 4n, message);
});
