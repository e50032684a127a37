/** Kinds of HTTP/2 frames (RFC 9113, 6). */
export const FrameType = {
  DATA: 0,
  HEADERS: 1,
  RST_STREAM: 3,
  SETTINGS: 4,
  PUSH_PROMISE: 5,
  PING: 6,
  GOAWAY: 7,
  WINDOW_UPDATE: 8,
  CONTINUATION: 9,
} as const;

const FLAG_END_STREAM = 0x1;
export const FLAG_ACK = 0x1;
const FLAG_END_HEADERS = 0x4;
const FLAG_PADDED = 0x8;
const FLAG_PRIORITY = 0x20;
const HEAD_BYTES = 9;
const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';

/** A frame; headers and their continuations are one. */
export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly endStream: boolean;
  /** Without padding and priority. */
  readonly payload: Buffer;
}

/** Splits one direction of a connection into frames. */
export class FrameReader {
  #rest: Buffer = Buffer.alloc(0);
  #awaitsPreface: boolean;
  /** Headers whose continuation is still to come. */
  #open: Frame | undefined;

  constructor(isFromClient: boolean) {
    this.#awaitsPreface = isFromClient;
  }

  /** The frames that are complete with these bytes. */
  push(chunk: Buffer): Frame[] {
    this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    if (this.#awaitsPreface && !this.#takePreface()) return [];
    const frames: Frame[] = [];
    for (;;) {
      const raw = this.#takeFrame();
      if (raw === undefined) return frames;
      const whole = this.#join(raw);
      if (whole !== undefined) frames.push(whole);
    }
  }

  #takePreface(): boolean {
    if (this.#rest.length < PREFACE.length) return false;
    if (this.#rest.toString('latin1', 0, PREFACE.length) !== PREFACE) {
      throw new Error('HTTP/2: the connection does not begin as it must');
    }
    this.#rest = this.#rest.subarray(PREFACE.length);
    this.#awaitsPreface = false;
    return true;
  }

  #takeFrame(): Frame | undefined {
    const rest = this.#rest;
    if (rest.length < HEAD_BYTES) return undefined;
    const length = rest.readUIntBE(0, 3);
    if (rest.length < HEAD_BYTES + length) return undefined;
    const type = rest.readUInt8(3);
    const flags = rest.readUInt8(4);
    const stream = rest.readUInt32BE(5) & 0x7fffffff;
    const payload = rest.subarray(HEAD_BYTES, HEAD_BYTES + length);
    this.#rest = rest.subarray(HEAD_BYTES + length);
    const hasEnd = type === FrameType.DATA || type === FrameType.HEADERS;
    return {
      type,
      flags,
      stream,
      endStream: hasEnd && (flags & FLAG_END_STREAM) !== 0,
      payload: hasEnd ? contentOf(type, flags, payload) : payload,
    };
  }

  #join(frame: Frame): Frame | undefined {
    const open = this.#open;
    if (open === undefined && frame.type !== FrameType.HEADERS) return frame;
    const whole =
      open === undefined
        ? frame
        : { ...open, payload: Buffer.concat([open.payload, frame.payload]) };
    const isComplete = (frame.flags & FLAG_END_HEADERS) !== 0;
    this.#open = isComplete ? undefined : whole;
    return isComplete ? whole : undefined;
  }
}

function contentOf(type: number, flags: number, payload: Buffer): Buffer {
  const isPadded = (flags & FLAG_PADDED) !== 0;
  const padding = isPadded ? payload.readUInt8(0) : 0;
  const hasPriority = type === FrameType.HEADERS && (flags & FLAG_PRIORITY) !== 0;
  return payload.subarray((isPadded ? 1 : 0) + (hasPriority ? 5 : 0), payload.length - padding);
}
