import { equalAt, unpinned } from '../../common/bytes.js';
import { MalformedMessageError } from './errors.js';
import { joinSerialized } from './merge.js';
import type { Reader } from './reader.js';
import type { CommitInfoMessage } from './types.js';
import { lengthFieldSize, numberFieldSize, Writer } from './writer.js';

const EMPTY = new Uint8Array(0);
/** More than any group has members; anything above indicates a memory exhaustion attack. */
const MAX_COMMIT_INFOS = 10_000;
/** Tag of field 15, where all messages have their commit infos. */
export const COMMIT_INFO_TAG = 0x7a;

/** The array shared by all messages without commit infos. */
export const NO_COMMIT_INFOS: readonly CommitInfoMessage[] = [];

function commitInfoSize(info: CommitInfoMessage): number {
  return lengthFieldSize(info.server.length) + numberFieldSize(info.commitIndex);
}

/** The last list written, and its bytes: consecutive messages usually share it. */
let writtenInfos = NO_COMMIT_INFOS;
let writtenBytes: Uint8Array = EMPTY;

function encode(infos: readonly CommitInfoMessage[]): Uint8Array {
  if (infos === writtenInfos) return writtenBytes;
  let size = 0;
  for (const info of infos) size += lengthFieldSize(commitInfoSize(info));
  const writer = new Writer(size);
  for (const info of infos) {
    writer.head(COMMIT_INFO_TAG, commitInfoSize(info));
    writer.lengthField(0x0a, info.server);
    writer.numberField(0x10, info.commitIndex);
  }
  writtenInfos = infos;
  writtenBytes = writer.bytes;
  return writtenBytes;
}

export function commitInfosSize(infos: readonly CommitInfoMessage[]): number {
  return encode(infos).length;
}

/** The list must not be changed afterwards. */
export function writeCommitInfos(writer: Writer, infos: readonly CommitInfoMessage[]): void {
  writer.raw(encode(infos));
}

/** The commit infos that ended the last message, and their bytes: they rarely change. */
let recentBytes = EMPTY;
let recentInfos: readonly CommitInfoMessage[] = NO_COMMIT_INFOS;
const RECENT_MAX_BYTES = 4096;
const recentMemory = new ArrayBuffer(RECENT_MAX_BYTES);

/** True when the rest of this message equals the end of the previous one. */
function isRecent({ bytes, pos, end }: Reader): boolean {
  const start = end - recentBytes.length;
  return start === pos && start !== end && equalAt(bytes, start, recentBytes);
}

/**
 * Reads and appends consecutive commit infos, starting after the tag of the first, and returns the
 * resulting list. Messages that end with the same commit infos share one list.
 */
export function readCommitInfos(
  reader: Reader,
  list: readonly CommitInfoMessage[],
): readonly CommitInfoMessage[] {
  const { pos: start, end } = reader;
  if (list === NO_COMMIT_INFOS && isRecent(reader)) {
    reader.pos = end;
    return recentInfos;
  }
  const infos = list === NO_COMMIT_INFOS ? [] : (list as CommitInfoMessage[]);
  infos.push(readCommitInfo(reader, infos.length));
  while (reader.pos < end && reader.bytes[reader.pos] === COMMIT_INFO_TAG) {
    reader.pos++;
    infos.push(readCommitInfo(reader, infos.length));
  }
  if (list === NO_COMMIT_INFOS && reader.pos === end && end - start <= RECENT_MAX_BYTES) {
    recentBytes = new Uint8Array(recentMemory, 0, end - start);
    recentBytes.set(reader.bytes.subarray(start, end));
    recentInfos = infos;
  }
  return infos;
}

function readCommitInfo(reader: Reader, known: number): CommitInfoMessage {
  if (known >= MAX_COMMIT_INFOS) throw new MalformedMessageError('too many commit infos');
  let server: Uint8Array | undefined;
  let commitIndex = 0;
  const outer = reader.enter();
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x0a) server = joinSerialized(server, reader.view());
    else if (tag === 0x10) commitIndex = reader.safeInteger();
    else reader.skip(tag);
  }
  reader.leave(outer);
  // The list outlives its message, whose buffer may be large and may be reused.
  return { server: unpinned(server ?? EMPTY), commitIndex };
}
