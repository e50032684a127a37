/** Objects that name themselves, so that any read can be checked to the last byte. */
import { createCipheriv, createHash } from 'node:crypto';

/** Names the content of one write, as `TAG:SIZE`. */
export type Value = string;

const HEADER_BYTES = 32;

export function valueFor(tag: string, sizeBytes: number): Value {
  return `${tag}:${Math.max(HEADER_BYTES, sizeBytes)}`;
}

export const sizeOf = (value: Value): number => Number(value.split(':')[1]);

export function bytesOf(value: Value): Buffer {
  const digest = createHash('sha256').update(value).digest();
  const cipher = createCipheriv('aes-128-ctr', digest.subarray(0, 16), digest.subarray(16));
  const bytes = cipher.update(Buffer.alloc(sizeOf(value)));
  bytes.write(value.padEnd(HEADER_BYTES), 'latin1');
  return bytes;
}

/** The value whose bytes these are. For any other bytes, a text that no write has. */
export function identify(bytes: Buffer): { readonly value: Value; readonly isIntact: boolean } {
  const value = bytes.toString('latin1', 0, HEADER_BYTES).trimEnd();
  const isIntact =
    /^[\w-]+:\d+$/.test(value) && sizeOf(value) === bytes.length && bytesOf(value).equals(bytes);
  return { value: isIntact ? value : `${bytes.length} wrong bytes of ${value}`, isIntact };
}
