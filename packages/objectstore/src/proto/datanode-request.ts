import type { MessagePool } from 'kontiki/internal';
import type { Chunk } from '../model/checksums.js';
import {
  readBlock,
  readBlockId,
  readChunk,
  readWhole,
  required,
  type WireBlockId,
  writeBlockId,
  writeChunk,
  writeWhole,
} from './datanode-parts.js';
import { Command, createRequest, type DatanodeRequest } from './datanode-types.js';
import { asBuffer, malformed, WireReader, WireWriter } from './wire.js';

interface Body {
  readonly field: number;
  write(writer: WireWriter, request: DatanodeRequest): void;
  read(reader: WireReader, request: DatanodeRequest): void;
}

const MAX_TRACE_ID_LENGTH = 1024;
const PREFIX_BYTES = 4;

function setId(request: DatanodeRequest, id: WireBlockId): void {
  if (id.containerId !== request.containerId) throw malformed('it names two containers');
  request.localId = id.localId;
  request.commitSequenceId = id.commitSequenceId;
}

function refuseInlineData(reader: WireReader): void {
  if (reader.bytes().length > 0) throw malformed('chunk bytes must follow the header');
}

const PUT_BLOCK: Body = {
  field: 12,
  write(writer, request) {
    const start = writer.begin(1);
    writeBlockId(writer, 1, request);
    for (const chunk of request.chunks) writeChunk(writer, 4, chunk);
    writer.end(start);
    if (request.isLast) writer.number(2, 1);
  },
  read(reader, request) {
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 2) request.isLast = reader.number() !== 0;
      if (field !== 1) continue;
      const block = readBlock(reader.message());
      setId(request, block);
      request.chunks = block.chunks;
      if (block.isIncremental) request.unsupported = 'an incremental chunk list';
    }
  },
};

const GET_BLOCK: Body = {
  field: 13,
  write: (writer, request) => writeBlockId(writer, 1, request),
  read: (reader, request) => setId(request, readBlockId(required(reader, 1))),
};

const LIST_BLOCK: Body = {
  field: 15,
  write(writer, request) {
    writer.number(2, request.localId);
    writer.number(3, request.limit);
    if (request.verify) writer.number(1000, 1);
    if (request.isBrief) writer.number(1001, 1);
  },
  read(reader, request) {
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 2) request.localId = reader.number();
      else if (field === 3) request.limit = reader.number();
      else if (field === 1000) request.verify = reader.number() !== 0;
      else if (field === 1001) request.isBrief = reader.number() !== 0;
    }
  },
};

const READ_CHUNK: Body = {
  field: 16,
  write(writer, request) {
    WRITE_CHUNK.write(writer, request);
    if (request.isUncommitted) writer.number(1000, 1);
  },
  read(reader, request) {
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 1) setId(request, readBlockId(reader.message()));
      else if (field === 2) request.chunk = readChunk(reader.message());
      else if (field === 1000) request.isUncommitted = reader.number() !== 0;
    }
  },
};

const WRITE_CHUNK: Body = {
  field: 17,
  write(writer, request) {
    writeBlockId(writer, 1, request);
    if (request.chunk !== undefined) writeChunk(writer, 2, request.chunk);
  },
  read(reader, request) {
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 1) setId(request, readBlockId(reader.message()));
      else if (field === 2) request.chunk = readChunk(reader.message());
      else if (field === 3) refuseInlineData(reader);
      else if (field === 4) request.unsupported = 'a PutBlock inside a WriteChunk';
    }
  },
};

const PUT_SMALL_FILE: Body = {
  field: 20,
  write(writer, request) {
    const start = writer.begin(1);
    PUT_BLOCK.write(writer, request);
    writer.end(start);
    writeChunk(writer, 2, request.chunk as Chunk);
    writer.text(3, '');
  },
  read(reader, request) {
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 1) PUT_BLOCK.read(reader.message(), request);
      else if (field === 2) request.chunk = readChunk(reader.message());
      else if (field === 3) refuseInlineData(reader);
    }
    // The chunk is the whole block, whatever the block's own list says.
    request.chunks = request.chunk === undefined ? [] : [request.chunk];
  },
};

const GET_SMALL_FILE: Body = {
  field: 21,
  write(writer, request) {
    const start = writer.begin(1);
    GET_BLOCK.write(writer, request);
    writer.end(start);
  },
  read: (reader, request) => GET_BLOCK.read(required(reader, 1), request),
};

