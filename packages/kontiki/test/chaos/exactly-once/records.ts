import { mix } from '#src/common/seeded-random.js';

/** A value of the exactly-once check. Each is unique, and corruption of it is detectable. */
export interface WriteRecord {
  readonly writer: number;
  /** Consecutive from 0 for each writer. */
  readonly sequence: number;
}

const WORD_BYTES = 4;
const RECORD_WORDS = 16;
export const RECORD_BYTES = RECORD_WORDS * WORD_BYTES;
/** The size of a reply: the writer and the sequence number. */
export const REPLY_BYTES = 2 * WORD_BYTES;

function view(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** A record as the message of a write. */
export function encodeRecord({ writer, sequence }: WriteRecord): Uint8Array {
  const bytes = new Uint8Array(RECORD_BYTES);
  const words = view(bytes);
  words.setUint32(0, writer);
  words.setUint32(WORD_BYTES, sequence);
  for (let i = 2; i < RECORD_WORDS; i++) {
    words.setUint32(i * WORD_BYTES, mix(mix(writer, sequence), i));
  }
  return bytes;
}

/** Decodes a record; undefined if it is corrupt. */
export function decodeRecord(bytes: Uint8Array): WriteRecord | undefined {
  if (bytes.length !== RECORD_BYTES) return undefined;
  const words = view(bytes);
  const writer = words.getUint32(0);
  const sequence = words.getUint32(WORD_BYTES);
  const seed = mix(writer, sequence);
  for (let i = 2; i < RECORD_WORDS; i++) {
    if (words.getUint32(i * WORD_BYTES) !== mix(seed, i)) return undefined;
  }
  return { writer, sequence };
}

/** Encodes the reply to a write. */
export function encodeReply({ writer, sequence }: WriteRecord): Uint8Array {
  const bytes = new Uint8Array(REPLY_BYTES);
  view(bytes).setUint32(0, writer);
  view(bytes).setUint32(WORD_BYTES, sequence);
  return bytes;
}

/** Whether a reply belongs to this write. */
export function isReplyTo(answer: Uint8Array | undefined, record: WriteRecord): boolean {
  return (
    answer?.length === REPLY_BYTES &&
    view(answer).getUint32(0) === record.writer &&
    view(answer).getUint32(WORD_BYTES) === record.sequence
  );
}
