import {
  COMMIT_INFO_TAG,
  commitInfosSize,
  NO_COMMIT_INFOS,
  readCommitInfos,
  writeCommitInfos,
} from './commit-infos.js';
import { MalformedMessageError } from './errors.js';
import { readWireEntry, sizeOfEntryInRequest, writeWireEntry } from './log-entry.js';
import { joinSerialized } from './merge.js';
import { Reader } from './reader.js';
import {
  commonHeadSize,
  EXTENSION_TAG,
  extensionSize,
  readExtension,
  readGroupId,
  writeCommonHead,
  writeExtension,
} from './rpc-head.js';
import { utf8Of } from './text.js';
import type { AppendEntriesRequestHeader, AppendEntriesRequestMessage, LogEntry } from './types.js';
import { lengthFieldSize, numberFieldSize, Writer } from './writer.js';

const EMPTY = new Uint8Array(0);
/** State machine data of at least this size is sent without copying. */
export const SEPARATE_PART_BYTES = 8192;
/** An entry without state machine data is sent without copying from this size on. */
export const SEPARATE_ENTRY_BYTES = 65_536;
/** A request holds a few megabytes; more entries than this indicate a memory exhaustion attack. */
const MAX_ENTRIES = 1 << 20;
const ENTRY_TAG = 0x22;

/**
 * The part of an entry that is sent without copying: its state machine data, or the whole entry if
 * it has none.
 */
function partOf({ hasData, data, stored }: LogEntry): Uint8Array | undefined {
  if (!hasData) return stored.length >= SEPARATE_ENTRY_BYTES ? stored : undefined;
  return data !== undefined && data.length >= SEPARATE_PART_BYTES ? data : undefined;
}

function headSize(header: AppendEntriesRequestHeader): number {
  const { spanContext } = header;
  return (
    commonHeadSize(
      utf8Of(header.requestorId),
      utf8Of(header.replyId),
      header.raftGroupId,
      header.callId,
    ) +
    (spanContext === undefined ? 0 : lengthFieldSize(spanContext.length)) +
    extensionSize(header.identity)
  );
}

function previousSize(header: AppendEntriesRequestHeader): number {
  return numberFieldSize(header.previousTerm ?? 0) + numberFieldSize(header.previousIndex ?? 0);
}

function hasPrevious(header: AppendEntriesRequestHeader): boolean {
  return header.previousIndex !== undefined || header.previousTerm !== undefined;
}

function writeHead(writer: Writer, header: AppendEntriesRequestHeader): void {
  writer.head(0x0a, headSize(header));
  writeCommonHead(
    writer,
    utf8Of(header.requestorId),
    utf8Of(header.replyId),
    header.raftGroupId,
    header.callId,
  );
  if (header.spanContext !== undefined) writer.lengthField(0x5a, header.spanContext);
  writeExtension(writer, header.identity);
  writer.numberField(0x10, header.leaderTerm);
  if (hasPrevious(header)) {
    writer.head(0x1a, previousSize(header));
    writer.numberField(0x08, header.previousTerm ?? 0);
    writer.numberField(0x10, header.previousIndex ?? 0);
  }
}

/** Size of the message without the parts that are sent separately. */
function joinedSize(header: AppendEntriesRequestHeader, entries: readonly LogEntry[]): number {
  let size =
    lengthFieldSize(headSize(header)) +
    numberFieldSize(header.leaderTerm) +
    (hasPrevious(header) ? lengthFieldSize(previousSize(header)) : 0) +
    numberFieldSize(header.leaderCommit) +
    (header.initializing ? 2 : 0) +
    commitInfosSize(header.commitInfos) +
    extensionSize(header.report);
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i] as LogEntry;
    size += sizeOfEntryInRequest(entry);
    size -= partOf(entry)?.length ?? 0;
  }
  return size;
}

/**
 * Encodes an AppendEntriesRequestProto as an ordered list of parts. Everything is joined into one
 * buffer, except state machine data of at least `SEPARATE_PART_BYTES` and entries without such data
 * of at least `SEPARATE_ENTRY_BYTES`, which become separate, uncopied parts. Throws
 * AssertionFailedError if an entry's data is not loaded.
 */
