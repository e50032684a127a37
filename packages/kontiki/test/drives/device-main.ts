/**
 * The process that plays a drive's hardware. It serves the drive's image as one file over FUSE, a
 * request at a time, and a loop device lies on that file. When the process ends, all I/O fails.
 * The layouts of the messages are those of Linux's `fuse.h`, version 7.31.
 */
import { fstatSync, openSync, readSync, writeSync } from 'node:fs';
import { constants } from 'node:os';
import { COUNTERS, filesOf, MODES, type Mode, pause, readCounts } from './device-files.js';

/** The model of a hard drive. Its cache takes writes without a seek, which flatters any store. */
const SEEK_MS = 1000 / 150;
const BYTES_PER_MS = 200_000;
/** An fsync of ext4 needs two. */
const FLUSH_MS = 4;
/** A pause that took too long shortens the next ones by up to this much. */
const MAX_CREDIT_MS = 20;

const FUSE = 3;
const [GETATTR, OPEN, READ, WRITE, STATFS, RELEASE, FSYNC, INIT] = [3, 14, 15, 16, 17, 18, 20, 26];
const [FORGET, INTERRUPT, BATCH_FORGET] = [2, 36, 42];
const [BIG_WRITES, MAX_PAGES, DIRECT_IO] = [1 << 5, 1 << 22, 1];
const [REQUEST_HEAD_BYTES, WRITE_HEAD_BYTES, REPLY_HEAD_BYTES] = [40, 40, 16];
const MAX_BYTES = 2 ** 20;

const device = process.argv[2] as string;
const files = filesOf(device);
const image = openSync(files.image, 'r+');
const modeFile = openSync(files.mode, 'r');
const countsFile = openSync(files.counts, 'r+');
const counts = readCounts(device);
const [request, reply] = [Buffer.alloc(2 * MAX_BYTES), Buffer.alloc(2 * MAX_BYTES)];
const [input, output] = [request.subarray(REQUEST_HEAD_BYTES), reply.subarray(REPLY_HEAD_BYTES)];
let headOffset = 0;
let owedMs = 0;

function untilResponsive(): Mode | undefined {
  for (const byte = Buffer.alloc(1); ; pause(10)) {
    readSync(modeFile, byte, 0, 1, 0);
    const mode = MODES[byte.readUInt8()];
    if (mode === 'off') process.exit(0);
    if (mode !== 'hung') return mode;
  }
}

function work(durationMs: number): void {
  if (untilResponsive() === 'slow') owedMs += durationMs;
  counts.busyMs += durationMs;
  const values = Float64Array.from(COUNTERS, (name) => counts[name]);
  writeSync(countsFile, values, 0, values.byteLength, 0);
  if (owedMs < 1) return;
  const startMs = performance.now();
  pause(owedMs);
  owedMs = Math.max(-MAX_CREDIT_MS, owedMs - (performance.now() - startMs));
}

function read(offset: number, length: number): number {
  const seeks = Number(offset !== headOffset);
  headOffset = offset + length;
  counts.reads++;
  counts.readBytes += length;
  counts.seeks += seeks;
  work(seeks * SEEK_MS + length / BYTES_PER_MS);
  return readSync(image, output, 0, length, offset);
}

function write(offset: number, length: number): number {
  counts.writes++;
  counts.writtenBytes += length;
  work(length / BYTES_PER_MS);
  return words(writeSync(image, input, WRITE_HEAD_BYTES, length, offset), 0);
}

function words(...values: number[]): number {
  return values.reduce((at, value) => output.writeUInt32LE(value, at), 0);
}

function describeFile(): number {
  const at = { validSeconds: 0, inode: 16, size: 24, mode: 76, links: 80, end: 104 };
  output.writeBigUInt64LE(86_400n, at.validSeconds);
  output.writeBigUInt64LE(1n, at.inode);
  output.writeBigUInt64LE(fstatSync(image, { bigint: true }).size, at.size);
  output.writeUInt32LE(0o100600, at.mode);
  output.writeUInt32LE(1, at.links);
  return at.end;
}

/** Fills `output`, and returns its length or a negative error number. */
function serve(operation: number): number {
  output.fill(0, 0, 128);
  const [offset, length] = [Number(input.readBigUInt64LE(8)), input.readUInt32LE(16)];
  switch (operation) {
    case INIT:
      words(7, 31, 0, BIG_WRITES | MAX_PAGES, 0, MAX_BYTES, 1, 256);
      return 64;
    case GETATTR:
      return describeFile();
    case OPEN:
      return words(0, 0, DIRECT_IO, 0);
    case READ:
      return read(offset, length);
    case WRITE:
      return write(offset, length);
    case FSYNC:
      counts.flushes++;
      work(FLUSH_MS);
      return 0;
    case STATFS:
      return 80;
    case RELEASE:
      return 0;
    default:
      return -constants.errno.ENOSYS;
  }
}

try {
  for (;;) {
    readSync(FUSE, request);
    const operation = request.readUInt32LE(4);
    if ([FORGET, INTERRUPT, BATCH_FORGET].includes(operation)) continue;
    const result = serve(operation);
    const length = REPLY_HEAD_BYTES + Math.max(0, result);
    reply.writeUInt32LE(length, 0);
    reply.writeInt32LE(Math.min(0, result), 4);
    // The id of the request.
    request.copy(reply, 8, 8, 16);
    writeSync(FUSE, reply, 0, length);
  }
} catch (error) {
  // A read and a reply fail with these codes once the file is unmounted.
  if (!['ENODEV', 'ENOENT'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
}
