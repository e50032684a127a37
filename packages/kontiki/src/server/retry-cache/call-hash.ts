import type { CallId } from '../../protocol/ids.js';

function wordAt(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] ?? 0) << 24) |
    ((bytes[at + 1] ?? 0) << 16) |
    ((bytes[at + 2] ?? 0) << 8) |
    (bytes[at + 3] ?? 0)
  );
}

function mix(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x85ebca6b);
  return mixed ^ (mixed >>> 15);
}

/** Returns an unsigned 32-bit hash of a call id and the client id at offset `from` of `bytes`. */
export function hashOfCall(bytes: Uint8Array, callId: CallId, from = 0): number {
  let hash = 0x9e3779b9;
  for (let at = from; at < from + 16; at += 4) hash = mix(hash, wordAt(bytes, at));
  const low = typeof callId === 'number' ? callId : Number(BigInt.asUintN(32, callId));
  const high = typeof callId === 'number' ? callId / 2 ** 32 : Number(callId >> 32n);
  hash = Math.imul(mix(mix(hash, low | 0), high | 0), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