export function encodeAppendEntriesRequest(
  header: AppendEntriesRequestHeader,
  entries: readonly LogEntry[],
): Uint8Array[] {
  const writer = new Writer(joinedSize(header, entries));
  const parts: Uint8Array[] = [];
  let partStart = 0;
  writeHead(writer, header);
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i] as LogEntry;
    writer.head(ENTRY_TAG, entry.fullSizeBytes);
    const part = partOf(entry);
    const place = part === entry.stored ? writer.pos : writeWireEntry(writer, entry, part);
    if (part === undefined) continue;
    parts.push(writer.bytes.subarray(partStart, place), part);
    partStart = place;
  }
  writer.numberField(0x28, header.leaderCommit);
  writer.boolField(0x30, header.initializing);
  writeCommitInfos(writer, header.commitInfos);
  writeExtension(writer, header.report);
  if (partStart === 0) return [writer.bytes];
  if (partStart < writer.pos) parts.push(writer.bytes.subarray(partStart));
  return parts;
}

type Mutable = {
  -readonly [K in keyof AppendEntriesRequestMessage]: AppendEntriesRequestMessage[K];
};

function readHead(reader: Reader, m: Mutable): void {
  const outer = reader.enter();
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 0x0a:
        m.requestorId = reader.text();
        break;
      case 0x12:
        m.replyId = reader.text();
        break;
      case 0x1a:
        m.raftGroupId = readGroupId(reader, m.raftGroupId);
        break;
      case 0x20:
        m.callId = reader.varint();
        break;
      case 0x5a:
        m.spanContext = joinSerialized(m.spanContext, reader.view());
        break;
      case EXTENSION_TAG:
        m.identity = readExtension(reader);
        break;
      default:
        reader.skip(tag);
    }
  }
  reader.leave(outer);
}

function readPrevious(reader: Reader, m: Mutable): void {
  m.previousTerm ??= 0;
  m.previousIndex ??= 0;
  const outer = reader.enter();
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x08) m.previousTerm = reader.safeInteger();
    else if (tag === 0x10) m.previousIndex = reader.safeInteger();
    else reader.skip(tag);
  }
  reader.leave(outer);
}

function readEntry(reader: Reader, m: Mutable): void {
  if (m.entries.length >= MAX_ENTRIES) throw new MalformedMessageError('too many entries');
  const outer = reader.enter();
  m.entries.push(readWireEntry(reader));
  reader.leave(outer);
}

function readField(reader: Reader, m: Mutable, tag: number): void {
  switch (tag) {
    case 0x0a:
      readHead(reader, m);
      break;
    case 0x10:
      m.leaderTerm = reader.safeInteger();
      break;
    case 0x1a:
      readPrevious(reader, m);
      break;
    case ENTRY_TAG:
      readEntry(reader, m);
      break;
    case 0x28:
      m.leaderCommit = reader.safeInteger();
      break;
    case 0x30:
      m.initializing = reader.bool();
      break;
    case EXTENSION_TAG:
      m.report = readExtension(reader);
      break;
    case COMMIT_INFO_TAG:
      m.commitInfos = readCommitInfos(reader, m.commitInfos);
      break;
    default:
      reader.skip(tag);
  }
}

/**
 * Decodes an AppendEntriesRequestProto. Entries and other byte fields are views on `bytes`; a
 * non-canonical entry is re-encoded, keeping its unknown fields. Throws MalformedMessageError,
 * NumberOutOfRangeException.
 */
export function decodeAppendEntriesRequest(bytes: Uint8Array): AppendEntriesRequestMessage {
  const reader = new Reader(bytes);
  const m: Mutable = {
    requestorId: '',
    replyId: '',
    raftGroupId: EMPTY,
    callId: 0,
    leaderTerm: 0,
    previousTerm: undefined,
    previousIndex: undefined,
    leaderCommit: 0,
    initializing: false,
    commitInfos: NO_COMMIT_INFOS,
    spanContext: undefined,
    entries: [],
  };
  while (reader.pos < reader.end) readField(reader, m, reader.tag());
  return m;
}
