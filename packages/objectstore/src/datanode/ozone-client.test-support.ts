/** Speaks to datanodes as Ozone's Java client does, with the generated code. */
import { createHash } from 'node:crypto';
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { crc32, crc32c } from '@node-rs/crc32';
import { GrpcTransport, NO_RETRY, RaftClient, type RpcStatus } from 'kontiki';
import { addressOf } from '../model/address.js';
import type { NodeRef, Pipeline } from '../model/blocks.js';
import { READ_SERVICE_PATH } from '../proto/datanode-types.js';
import {
  ChecksumType,
  ContainerCommandRequestProtoSchema,
  type ContainerCommandResponseProto,
  ContainerCommandResponseProtoSchema,
  Type,
} from '../proto/gen/datanode_pb.js';
import { groupOf } from '../rpc/datanode/pipeline-group.js';
import { READ_LIMITS } from '../rpc/datanode/read-connections.js';

export type Request = MessageInitShape<typeof ContainerCommandRequestProtoSchema>;

export function encode(request: Request): Uint8Array {
  const whole = { containerID: 1n, datanodeUuid: 'any', version: 3, ...request } as Request;
  const schema = ContainerCommandRequestProtoSchema;
  return toBinary(schema, create(schema, whole));
}

export function frame(request: Request, data: Uint8Array = new Uint8Array(0)): Buffer {
  const header = encode(request);
  return Buffer.concat([bigEndian(header.length), header, data]);
}

export function bigEndian(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function checksumOf(type: ChecksumType, part: Uint8Array): Uint8Array {
  if (type === ChecksumType.CRC32) return bigEndian(crc32(part));
  if (type === ChecksumType.CRC32C) return bigEndian(crc32c(part));
  return createHash(type === ChecksumType.MD5 ? 'md5' : 'sha256')
    .update(part)
    .digest();
}

export function chunkInfo(
  offset: number,
  data: Uint8Array,
  type: ChecksumType = ChecksumType.CRC32,
  bytesPerChecksum = 16_384,
) {
  const count = type === ChecksumType.NONE ? 0 : Math.ceil(data.length / bytesPerChecksum);
  const checksums = Array.from({ length: count }, (_, n) =>
    checksumOf(type, data.subarray(n * bytesPerChecksum, (n + 1) * bytesPerChecksum)),
  );
  const checksumData = { type, bytesPerChecksum, checksums };
  return { chunkName: 'chunk', offset: BigInt(offset), len: BigInt(data.length), checksumData };
}

export type ChunkInfo = ReturnType<typeof chunkInfo>;

export function blockId(localId: number, commitSequenceId = 0n) {
  return { containerID: 1n, localID: BigInt(localId), blockCommitSequenceId: commitSequenceId };
}

export function writeChunk(localId: number, chunkData: ChunkInfo): Request {
  return { cmdType: Type.WriteChunk, writeChunk: { blockID: blockId(localId), chunkData } };
}

export function putBlock(localId: number, chunks: ChunkInfo[], eof = true): Request {
  const blockData = {
    blockID: blockId(localId),
    chunks,
    metadata: [{ key: 'TYPE', value: 'KEY' }],
  };
  return { cmdType: Type.PutBlock, putBlock: { blockData, eof } };
}

export function streamInit(localId: number): Buffer {
  return frame({ cmdType: Type.StreamInit, writeChunk: { blockID: blockId(localId) } });
}

export class OzoneClient {
  readonly raft: RaftClient;

  constructor(pipeline: Pipeline) {
    const { leaderId = '' } = pipeline;
    this.raft = RaftClient.create({
      group: groupOf(pipeline),
      leaderId,
      retryPolicy: NO_RETRY,
      options: {
        'raft.client.rpc.request.timeout': '60s',
        'raft.client.data-stream.request.timeout': '60s',
      },
    });
  }

  async send(request: Request, data?: Uint8Array) {
    const reply = await this.raft.async().send(frame(request, data));
    const schema = ContainerCommandResponseProtoSchema;
    return { ...fromBinary(schema, reply.message ?? new Uint8Array(0)), logIndex: reply.logIndex };
  }

  /** One call of the read service. */
  async call(node: NodeRef, message: Uint8Array) {
    const options = { tls: undefined, limits: READ_LIMITS };
    const target = addressOf(node.address, 'datanodeRead');
    const channel = new GrpcTransport({}).createChannel(target, options);
    const responses: ContainerCommandResponseProto[] = [];
    const status = await new Promise<RpcStatus>((onEnd) => {
      const stream = channel.openStream(READ_SERVICE_PATH, {
        onMessage: (bytes) =>
          responses.push(fromBinary(ContainerCommandResponseProtoSchema, bytes)),
        onEnd,
      });
      stream.send(message);
      stream.halfClose();
    });
    await new Promise<void>((done) => channel.close(0, done));
    return { status, responses };
  }

  async read(node: NodeRef, request: Request): Promise<ContainerCommandResponseProto> {
    const { status, responses } = await this.call(node, encode(request));
    if (responses[0] === undefined) throw new Error(`no response: ${status.message}`);
    return responses[0];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.raft.close();
  }
}
