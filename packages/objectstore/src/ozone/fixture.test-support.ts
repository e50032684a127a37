/** A front end on an OM without Raft, and a minimal Hadoop RPC client. */

import { once } from 'node:events';
import { connect } from 'node:net';
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { MetricRegistries, NULL_LOGGER, nodeRuntime } from 'kontiki';
import { StoreError } from '../model/errors.js';
import { fakePipeline, localOm } from '../om/local-om.test-support.js';
import {
  RequestHeaderProtoSchema,
  RpcRequestHeaderProtoSchema,
  RpcResponseHeaderProtoSchema,
} from '../proto/gen/hadoop_rpc_pb.js';
import { OMRequestSchema, OMResponseSchema, Type } from '../proto/gen/om_pb.js';
import type { OmClient } from '../rpc/api/om-api.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import { type OzoneFrontEndOptions, startOzoneFrontEnd } from './index.js';
import { DEFAULT_OZONE_SETTINGS, type OzoneSettings } from './settings.js';

export const PREAMBLE = Buffer.from('hrpc\x09\0\0', 'latin1');
const PROTOCOL = 'org.apache.hadoop.ozone.om.protocol.OzoneManagerProtocol';

type Fields = Exclude<MessageInitShape<typeof OMRequestSchema>, { $typeName: string }>;

export function requestBytes(command: keyof typeof Type, fields: Fields = {}): Uint8Array {
  const request = { ...fields, cmdType: Type[command], clientId: 'client' };
  return toBinary(OMRequestSchema, create(OMRequestSchema, request));
}

export function callFrame(callId: number, request: Uint8Array, protocol = PROTOCOL): Buffer {
  const header = { callId, rpcKind: 2 as const, clientId: Buffer.alloc(16, 7) };
  const target = {
    methodName: 'submitRequest',
    declaringClassProtocolName: protocol,
    clientProtocolVersion: 1n,
  };
  const body = new BinaryWriter()
    .bytes(toBinary(RpcRequestHeaderProtoSchema, create(RpcRequestHeaderProtoSchema, header)))
    .bytes(toBinary(RequestHeaderProtoSchema, create(RequestHeaderProtoSchema, target)))
    .bytes(request)
    .finish();
  return Buffer.concat([lengthBytes(body.length), body]);
}

export function lengthBytes(length: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(length);
  return bytes;
}

async function* repliesOf(socket: AsyncIterable<Buffer>) {
  let bytes = Buffer.alloc(0);
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk]);
    while (bytes.length >= 4 && bytes.length >= 4 + bytes.readUInt32BE()) {
      const reader = new BinaryReader(bytes.subarray(4, 4 + bytes.readUInt32BE()));
      bytes = bytes.subarray(4 + reader.len);
      const header = fromBinary(RpcResponseHeaderProtoSchema, reader.bytes());
      const hasResponse = reader.pos < reader.len;
      yield {
        header,
        response: hasResponse ? fromBinary(OMResponseSchema, reader.bytes()) : undefined,
      };
    }
  }
}

export function rawConnection(port: number) {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  const replies = repliesOf(socket);
  const closed = once(socket, 'close').catch(() => undefined);
  return { socket, closed, next: async () => (await replies.next()).value };
}

export async function frontEnd(
  settings: Partial<OzoneSettings> = {},
  optionsFor?: (om: OmClient) => Partial<OzoneFrontEndOptions>,
) {
  const om = await localOm({ settings: { minPartBytes: 1 } });
  const state = {
    /** Where every container is. */
    replicas: fakePipeline(1).members,
    stoppedIds: [] as string[],
    /** Runs before each call to the OM. */
    beforeCall: (_method: string, _args: object): Promise<unknown> => Promise.resolve(),
  };
  const scm = async (method: string, { policy }: { policy?: string }) => {
    if (policy === 'rs-10-4') throw new StoreError('InvalidArgument', 'too few nodes');
    return method === 'getStatus' ? { replicas: 1 } : { locations: [{ replicas: state.replicas }] };
  };
  const gated: OmClient['call'] = (method, args, options) =>
    state.beforeCall(method, args).then(() => om.call(method, args, options));
  const server = await startOzoneFrontEnd({
    om: { call: gated },
    scm: { call: scm as ScmClient['call'] },
    host: '127.0.0.1',
    rpcPort: 0,
    grpcPort: 0,
    settings: { ...DEFAULT_OZONE_SETTINGS, ...settings },
    isStopped: async ({ id }) => state.stoppedIds.includes(id),
    metrics: new MetricRegistries(),
    runtime: nodeRuntime(),
    logger: NULL_LOGGER,
    ...optionsFor?.(om),
  });
  const connection = rawConnection(server.rpcPort);
  connection.socket.write(PREAMBLE);
  let lastId = 0;
  return {
    ...server,
    om,
    state,
    connection,
    async submit(command: keyof typeof Type, fields: Fields = {}, callId = ++lastId) {
      connection.socket.write(callFrame(callId, requestBytes(command, fields)));
      const reply = await connection.next();
      if (reply?.response === undefined) throw new Error(reply?.header.exceptionClassName);
      return reply.response;
    },
    async [Symbol.asyncDispose]() {
      await server.close();
      await om[Symbol.asyncDispose]();
    },
  };
}

export type FrontEnd = Awaited<ReturnType<typeof frontEnd>>;
