import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { GrpcTransport, NULL_LOGGER, nodeRuntime, type RpcStatus, StatusCode } from 'kontiki';
import { StoreError } from '../model/errors.js';
import { RpcResponseHeaderProto_RpcErrorCodeProto as Code } from '../proto/gen/hadoop_rpc_pb.js';
import { OMResponseSchema, Status } from '../proto/gen/om_pb.js';
import { CONTROL_LIMITS } from '../rpc/transport.js';
import {
  callFrame,
  frontEnd,
  lengthBytes,
  PREAMBLE,
  rawConnection,
  requestBytes,
} from './fixture.test-support.js';
import { FrameReader } from './hadoop-frames.js';
import { GRPC_PATH } from './index.js';

const S3_CONTEXT = requestBytes('GetS3VolumeContext');
const noLeader = () => Promise.reject(new StoreError('Unavailable', 'no leader'));

function gate() {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { open, opened };
}

describe('Hadoop RPC', () => {
  it('finds the same frames however the bytes are split', () => {
    const requests = [Buffer.alloc(0), Buffer.alloc(300, 1), Buffer.alloc(5, 2)];
    const bytes = Buffer.concat([PREAMBLE, ...requests.map((one, id) => callFrame(id, one))]);
    for (let size = 1; size <= bytes.length; size++) {
      const reader = new FrameReader(1000);
      const found: Uint8Array[] = [];
      for (let start = 0; start < bytes.length; start += size) {
        reader.push(bytes.subarray(start, start + size));
        for (let frame = reader.next(); frame?.kind === 'call'; frame = reader.next()) {
          found.push(frame.request);
        }
      }
      assert.deepEqual([found, reader.bufferedBytes], [requests, 0]);
    }
  });

  it('closes a connection with malformed bytes, and serves the others', async () => {
    await using front = await frontEnd({ maxRequestBytes: 1000 });
    for (const [code, ...parts] of [
      [Code.FATAL_VERSION_MISMATCH, Buffer.from('GET / HTTP/1.1\r\n\r\n')],
      [Code.FATAL_UNAUTHORIZED, Buffer.from('hrpc\x09\0\xdf', 'latin1')],
      [Code.FATAL_INVALID_RPC_HEADER, PREAMBLE, lengthBytes(1001)],
      [Code.FATAL_INVALID_RPC_HEADER, PREAMBLE, callFrame(-33, S3_CONTEXT)],
      [Code.FATAL_DESERIALIZING_REQUEST, PREAMBLE, lengthBytes(0)],
      [Code.FATAL_DESERIALIZING_REQUEST, PREAMBLE, lengthBytes(3), Buffer.of(100, 1, 2)],
    ] as const) {
      const bad = rawConnection(front.rpcPort);
      bad.socket.write(Buffer.concat(parts));
      assert.equal((await bad.next())?.header.errorDetail, code);
      assert.equal(await bad.next(), undefined);
      assert.equal((await front.submit('ServiceList')).status, Status.OK);
    }
  });

  it('refuses another protocol and an undecodable request, and keeps the connection', async () => {
    await using front = await frontEnd();
    front.connection.socket.write(callFrame(1, S3_CONTEXT, 'Admin'));
    assert.match((await front.connection.next())?.header.errorMsg ?? '', /the protocol "Admin"/);
    front.connection.socket.write(callFrame(2, Buffer.of(0x5a, 0x7f)));
    assert.equal((await front.connection.next())?.response?.status, Status.INVALID_REQUEST);
  });

  it('runs a repeated call once', async () => {
    await using front = await frontEnd();
    const volumeInfo = { volume: 'vol', ownerName: 'me', adminName: 'me' };
    const create = async (callId: number) =>
      (await front.submit('CreateVolume', { createVolumeRequest: { volumeInfo } }, callId)).status;
    const statuses = [await create(5), await create(5), await create(6)];
    assert.deepEqual(statuses, [Status.OK, Status.OK, Status.VOLUME_ALREADY_EXISTS]);
  });

  it('sends the client on when there is no leader', async () => {
    await using front = await frontEnd();
    front.state.beforeCall = noLeader;
    await assert.rejects(front.submit('GetS3VolumeContext'), /\.OMNotLeaderException$/);
  });

  it('holds back the calls of a connection, and rejects those beyond the total', async () => {
    await using front = await frontEnd({ maxCallsPerConnection: 2, maxCalls: 2 });
    const [called, release] = [gate(), gate()];
    front.state.beforeCall = () => {
      called.open();
      return release.opened;
    };
    const eager = rawConnection(front.rpcPort);
    const ids = [1, 2, 3, 4, 5];
    eager.socket.write(Buffer.concat([PREAMBLE, ...ids.map((id) => callFrame(id, S3_CONTEXT))]));
    await called.opened;
    await assert.rejects(front.submit('ServiceList'), /\.OMLeaderNotReadyException$/);
    release.open();
    for (const _ of ids) assert.equal((await eager.next())?.response?.status, Status.OK);
  });

  it('drops a connection that buffers too much', async () => {
    await using front = await frontEnd({ maxBufferedBytes: 50_000 });
    const { socket, closed } = rawConnection(front.rpcPort);
    socket.resume().write(Buffer.concat([PREAMBLE, lengthBytes(100_000), Buffer.alloc(60_000)]));
    await closed;
    assert.equal((await front.submit('ServiceList')).status, Status.OK);
  });

  it('drops a connection that never completes a frame', async () => {
    await using front = await frontEnd({ idleTimeoutMs: 20 });
    front.connection.socket.resume();
    await front.connection.closed;
    assert.equal(front.connection.socket.destroyed, true);
  });
});

describe('gRPC', () => {
  it('answers, names the exception without a leader, and limits requests', async (t) => {
    await using front = await frontEnd({ maxRequestBytes: 1000 });
    const transport = new GrpcTransport({ runtime: nodeRuntime(), logger: NULL_LOGGER });
    const options = { tls: undefined, limits: CONTROL_LIMITS };
    const channel = transport.createChannel(`127.0.0.1:${front.grpcPort}`, options);
    t.after(() => channel.close(0));
    const call = (request: Uint8Array) =>
      new Promise<RpcStatus & { reply: Uint8Array }>((resolve) => {
        channel.call(GRPC_PATH, request, {}, (status, reply = Buffer.alloc(0)) =>
          resolve({ ...status, reply }),
        );
      });
    assert.equal((await call(Buffer.alloc(1001))).code, StatusCode.RESOURCE_EXHAUSTED);
    assert.equal(fromBinary(OMResponseSchema, (await call(S3_CONTEXT)).reply).status, Status.OK);
    front.state.beforeCall = noLeader;
    const { code, message } = await call(S3_CONTEXT);
    assert.equal(code, StatusCode.INTERNAL);
    assert.match(message, /^org\.[\w.]+\.OMNotLeaderException: no leader$/);
  });
});
