/** Commands whose clients leave while the front end waits for the OM (O-38d). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrpcTransport, NULL_LOGGER, nodeRuntime } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { Status } from '../proto/gen/om_pb.js';
import { noLeader, retrying, Stall } from '../rpc/control/stall.test-support.js';
import { CONTROL_LIMITS } from '../rpc/transport.js';
import {
  callFrame,
  type FrontEnd,
  frontEnd,
  PREAMBLE,
  rawConnection,
  requestBytes,
} from './fixture.test-support.js';
import { GRPC_PATH } from './index.js';

const BUCKET = { volume: 's3v', bucket: 'flat' };
const keyArgs = { volumeName: 's3v', bucketName: 'flat', keyName: 'k' };
const DELETION = { deleteKeyRequest: { keyArgs } };
const CALL_ID = 77;

async function start(attempt: Parameters<typeof retrying>[1]) {
  const ended: string[] = [];
  const front = await frontEnd({ leaderTimeoutMs: 60_000 }, (om) => ({
    om: retrying(om, attempt),
    audit: ({ name }) => ended.push(name),
  }));
  await front.om.call('createBucket', { ...BUCKET, owner: 'me', layout: 'flat' });
  const empty = { ...BUCKET, key: 'k', owner: 'me', data: { size: 0, blocks: [] } };
  const put = (etag: string) => front.om.call('commitKey', { ...empty, etag });
  await put('older');
  return { ...front, ended, put };
}

const etagsOf = async ({ om }: FrontEnd) =>
  (await om.call('listKeys', { ...BUCKET, limit: 9 })).items.map((one) => `${one.key}=${one.etag}`);

/** Each sends a request. The function that it returns resolves once the server knows of the end. */
const TRANSPORTS = {
  'Hadoop RPC'(front: FrontEnd, request: Uint8Array) {
    const { socket, closed } = rawConnection(front.rpcPort);
    socket.resume().write(Buffer.concat([PREAMBLE, callFrame(CALL_ID, request)]));
    return async () => {
      socket.end();
      await closed;
    };
  },
  gRPC(front: FrontEnd, request: Uint8Array) {
    const transport = new GrpcTransport({ runtime: nodeRuntime(), logger: NULL_LOGGER });
    const options = { tls: undefined, limits: CONTROL_LIMITS };
    const channel = transport.createChannel(`127.0.0.1:${front.grpcPort}`, options);
    const pending = channel.call(GRPC_PATH, request, {}, () => undefined);
    return async () => {
      pending.cancel();
      await new Promise((done) => channel.call(GRPC_PATH, requestBytes('ServiceList'), {}, done));
      await channel.close(0);
    };
  },
};

const COMMANDS = [
  ['DeleteKey', 'deleteKeys', DELETION],
  ['RenameKey', 'renameKey', { renameKeyRequest: { keyArgs, toKeyName: 'moved' } }],
] as const;

for (const [transport, send] of Object.entries(TRANSPORTS)) {
  for (const [command, method, fields] of COMMANDS) {
    test(`an abandoned ${command} over ${transport} leaves a later version alone`, async () => {
      const stall = new Stall(method);
      await using front = await start((request, pass) => stall.attempt(request, pass));
      const leave = send(front, requestBytes(command, fields));
      await eventually('the command waits', () => stall.hasBegun);
      await leave();
      await front.put('newer');
      stall.end();
      await eventually('the command has ended', () => front.ended.includes(command));
      assert.deepEqual(await etagsOf(front), ['k=newer']);
    });
  }
}

for (const lost of ['request', 'reply']) {
  test(`a call whose ${lost} is lost runs once if another connection repeats it`, async () => {
    let [hasWaited, isStalled] = [false, true];
    await using front = await start(async (_request, pass) => {
      if (!isStalled) return await pass();
      if (lost === 'reply') await pass();
      hasWaited = true;
      throw noLeader();
    });
    const leave = TRANSPORTS['Hadoop RPC'](front, requestBytes('DeleteKey', DELETION));
    await eventually('the command waits', () => hasWaited);
    await leave();
    await eventually('the command is given up', () => front.ended.length === 1);
    isStalled = false;
    assert.equal((await front.submit('DeleteKey', DELETION, CALL_ID)).status, Status.OK);
    assert.deepEqual(await etagsOf(front), []);
  });
}
