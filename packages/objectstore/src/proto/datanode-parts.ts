/** The messages that requests and responses share. */
import { CHECKSUM_BYTES, type ChecksumType, type Chunk } from '../model/checksums.js';
import type { WholeBlock } from '../model/pieces.js';
import { malformed, type WireReader, type WireWriter } from './wire.js';

export interface WireBlockId {
  containerId: number;
  localId: number;
  commitSequenceId: number;
}

export interface WireBlock extends WireBlockId {
  chunks: Chunk[];
  corruption: string | undefined;
  /** It lists only the chunks since the last PutBlock. */
  isIncremental: boolean;
  whole?: WholeBlock;
}

type Checksums = Pick<Chunk, 'checksumType' | 'bytesPerChecksum' | 'checksums'>;

const NO_BYTES = Buffer.alloc(0);

export function writeBlockId(writer: WireWriter, field: number, id: WireBlockId): void {
  const start = writer.begin(field);
  writer.number(1, id.containerId);
  writer.number(2, id.localId);
  if (id.commitSequenceId > 0) writer.number(3, id.commitSequenceId);
  writer.end(start);
}

export function readBlockId(reader: WireReader): WireBlockId {
  const id = { containerId: 0, localId: 0, commitSequenceId: 0 };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) id.containerId = reader.number();
    else if (field === 2) id.localId = reader.number();
    else if (field === 3) id.commitSequenceId = reader.number();
  }
  return id;
}

export function writeChecksums(writer: WireWriter, field: number, chunk: Checksums): void {
  const { checksumType, checksums } = chunk;
  const start = writer.begin(field);
  writer.number(1, checksumType);
  writer.number(2, chunk.bytesPerChecksum);
  const width = CHECKSUM_BYTES[checksumType];
  for (let at = 0; at < checksums.length; at += width) writer.bytes(3, checksums, at, at + width);
  writer.end(start);
}

export function readChecksums(reader: WireReader): Checksums {
  let type = 0;
  let bytesPerChecksum = 0;
  let checksums = NO_BYTES;
  let length = 0;
  let count = 0;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) type = reader.number();
    else if (field === 2) bytesPerChecksum = reader.number();
    else if (field === 3) {
      if (count++ === 0) checksums = Buffer.allocUnsafe(reader.remaining);
      length += reader.copyTo(checksums, length);
    }
  }
  const checksumType = type as ChecksumType;
  if (!(type in CHECKSUM_BYTES)) throw malformed(`unknown checksum type ${type}`);
  if (length !== count * CHECKSUM_BYTES[checksumType]) {
    throw malformed('a checksum has the wrong length');
  }
  return { checksumType, bytesPerChecksum, checksums: checksums.subarray(0, length) };
}

export function writeChunk(writer: WireWriter, field: number, chunk: Chunk, name = ''): void {
  const start = writer.begin(field);
  writer.text(1, name);
  writer.number(2, chunk.offset);
  writer.number(3, chunk.length);
  writeChecksums(writer, 5, chunk);
  writer.end(start);
}

export function readChunk(reader: WireReader): Chunk {
  let offset = 0;
  let length = 0;
  let found: Checksums | undefined;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) offset = reader.number();
    else if (field === 3) length = reader.number();
    else if (field === 5) found = readChecksums(reader.message());
  }
  if (found === undefined) throw malformed('a chunk has no checksum data');
  const { checksumType, bytesPerChecksum, checksums } = found;
  return { offset, length, checksumType, bytesPerChecksum, checksums };
}

export function readBlock(reader: WireReader): WireBlock {
  const block: WireBlock = {
    containerId: 0,
    localId: 0,
    commitSequenceId: 0,
    chunks: [],
    corruption: undefined,
    isIncremental: false,
  };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) Object.assign(block, readBlockId(reader.message()));
    else if (field === 3) block.isIncremental ||= keyOf(reader.message()) === 'incremental';
    else if (field === 4) block.chunks.push(readChunk(reader.message()));
    else if (field === 1000) block.corruption = reader.text();
    else if (field === 1001) block.whole = readWhole(reader.message());
  }
  return block;
}

export function writeWhole(writer: WireWriter, field: number, whole: WholeBlock): void {
  const start = writer.begin(field);
  writer.number(1, whole.length);
  writer.number(2, whole.digest);
  for (const chunk of whole.chunks ?? []) writeChunk(writer, 3, chunk);
  writer.end(start);
}

export function readWhole(reader: WireReader): WholeBlock {
  let length = 0;
  let digest = 0;
  const chunks: Chunk[] = [];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) length = reader.number();
    else if (field === 2) digest = reader.number();
    else if (field === 3) chunks.push(readChunk(reader.message()));
  }
  return chunks.length === 0 ? { length, digest } : { length, digest, chunks };
}

/** The nested message with this field number. */
export function required(reader: WireReader, wanted: number): WireReader {
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === wanted) return reader.message();
  }
  throw malformed(`the required field ${wanted} is missing`);
}

function keyOf(reader: WireReader): string {
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) return reader.text();
  }
  return '';
}
