import {
  DEFAULT_FRAME_BYTES,
  ErrorCode,
  Flag,
  FRAME_HEADER_BYTES,
  type FrameHeader,
  FrameType,
  Http2Error,
  PREFACE,
} from './frames.js';

/** Receives frames. The header and all bytes are valid only during a call. */
export interface FrameHandler {
  /** A DATA frame begins; its content follows in chunks. */
  onDataStart(header: FrameHeader): void;
  onData(chunk: Uint8Array): void;
  onDataEnd(header: FrameHeader): void;
  /** A whole header block; `header` is that of its HEADERS frame. */
  onHeaderBlock(header: FrameHeader, block: Buffer): void;
  /** A frame of any other known type, with a valid length. */
  onFrame(header: FrameHeader, payload: Buffer): void;
}

export interface FrameParserOptions {
  readonly expectsPreface: boolean;
  readonly frameBytesMax: number;
  readonly headerBlockBytesMax: number;
}

const EXACT_LENGTHS: Readonly<Record<number, number>> = {
  [FrameType.PRIORITY]: 5,
  [FrameType.RST_STREAM]: 4,
  [FrameType.PING]: 8,
  [FrameType.WINDOW_UPDATE]: 4,
};
const PRIORITY_BYTES = 5;
const NO_PAYLOAD = Buffer.alloc(0);

/** A header block that waits for CONTINUATION frames. */
interface OpenBlock {
  readonly header: FrameHeader;
  readonly parts: Buffer[];
  sizeBytes: number;
}

/** Splits a connection's input into frames. The content of DATA frames is never buffered. */
export class FrameParser {
  readonly #options: FrameParserOptions;
  readonly #handler: FrameHandler;
  #prefaceBytes: number;
  #isFirst = true;
  #isStopped = false;
  readonly #headerBytes = Buffer.alloc(FRAME_HEADER_BYTES);
  #headerLength = 0;
  readonly #header: FrameHeader = { length: 0, type: 0, flags: 0, streamId: 0 };
  /** The bytes of the current frame that are still to come. */
  #left = 0;
  /** How many bytes at the end of a DATA frame are padding; -1 until that is known. */
  #padding = 0;
  /** The payload of a frame that is neither DATA nor of an unknown type. */
  #payload: Buffer | undefined;
  #block: OpenBlock | undefined;

  constructor(options: FrameParserOptions, handler: FrameHandler) {
    this.#options = options;
    this.#handler = handler;
    this.#prefaceBytes = options.expectsPreface ? 0 : PREFACE.length;
  }

