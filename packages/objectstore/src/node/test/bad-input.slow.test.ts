import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { get } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { basename, dirname } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { test } from 'node:test';
import { GetObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { fromBinary } from '@bufbuild/protobuf';
import { SeededRandom } from 'kontiki/testing';
import { PORT_OFFSETS, parseAddress } from '../../model/address.js';
import { isStoreError } from '../../model/errors.js';
import { callFrame, PREAMBLE, requestBytes } from '../../ozone/fixture.test-support.js';
import { GRPC_PATH } from '../../ozone/index.js';
import { READ_SERVICE_PATH } from '../../proto/datanode-types.js';
import { OMResponseSchema, Status } from '../../proto/gen/om_pb.js';
import { CONTROL_PATH } from '../../rpc/control/control-protocol.js';
import type { StoreNode } from '../store-node.js';
import { inProcessCluster, untilHealthy } from './cluster.test-support.js';

process.env['AWS_EC2_METADATA_DISABLED'] = 'true';

const RAFT_PATHS = [
  'RaftClientProtocolService/ordered',
  'RaftClientProtocolService/unordered',
  'RaftServerProtocolService/appendEntries',
  'RaftServerProtocolService/requestVote',
  'RaftServerProtocolService/installSnapshot',
  'AdminProtocolService/groupManagement',
].map((method) => `/ratis.grpc.${method}`);

const GRPC_PATHS: Partial<Record<string, readonly string[]>> = {
  control: [CONTROL_PATH],
  omRaft: RAFT_PATHS,
  scmRaft: RAFT_PATHS,
  datanodeRaft: RAFT_PATHS,
  datanodeRead: [READ_SERVICE_PATH],
  ozoneGrpc: [GRPC_PATH],
};

const OZONE_REQUEST = requestBytes('GetS3VolumeContext');

const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex');
const GOAWAY = hex('07 00 00000000').toString('latin1');
const HTTP2_START = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  hex('000000 04 00 00000000'),
]);

/** Each is wrong in every protocol of a node. */
function malformedBytes(random: SeededRandom): Buffer[] {
  const noise = (count: number) => Buffer.from(random.bytes(count));
  return [
    noise(3),
    noise(70_000),
    Buffer.alloc(64),
    Buffer.alloc(64, 0xff),
    // Data stream packets: sizes that are huge, a header that is noise, and a truncated one.
    hex('7fffffff 7fffffffffffffff'),
    Buffer.concat([hex('00000020 0000000000000010'), noise(48)]),
    Buffer.concat([hex('00000020 0000000000100000'), noise(10)]),
    // HTTP/2 frames: oversized, with broken header compression, and on the wrong stream.
    Buffer.concat([HTTP2_START, hex('ffffff 00 00 00000001'), noise(100)]),
    Buffer.concat([HTTP2_START, hex('000004 01 05 00000001 ffffffff')]),
    Buffer.concat([HTTP2_START, hex('000001 00 00 00000000 00')]),
    // Hadoop RPC frames: huge, with a header that is noise, and with a request that is.
    Buffer.concat([PREAMBLE, hex('7fffffff'), noise(10)]),
    Buffer.concat([PREAMBLE, hex('00000020'), noise(32)]),
    Buffer.concat([PREAMBLE, callFrame(1, Buffer.alloc(40, 0xff))]),
    ...[
      'POST /api/session HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n' +
        'Content-Length: 2\r\n\r\n{[',
      'GET /api/%zz%00 HTTP/1.1\r\nHost: localhost\r\n\r\n',
      'GET //[ HTTP/1.1\r\nHost: localhost\r\n\r\n',
      'GET /api/info HTTP/1.1\r\nHost: [\r\n\r\n',
      'GET /%zz%00 HTTP/1.1\r\nHost: a\r\n\r\n',
      'GET //[ HTTP/1.1\r\nHost: a\r\n\r\n',
      `GET /metrics HTTP/1.1\r\nHost: a\r\nX: ${'x'.repeat(100_000)}\r\n\r\n`,
      'PUT /good/key HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n',
      'PUT /good/key HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n',
      'PUT /good/key HTTP/1.1\r\nHost: a\r\nAuthorization: AWS4-HMAC-SHA256 ,=,\r\n\r\n',
    ].map((text) => Buffer.from(text)),
  ];
}

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/** Bodies of gRPC calls: broken framing, and intact frames around broken messages. */
function malformedMessages(): Buffer[] {
  return [
    hex('00 ffffffff 00'),
    hex('07 00000001 00'),
    hex('00 00000010 0a'),
    framed(hex('0a ffffffff07')),
    framed(Buffer.alloc(40, 0xff)),
    framed(Buffer.from(`[1,${'['.repeat(20_000)}`)),
  ];
}

