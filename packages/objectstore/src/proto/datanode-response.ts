import { type Chunk, lengthOf } from '../model/checksums.js';
import {
  readBlock,
  readBlockId,
  readChecksums,
  readChunk,
  required,
  writeBlockId,
  writeChecksums,
  writeChunk,
  writeWhole,
} from './datanode-parts.js';
import {
  type BlockData,
  Command,
  type DatanodeRequest,
  type DatanodeResponse,
  Result,
} from './datanode-types.js';
import { asBuffer, malformed, WireReader, WireWriter } from './wire.js';

const FIELDS = new Map<number, number>([
  [Command.PutBlock, 11],
  [Command.GetBlock, 12],
  [Command.ListBlock, 14],
  [Command.WriteChunk, 15],
  [Command.ReadChunk, 16],
  [Command.PutSmallFile, 19],
  [Command.GetSmallFile, 20],
  [Command.GetCommittedBlockLength, 21],
  [Command.FinalizeBlock, 22],
  [Command.ReadBlock, 25],
]);

/** A ContainerCommandResponseProto, up to `response.data`, which the caller sends after it. */
export function encodeResponse(request: DatanodeRequest, response: DatanodeResponse): Buffer {
  const writer = new WireWriter();
  writer.number(1, request.command);
  if (request.traceId !== '') writer.text(2, request.traceId);
  writer.number(3, response.result);
  if (response.message !== undefined) writer.text(4, response.message);
  if (response.wholeLength !== undefined) writer.number(1001, response.wholeLength);
  if (response.isDamaged === true) writer.number(1002, 1);
  for (const { id, k, m, firstId } of response.shards ?? []) {
    const start = writer.begin(1000);
    for (const [n, value] of [id, k, m, firstId].entries()) writer.number(n + 1, value);
    writer.end(start);
  }
  const field = FIELDS.get(request.command);
  if (field !== undefined && response.result === Result.SUCCESS) {
    const start = writer.begin(field);
    writeBody(writer, request, response);
    writer.end(start);
  }
  return writer.finish();
}

function writeBody(writer: WireWriter, request: DatanodeRequest, response: DatanodeResponse): void {
  const { command, containerId, localId } = request;
  const { committed, block, page, chunk, data } = response;
  if (committed !== undefined) {
    const start = command === Command.GetCommittedBlockLength ? undefined : writer.begin(1);
    writeBlockId(writer, 1, { containerId, localId, commitSequenceId: committed.commitSequenceId });
    writer.number(2, committed.length);
    if (start !== undefined) writer.end(start);
  } else if (block !== undefined) {
    writeBlock(writer, containerId, block);
  } else if (page !== undefined) {
    for (const listed of page.blocks) writeBlock(writer, containerId, listed);
    writer.number(1000, Number(page.isClosed));
    writer.number(1001, page.commitSequenceId);
    writer.number(1002, page.deletionSequence);
  } else if (chunk !== undefined && data !== undefined) {
    const start = command === Command.GetSmallFile ? writer.begin(1) : undefined;
    if (command === Command.ReadBlock) {
      writeChecksums(writer, 1, chunk);
      writer.number(2, chunk.offset);
    } else {
      writeBlockId(writer, 1, request);
      writeChunk(writer, 2, chunk);
    }
    writer.tail(3, data.length);
    if (start !== undefined) writer.end(start);
  }
}

function writeBlock(writer: WireWriter, containerId: number, block: BlockData): void {
  const { localId, commitSequenceId, chunks, corruption, whole } = block;
  const start = writer.begin(1);
  writeBlockId(writer, 1, { containerId, localId, commitSequenceId });
  for (const [n, chunk] of chunks.entries()) {
    writeChunk(writer, 4, chunk, `${localId}_chunk_${n + 1}`);
  }
  writer.number(5, lengthOf(chunks));
  if (corruption !== undefined) writer.text(1000, corruption);
  if (whole !== undefined) writeWhole(writer, 1001, whole);
  writer.end(start);
}

/** Throws `InvalidArgument`. `data` is a view of `bytes`. */
export function decodeResponse(bytes: Uint8Array): DatanodeResponse {
  const response: DatanodeResponse = { result: 0 };
  const reader = new WireReader(asBuffer(bytes));
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) response.traceId = reader.text();
    else if (field === 3) response.result = reader.number();
    else if (field === 4) response.message = reader.text();
    else if (field === 11 || field === 19) readCommitted(required(reader.message(), 1), response);
    else if (field === 21) readCommitted(reader.message(), response);
    else if (field === 12 || field === 22)
      response.block = readBlock(required(reader.message(), 1));
    else if (field === 14) readPage(reader.message(), response);
    else if (field === 16) readChunkData(reader.message(), response);
    else if (field === 20) readChunkData(required(reader.message(), 1), response);
    else if (field === 25) readPiece(reader.message(), response);
    else if (field === 1000) readShard(reader.message(), response);
    else if (field === 1001) response.wholeLength = reader.number();
    else if (field === 1002) response.isDamaged = reader.number() !== 0;
  }
  if (response.result === 0) throw malformed('it has no result');
  return response;
}

function readShard(reader: WireReader, response: DatanodeResponse): void {
  const values: number[] = [];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field <= 4) values[field] = reader.number();
  }
  const [, id = 0, k = 0, m = 0, firstId = 0] = values;
  response.shards = [...(response.shards ?? []), { id, k, m, firstId }];
}

function readCommitted(reader: WireReader, response: DatanodeResponse): void {
  const committed = { commitSequenceId: 0, length: 0 };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) committed.commitSequenceId = readBlockId(reader.message()).commitSequenceId;
    else if (field === 2) committed.length = reader.number();
  }
  response.committed = committed;
}

function readPage(reader: WireReader, response: DatanodeResponse): void {
  const blocks: BlockData[] = [];
  const page = { blocks, isClosed: false, commitSequenceId: 0, deletionSequence: 0 };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) blocks.push(readBlock(reader.message()));
    else if (field === 1000) page.isClosed = reader.number() !== 0;
    else if (field === 1001) page.commitSequenceId = reader.number();
    else if (field === 1002) page.deletionSequence = reader.number();
  }
  response.page = page;
}

function readChunkData(reader: WireReader, response: DatanodeResponse): void {
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) response.chunk = readChunk(reader.message());
    else if (field === 3) response.data = reader.bytes();
  }
}

function readPiece(reader: WireReader, response: DatanodeResponse): void {
  let checksums: Omit<Chunk, 'offset' | 'length'> | undefined;
  let offset = 0;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) checksums = readChecksums(reader.message());
    else if (field === 2) offset = reader.number();
    else if (field === 3) response.data = reader.bytes();
  }
  if (checksums === undefined) throw malformed('a piece of a block has no checksum data');
  response.chunk = { offset, length: response.data?.length ?? 0, ...checksums };
}