const READ_BLOCK: Body = {
  field: 28,
  write(writer, request) {
    writeBlockId(writer, 1, request);
    writer.number(2, request.offset);
    if (request.length > 0) writer.number(3, request.length);
    if (request.limit > 0) writer.number(4, request.limit);
  },
  read(reader, request) {
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 1) setId(request, readBlockId(reader.message()));
      else if (field === 2) request.offset = reader.number();
      else if (field === 3) request.length = reader.number();
      else if (field === 4) request.limit = reader.number();
    }
  },
};

const BODIES = new Map<number, Body>([
  [Command.PutBlock, PUT_BLOCK],
  [Command.GetBlock, GET_BLOCK],
  [Command.GetCommittedBlockLength, { ...GET_BLOCK, field: 22 }],
  [Command.FinalizeBlock, { ...GET_BLOCK, field: 25 }],
  [Command.ListBlock, LIST_BLOCK],
  [Command.ReadChunk, READ_CHUNK],
  [Command.WriteChunk, WRITE_CHUNK],
  [Command.StreamInit, WRITE_CHUNK],
  [Command.PutSmallFile, PUT_SMALL_FILE],
  [Command.GetSmallFile, GET_SMALL_FILE],
  [Command.ReadBlock, READ_BLOCK],
]);

/** A ContainerCommandRequestProto, up to `request.data`, which the caller sends after it. */
export function encodeRequest(request: DatanodeRequest, nodeId = request.nodeId): Buffer {
  const writer = new WireWriter();
  writer.number(1, request.command);
  if (request.traceId !== '') writer.text(2, request.traceId);
  writer.number(3, request.containerId);
  writer.text(4, '');
  const body = BODIES.get(request.command);
  if (body !== undefined) {
    const start = writer.begin(body.field);
    body.write(writer, request);
    writer.end(start);
  }
  if (request.command === Command.StreamInit && request.isLast) writer.number(1004, 1);
  if (request.digest !== 0) writer.number(1000, request.digest);
  if (request.shardPlace !== 0) writer.number(1005, request.shardPlace);
  if (nodeId !== '') writer.text(1006, nodeId);
  if (request.whole !== undefined) {
    writeWhole(writer, 1001, request.whole);
    for (const chunk of request.chunks) writeChunk(writer, 1002, chunk);
  }
  if (request.data !== undefined) writer.tail(1003, request.data.length);
  return writer.finish();
}

/** Throws `InvalidArgument`. Only `data` refers to `bytes`. */
export function decodeRequest(bytes: Uint8Array): DatanodeRequest {
  const buffer = asBuffer(bytes);
  const request = createRequest(0, 0);
  const reader = new WireReader(buffer);
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) request.command = reader.number();
    else if (field === 2) request.traceId = reader.text();
    else if (field === 3) request.containerId = reader.number();
    else if (field === 1000) request.digest = reader.number();
    else if (field === 1001) request.whole = readWhole(reader.message());
    else if (field === 1002) request.chunks.push(readChunk(reader.message()));
    else if (field === 1003) request.data = reader.bytes();
    else if (field === 1004) request.isLast = reader.number() !== 0;
    else if (field === 1005) request.shardPlace = reader.number();
    else if (field === 1006) request.nodeId = reader.text();
  }
  if (request.command === 0) throw malformed('it has no command');
  if (request.traceId.length > MAX_TRACE_ID_LENGTH) throw malformed('its traceID is too long');
  const body = BODIES.get(request.command);
  body?.read(required(new WireReader(buffer), body.field), request);
  return request;
}

/** The content of a Raft request, or the header of a data stream. With `pool`, it is lent. */
export function frameRequest(
  request: DatanodeRequest,
  data: readonly Uint8Array[] = [],
  pool?: Pick<MessagePool, 'lend'>,
): Buffer {
  const header = encodeRequest(request);
  const prefix = Buffer.allocUnsafe(PREFIX_BYTES);
  prefix.writeUInt32BE(header.length);
  const parts = [prefix, header, ...data];
  const lent = pool?.lend(parts.reduce((sum, part) => sum + part.length, 0));
  if (lent === undefined) return Buffer.concat(parts);
  const frame = asBuffer(lent);
  let end = 0;
  for (const part of parts) {
    end += part.length;
    // From shared memory, `copy` and `set` go byte by byte unless both sides are aligned.
    if (part.length > 0) frame.fill(part, end - part.length, end);
  }
  return frame;
}

/** The inverse of `frameRequest`, as views. Throws `InvalidArgument`. */
export function splitFrame(message: Uint8Array): { header: Buffer; data: Buffer } {
  const buffer = asBuffer(message);
  const end = buffer.length < PREFIX_BYTES ? Infinity : PREFIX_BYTES + buffer.readUInt32BE(0);
  if (end > buffer.length) throw malformed('it is shorter than its header');
  return { header: buffer.subarray(PREFIX_BYTES, end), data: buffer.subarray(end) };
}