/** Resolves to the reply, once the node has closed the connection or sent HTTP/2's GOAWAY. */
async function sendBytes(port: number, bytes: Buffer): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  let reply = '';
  socket.on('data', (data) => {
    reply += data.toString('latin1');
    // Node 20 leaves such a connection open, until the server's keepalive ends it.
    if (reply.includes(GOAWAY)) socket.destroy();
  });
  // A reset is a refusal too.
  socket.on('error', () => undefined);
  await new Promise((closed) => socket.once('close', closed).end(bytes));
  return reply;
}

/** Resolves to the gRPC status, if the call got one before it was closed. */
async function sendCall(port: number, path: string, body: Buffer): Promise<unknown> {
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  await once(session, 'connect');
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
  const call = session.request({ ...headers, te: 'trailers' });
  let status: unknown;
  for (const event of ['response', 'trailers']) {
    call.on(event, (received) => (status ??= received['grpc-status']));
  }
  for (const emitter of [session, call]) emitter.on('error', () => undefined);
  const reply: Buffer[] = [];
  call.on('data', (data: Buffer) => reply.push(data));
  await new Promise((closed) => call.once('close', closed).end(body));
  session.destroy();
  if (path !== GRPC_PATH || status !== '0') return status;
  // Ozone's protocol has its own status, in the reply.
  const own = fromBinary(OMResponseSchema, Buffer.concat(reply).subarray(5)).status;
  return own === Status.OK ? status : Status[own];
}

/** Resolves to the reply to a well-formed Hadoop RPC call. */
async function callOzone(port: number): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(Buffer.concat([PREAMBLE, callFrame(1, OZONE_REQUEST)]));
  let reply = Buffer.alloc(0);
  for await (const data of socket) {
    reply = Buffer.concat([reply, data]);
    if (reply.length >= 4 && reply.length >= 4 + reply.readUInt32BE()) break;
  }
  return reply.toString('latin1');
}

/** It keeps no connection, which the server could close as the next request leaves. */
async function assertServes(url: string): Promise<void> {
  const [response] = await once(get(url, { agent: false }), 'response');
  assert.equal(response.statusCode, 200, await textOf(response));
}

function s3Of({ s3Endpoint, accessKey }: StoreNode): S3Client & Disposable {
  const s3 = new S3Client({
    endpoint: s3Endpoint!,
    region: 'us-east-1',
    forcePathStyle: true,
    credentials: { accessKeyId: accessKey!.id, secretAccessKey: accessKey!.secret },
    maxAttempts: 1,
  });
  return Object.assign(s3, { [Symbol.dispose]: () => s3.destroy() });
}

async function getOverS3(s3: S3Client, Bucket: string, Key: string): Promise<Buffer> {
  const { Body } = await s3.send(new GetObjectCommand({ Bucket, Key }));
  return Buffer.from(await Body!.transformToByteArray());
}

