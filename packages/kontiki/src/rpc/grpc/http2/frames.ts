/** The frame format of HTTP/2 (RFC 9113, sections 4 and 6). */

export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

export const FRAME_HEADER_BYTES = 9;
/** The frame size and the window that apply until the peer announces others. */
export const DEFAULT_FRAME_BYTES = 16_384;
export const DEFAULT_WINDOW_BYTES = 65_535;
export const FRAME_BYTES_MAX = 2 ** 24 - 1;
/** The largest window, and the largest stream id. */
export const UINT31_MAX = 2 ** 31 - 1;

export const FrameType = {
  DATA: 0,
  HEADERS: 1,
  PRIORITY: 2,
  RST_STREAM: 3,
  SETTINGS: 4,
  PUSH_PROMISE: 5,
  PING: 6,
  GOAWAY: 7,
  WINDOW_UPDATE: 8,
  CONTINUATION: 9,
} as const;

export const Flag = { END_STREAM: 1, ACK: 1, END_HEADERS: 4, PADDED: 8, PRIORITY: 32 } as const;

export const Setting = {
  HEADER_TABLE_SIZE: 1,
  ENABLE_PUSH: 2,
  MAX_CONCURRENT_STREAMS: 3,
  INITIAL_WINDOW_SIZE: 4,
  MAX_FRAME_SIZE: 5,
  MAX_HEADER_LIST_SIZE: 6,
  /** Kontiki's own, which others ignore: the sender tolerates any number of pings. */
  ACCEPTS_PINGS: 0xf4b1,
  /** Kontiki's own: after a GOAWAY with `MOVE_TEXT`, the sender reopens its streams by itself. */
  MOVES_STREAMS: 0xf4b2,
} as const;

/** The debug text of a GOAWAY with which a running server asks for a new connection. */
export const MOVE_TEXT = 'moving_to_another_thread';

export const ErrorCode = {
  NO_ERROR: 0,
  PROTOCOL_ERROR: 1,
  INTERNAL_ERROR: 2,
  FLOW_CONTROL_ERROR: 3,
  STREAM_CLOSED: 5,
  FRAME_SIZE_ERROR: 6,
  REFUSED_STREAM: 7,
  CANCEL: 8,
  COMPRESSION_ERROR: 9,
  ENHANCE_YOUR_CALM: 11,
  INADEQUATE_SECURITY: 12,
} as const;

/** The peer broke the protocol, which ends the connection with `errorCode`. */
export class Http2Error extends Error {
  readonly errorCode: number;

  constructor(message: string, errorCode: number = ErrorCode.PROTOCOL_ERROR) {
    super(message);
    this.errorCode = errorCode;
  }
}

export interface FrameHeader {
  length: number;
  type: number;
  flags: number;
  streamId: number;
}

export function writeFrameHeader(target: Buffer, at: number, header: FrameHeader): void {
  const { length, streamId } = header;
  target[at] = length >>> 16;
  target[at + 1] = length >>> 8;
  target[at + 2] = length;
  target[at + 3] = header.type;
  target[at + 4] = header.flags;
  target[at + 5] = streamId >>> 24;
  target[at + 6] = streamId >>> 16;
  target[at + 7] = streamId >>> 8;
  target[at + 8] = streamId;
}

export function frameOf(
  type: number,
  flags: number,
  streamId: number,
  payload: ArrayLike<number> = [],
): Buffer {
  const frame = Buffer.allocUnsafe(FRAME_HEADER_BYTES + payload.length);
  writeFrameHeader(frame, 0, { length: payload.length, type, flags, streamId });
  frame.set(payload, FRAME_HEADER_BYTES);
  return frame;
}

/** A frame whose payload is 32-bit numbers: RST_STREAM, WINDOW_UPDATE or GOAWAY. */
export function numbersFrame(type: number, streamId: number, ...values: number[]): Buffer {
  const length = 4 * values.length;
  const frame = Buffer.allocUnsafe(FRAME_HEADER_BYTES + length);
  writeFrameHeader(frame, 0, { length, type, flags: 0, streamId });
  for (const [i, value] of values.entries()) frame.writeUInt32BE(value, FRAME_HEADER_BYTES + 4 * i);
  return frame;
}

/** A GOAWAY that refuses no stream, because some may already be on their way (RFC 9113, 6.8). */
export function moveFrame(): Uint8Array {
  const payload = Buffer.alloc(8 + MOVE_TEXT.length);
  payload.writeUInt32BE(UINT31_MAX, 0);
  payload.write(MOVE_TEXT, 8, 'latin1');
  return frameOf(FrameType.GOAWAY, 0, 0, payload);
}

export function settingsFrame(settings: readonly (readonly [id: number, value: number])[]): Buffer {
  const payload = Buffer.allocUnsafe(6 * settings.length);
  for (const [i, [id, value]] of settings.entries()) {
    payload.writeUInt16BE(id, 6 * i);
    payload.writeUInt32BE(value, 6 * i + 2);
  }
  return frameOf(FrameType.SETTINGS, 0, 0, payload);
}

/** A HEADERS frame, and the CONTINUATION frames that a long block needs. */
export function headerFrames(streamId: number, block: Buffer, endsStream: boolean): Buffer[] {
  const frames: Buffer[] = [];
  for (let at = 0; at === 0 || at < block.length; at += DEFAULT_FRAME_BYTES) {
    const end = at + DEFAULT_FRAME_BYTES;
    const type = at === 0 ? FrameType.HEADERS : FrameType.CONTINUATION;
    const flags =
      (at === 0 && endsStream ? Flag.END_STREAM : 0) | (end >= block.length ? Flag.END_HEADERS : 0);
    frames.push(frameOf(type, flags, streamId, block.subarray(at, end)));
  }
  return frames;
}
