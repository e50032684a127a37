/**
 * The bytes of Hadoop RPC. After a preamble, each frame is a 4-byte big-endian length and then
 * protobuf messages, each with its length as a varint in front.
 */
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { messageOf } from '../model/errors.js';
import {
  RpcResponseHeaderProto_RpcErrorCodeProto as ErrorCode,
  IpcConnectionContextProtoSchema,
  RequestHeaderProtoSchema,
  RpcKindProto,
  type RpcRequestHeaderProto,
  RpcRequestHeaderProtoSchema,
  RpcResponseHeaderProtoSchema,
} from '../proto/gen/hadoop_rpc_pb.js';

const MAGIC = 'hrpc';
const VERSION = 9;
const PREAMBLE_BYTES = 7;
const LENGTH_BYTES = 4;
const CONTEXT_CALL_ID = -3;
const PING_CALL_ID = -4;

export type Frame =
  | { readonly kind: 'context'; readonly user: string | undefined }
  | { readonly kind: 'ping' }
  | {
      readonly kind: 'call';
      readonly header: RpcRequestHeaderProto;
      readonly protocol: string;
      readonly method: string;
      readonly request: Uint8Array;
    };

/** After this, the connection cannot go on. */
export interface Fault {
  readonly kind: 'fault';
  readonly code: ErrorCode;
  readonly message: string;
}

const fault = (code: ErrorCode, message: string): Fault => ({ kind: 'fault', code, message });

/** Splits the bytes of a connection into frames. Its memory grows with the bytes that arrive. */
export class FrameReader {
  readonly #maxFrameBytes: number;
  #buffer: Buffer = Buffer.alloc(0);
  #start = 0;
  #end = 0;
  #hasPreamble = false;

  constructor(maxFrameBytes: number) {
    this.#maxFrameBytes = maxFrameBytes;
  }

  get bufferedBytes(): number {
    return this.#end - this.#start;
  }

  push(chunk: Buffer): void {
    const kept = this.bufferedBytes;
    if (kept === 0) {
      [this.#buffer, this.#start, this.#end] = [chunk, 0, chunk.length];
      return;
    }
    if (this.#end + chunk.length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(2 * kept + chunk.length);
      this.#buffer.copy(larger, 0, this.#start, this.#end);
      [this.#buffer, this.#start, this.#end] = [larger, 0, kept];
    }
    this.#end += chunk.copy(this.#buffer, this.#end);
  }

  /** Undefined until more bytes arrive. */
  next(): Frame | Fault | undefined {
    if (!this.#hasPreamble) {
      if (this.bufferedBytes < PREAMBLE_BYTES) return undefined;
      const problem = checkPreamble(this.#take(PREAMBLE_BYTES));
      if (problem !== undefined) return problem;
      this.#hasPreamble = true;
    }
    if (this.bufferedBytes < LENGTH_BYTES) return undefined;
    const length = this.#buffer.readUInt32BE(this.#start);
    if (length > this.#maxFrameBytes) {
      const message = `a request of ${length} bytes exceeds the limit of ${this.#maxFrameBytes}`;
      return fault(ErrorCode.FATAL_INVALID_RPC_HEADER, message);
    }
    if (this.bufferedBytes < LENGTH_BYTES + length) return undefined;
    try {
      return parseFrame(this.#take(LENGTH_BYTES + length).subarray(LENGTH_BYTES));
    } catch (error) {
      const message = `this is not a frame of Hadoop RPC: ${messageOf(error)}`;
      return fault(ErrorCode.FATAL_DESERIALIZING_REQUEST, message);
    }
  }

  #take(length: number): Buffer {
    const bytes = this.#buffer.subarray(this.#start, this.#start + length);
    this.#start += length;
    if (this.bufferedBytes === 0) [this.#buffer, this.#start, this.#end] = [Buffer.alloc(0), 0, 0];
    return bytes;
  }
}

function checkPreamble(bytes: Buffer): Fault | undefined {
  if (bytes.toString('latin1', 0, MAGIC.length) !== MAGIC || bytes[4] !== VERSION) {
    return fault(ErrorCode.FATAL_VERSION_MISMATCH, `this port speaks Hadoop RPC ${VERSION}`);
  }
  if (bytes[6] === 0) return undefined;
  const message = 'this store does not support SASL and Kerberos: turn security off in the client';
  return fault(ErrorCode.FATAL_UNAUTHORIZED, message);
}

function parseFrame(bytes: Uint8Array): Frame | Fault {
  const reader = new BinaryReader(bytes);
  const options = { readUnknownFields: false };
  const header = fromBinary(RpcRequestHeaderProtoSchema, reader.bytes(), options);
  if (header.callId === PING_CALL_ID) return { kind: 'ping' };
  if (header.callId === CONTEXT_CALL_ID) {
    const { userInfo } = fromBinary(IpcConnectionContextProtoSchema, reader.bytes(), options);
    return { kind: 'context', user: userInfo?.effectiveUser };
  }
  if (header.callId < 0 || header.rpcKind !== RpcKindProto.RPC_PROTOCOL_BUFFER) {
    return fault(ErrorCode.FATAL_INVALID_RPC_HEADER, 'only calls with protobuf are served');
  }
  const target = fromBinary(RequestHeaderProtoSchema, reader.bytes(), options);
  const { declaringClassProtocolName: protocol, methodName: method } = target;
  return { kind: 'call', header, protocol, method, request: reader.bytes() };
}

export function responseFrame(
  header: Exclude<MessageInitShape<typeof RpcResponseHeaderProtoSchema>, { $typeName: string }>,
  response?: Uint8Array,
): Uint8Array {
  const message = create(RpcResponseHeaderProtoSchema, { ...header, serverIpcVersionNum: VERSION });
  const writer = new BinaryWriter()
    .raw(new Uint8Array(LENGTH_BYTES))
    .bytes(toBinary(RpcResponseHeaderProtoSchema, message));
  const frame = (response === undefined ? writer : writer.bytes(response)).finish();
  new DataView(frame.buffer, frame.byteOffset).setUint32(0, frame.length - LENGTH_BYTES);
  return frame;
}