  /** Ignores all further input. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Parses the first `length` bytes, and keeps no reference to them. Throws Http2Error. */
  push(bytes: Uint8Array, length: number): void {
    let at = 0;
    for (; at < length && this.#prefaceBytes < PREFACE.length && !this.#isStopped; at++) {
      if (bytes[at] !== PREFACE[this.#prefaceBytes++]) throw new Http2Error('bad preface');
    }
    while (at < length && !this.#isStopped) {
      if (this.#headerLength < FRAME_HEADER_BYTES) {
        at = this.#readHeader(bytes, at, length);
        if (this.#headerLength < FRAME_HEADER_BYTES) return;
      }
      const end = Math.min(length, at + this.#left);
      if (this.#header.type === FrameType.DATA) this.#readData(bytes, at, end);
      else {
        this.#payload?.set(bytes.subarray(at, end), this.#header.length - this.#left);
        this.#left -= end - at;
      }
      at = end;
      if (this.#left === 0) this.#endFrame();
    }
  }

  #readHeader(bytes: Uint8Array, start: number, end: number): number {
    const raw = this.#headerBytes;
    let at = start;
    while (at < end && this.#headerLength < FRAME_HEADER_BYTES) {
      raw[this.#headerLength++] = bytes[at++] ?? 0;
    }
    if (this.#headerLength < FRAME_HEADER_BYTES) return at;
    const header = this.#header;
    const first = raw.readInt32BE(0);
    header.length = first >>> 8;
    header.type = first & 0xff;
    header.flags = raw[4] ?? 0;
    header.streamId = raw.readInt32BE(5) & 0x7fff_ffff;
    this.#checkOrder(header);
    this.#checkLength(header);
    this.#left = header.length;
    if (header.type === FrameType.DATA) {
      this.#padding = (header.flags & Flag.PADDED) === 0 ? 0 : -1;
      this.#handler.onDataStart(header);
    } else if (header.type <= FrameType.CONTINUATION) {
      this.#payload = header.length === 0 ? NO_PAYLOAD : Buffer.allocUnsafe(header.length);
    }
    return at;
  }

  #checkOrder({ type, flags, streamId }: FrameHeader): void {
    if (this.#isFirst && (type !== FrameType.SETTINGS || (flags & Flag.ACK) !== 0)) {
      throw new Http2Error('the first frame is not SETTINGS');
    }
    this.#isFirst = false;
    const continued = type === FrameType.CONTINUATION ? streamId : undefined;
    if (continued !== this.#block?.header.streamId) {
      throw new Http2Error('a CONTINUATION frame is missing or out of place');
    }
  }

  #checkLength({ type, length }: FrameHeader): void {
    let isValid = length <= this.#options.frameBytesMax;
    if (type === FrameType.HEADERS || type === FrameType.CONTINUATION) {
      if ((this.#block?.sizeBytes ?? 0) + length > this.#options.headerBlockBytesMax) {
        throw new Http2Error('a header block is too long', ErrorCode.ENHANCE_YOUR_CALM);
      }
    } else if (type !== FrameType.DATA && type <= FrameType.CONTINUATION) {
      isValid = length <= DEFAULT_FRAME_BYTES && length === (EXACT_LENGTHS[type] ?? length);
      if (type === FrameType.SETTINGS) isValid &&= length % 6 === 0;
      if (type === FrameType.GOAWAY) isValid &&= length >= 8;
    }
    if (isValid) return;
    const text = `a frame of type ${type} has the invalid length ${length}`;
    throw new Http2Error(text, ErrorCode.FRAME_SIZE_ERROR);
  }

  #readData(bytes: Uint8Array, start: number, end: number): void {
    let at = start;
    if (this.#padding < 0 && at < end) {
      this.#padding = bytes[at++] ?? 0;
      if (this.#padding > --this.#left) throw badPadding();
    }
    const count = Math.min(end - at, this.#left - this.#padding);
    this.#left -= end - at;
    if (count > 0) this.#handler.onData(new Uint8Array(bytes.buffer, bytes.byteOffset + at, count));
  }

  #endFrame(): void {
    const header = this.#header;
    const payload = this.#payload;
    this.#headerLength = 0;
    this.#payload = undefined;
    if (header.type === FrameType.DATA) {
      if (this.#padding < 0) throw badPadding();
      this.#handler.onDataEnd(header);
    } else if (payload === undefined) return;
    else if (header.type === FrameType.HEADERS) this.#addToBlock(fragmentOf(header, payload));
    else if (header.type === FrameType.CONTINUATION) this.#addToBlock(payload);
    else this.#handler.onFrame(header, payload);
  }

  #addToBlock(fragment: Buffer): void {
    const isLast = (this.#header.flags & Flag.END_HEADERS) !== 0;
    if (isLast && this.#block === undefined) {
      this.#handler.onHeaderBlock(this.#header, fragment);
      return;
    }
    const block = this.#block ?? { header: { ...this.#header }, parts: [], sizeBytes: 0 };
    // Frame headers count, so that empty frames cannot extend a block forever.
    block.sizeBytes += FRAME_HEADER_BYTES + this.#header.length;
    block.parts.push(fragment);
    this.#block = isLast ? undefined : block;
    if (isLast) this.#handler.onHeaderBlock(block.header, Buffer.concat(block.parts));
  }
}

/** The payload of a HEADERS frame without its padding and priority. */
function fragmentOf({ flags }: FrameHeader, payload: Buffer): Buffer {
  const isPadded = (flags & Flag.PADDED) !== 0;
  const start = (isPadded ? 1 : 0) + ((flags & Flag.PRIORITY) === 0 ? 0 : PRIORITY_BYTES);
  const end = payload.length - (isPadded ? (payload[0] ?? 0) : 0);
  if (end < start) throw badPadding();
  return payload.subarray(start, end);
}

function badPadding(): Http2Error {
  return new Http2Error('a frame is shorter than its padding');
}
