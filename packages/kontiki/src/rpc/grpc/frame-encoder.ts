import { copyInto } from '../../runtime/copy-into.js';
import { messageBytes } from '../message-bytes.js';
import type { OutgoingMessage } from '../transport.js';

/** Compressed flag and length in front of each message. */
export const FRAME_HEAD_BYTES = 5;

/** Encodes only the header of a frame. */
export function encodeHead(length: number): Buffer {
  const head = Buffer.allocUnsafe(FRAME_HEAD_BYTES);
  writeHead(head, 0, length);
  return head;
}

function writeHead(target: Buffer, start: number, length: number): void {
  target[start] = 0;
  target[start + 1] = length >>> 24;
  target[start + 2] = length >>> 16;
  target[start + 3] = length >>> 8;
  target[start + 4] = length;
}

/** Writes a whole frame, and returns its end. */
export function encodeFrame(target: Buffer, start: number, message: OutgoingMessage): number {
  const length = messageBytes(message);
  writeHead(target, start, length);
  let offset = start + FRAME_HEAD_BYTES;
  if (message instanceof Uint8Array) {
    copyInto(target, offset, message);
    return offset + length;
  }
  for (const part of message) {
    copyInto(target, offset, part);
    offset += part.length;
  }
  return offset;
}