test('every port refuses malformed frames, while a good client goes on', async () => {
  await using cluster = await inProcessCluster(1, {
    monitoring: { port: 0 },
    console: { port: 0 },
    ozone: { rpcPort: 0, grpcPort: 0 },
    buckets: ['good'],
  });
  const node = await cluster.start(0, { transfer: { writePath: 'stream' } });
  const store = await cluster.connect();
  using s3 = s3Of(node);
  const useEveryPort = async (): Promise<void> => {
    const [small, large] = [randomBytes(1000), randomBytes(600_000)];
    await store.put('good', 'small', small);
    await s3.send(new PutObjectCommand({ Bucket: 'good', Key: 'large', Body: large }));
    assert.ok(small.equals(await getOverS3(s3, 'good', 'small')));
    assert.ok(large.equals(await store.getBytes('good', 'large')));
    await assertServes(`${node.monitoringUrl}/readyz`);
    await assertServes(`${node.consoleUrl}/api/info`);
    assert.equal(await sendCall(node.ozone!.grpcPort, GRPC_PATH, framed(OZONE_REQUEST)), '0');
    assert.match(await callOzone(node.ozone!.rpcPort), /s3v/);
  };
  const first = parseAddress(node.address).port;
  const ports = {
    ...Object.fromEntries(Object.entries(PORT_OFFSETS).map(([name, at]) => [name, first + at])),
    s3: Number(new URL(node.s3Endpoint!).port),
    metrics: Number(new URL(node.monitoringUrl!).port),
    console: Number(new URL(node.consoleUrl!).port),
    ozoneRpc: node.ozone!.rpcPort,
    ozoneGrpc: node.ozone!.grpcPort,
  };
  const random = new SeededRandom(1);
  for (const [name, port] of Object.entries(ports)) {
    const frames = malformedBytes(random).map(async (bytes, index) => {
      const reply = await sendBytes(port, bytes);
      assert.doesNotMatch(reply, /^HTTP\/1\.1 [25]/, `${name}, frame ${index}`);
    });
    const calls = (GRPC_PATHS[name] ?? []).map(async (path) => {
      for (const [index, body] of malformedMessages().entries()) {
        assert.notEqual(await sendCall(port, path, body), '0', `${name}${path}, message ${index}`);
      }
    });
    await Promise.all([useEveryPort(), ...frames, ...calls]);
  }
  await useEveryPort();
  assert.equal((await untilHealthy(store, 1)).blocks, 2);
});

test('a key name never becomes a file name', async () => {
  await using cluster = await inProcessCluster(1);
  const node = await cluster.start(0);
  const store = node.client;
  using s3 = s3Of(node);
  const root = dirname(cluster.directoryOf(0));
  const keys = [
    ...[1, 2, 3, 4].map((depth) => `${'../'.repeat(depth)}marked`),
    `${root}/marked`,
    'marked/./../marked',
    '..\\..\\marked',
    '%2e%2e%2fmarked',
    'marked\0.block',
    'marked\r\n',
    `marked${'é'.repeat(500)}`,
    'marked/disk.json',
  ];
  await store.createBucket('marked-flat');
  await store.createBucket('marked-directories', { layout: 'directories' });
  for (const [index, key] of keys.entries()) {
    const body = randomBytes(index % 2 === 0 ? 600_000 : 100);
    await s3.send(new PutObjectCommand({ Bucket: 'marked-flat', Key: key, Body: body }));
    assert.ok(body.equals(await store.getBytes('marked-flat', key)), key);
    const upload = await store.createMultipartUpload('marked-flat', key);
    await upload.putPart(1, body);
    const refusal = await store.put('marked-directories', key, body).then(
      () => undefined,
      (error) => error,
    );
    const hasBadSegment = key.split('/').some((segment) => ['', '.', '..'].includes(segment));
    assert.equal(isStoreError(refusal, 'InvalidName'), hasBadSegment, `${key}: ${refusal}`);
  }
  await cluster.stop(0);

  const paths = await readdir(root, { recursive: true });
  assert.deepEqual(await readdir(root), [basename(cluster.directoryOf(0))]);
  assert.deepEqual(
    paths.filter((path) => path.includes('marked')),
    [],
  );
  const data = paths.filter((path) => /containers.\d+./.test(path) && /\.\w+$/.test(path));
  assert.ok(data.length >= keys.length);
  for (const path of data) assert.match(basename(path), /^\d+\.(block|pack)$/);
});
