/**
 * The hash by which members compare what a command has done. It finds accidents, not attacks.
 * Members of different releases compare it, so it must never change.
 */
import { crc32c } from '../storage/crc32c.js';
import { type Codec, jsonCodec } from './codec.js';
import { encodeResult, ReplyStatus, replyValueOf } from './messages.js';

/** Longer bytes get a CRC, which is faster from this length on. */
const SHORT_BYTES = 64;
/** The outcome of each command that throws. Messages differ between releases of Node and SQLite. */
const THREW = 1;

export function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

export function mixBytes(hash: number, bytes: Uint8Array): number {
  let mixed = mix(hash, bytes.length);
  if (bytes.length > SHORT_BYTES) return mix(mixed, crc32c(bytes));
  for (let i = 0; i < bytes.length; i++) mixed = mix(mixed, bytes[i] ?? 0);
  return mixed;
}

/** The bytes of a user's codec may differ for equal values, as they do if it encrypts. */
function inJson(reply: Uint8Array, codec: Codec): Uint8Array {
  if (codec === jsonCodec) return reply;
  try {
    return encodeResult(replyValueOf(reply, codec), jsonCodec);
  } catch {
    return Uint8Array.of(ReplyStatus.RESULT); // a result that JSON cannot hold is not compared
  }
}

/** From 1 to 2^32 - 1. A command that throws has changed nothing. */
export function outcomeHashOf(reply: Uint8Array, codec: Codec, changesHash: number): number {
  if (reply[0] !== ReplyStatus.RESULT) return THREW;
  return Math.max(THREW + 1, mixBytes(mix(THREW, changesHash), inJson(reply, codec)) >>> 0);
}
