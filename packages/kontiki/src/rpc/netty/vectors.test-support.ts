import assert from 'node:assert/strict';
import { fromHex, readTestData } from '../../proto/vectors.test-support.js';
import { decodeEnvelope, type Envelope } from './envelope.js';
import { FrameReader } from './frame-reader.js';

const VECTORS = new Map(
  Buffer.from(readTestData('vectors/netty-frames.tsv'))
    .toString()
    .split('\n')
    .filter((line) => /^\w/.test(line))
    .map((line) => line.split('\t') as [string, string]),
);

export const FRAME_NAMES = [...VECTORS.keys()].filter((name) => !name.startsWith('serialized'));

/** Bytes as Ratis encodes them. */
export function vector(name: string): Uint8Array {
  return fromHex(VECTORS.get(name) ?? assert.fail(`no vector ${name}`));
}

export function envelopeOf(name: string): Envelope {
  const reader = new FrameReader(Number.POSITIVE_INFINITY);
  reader.push(vector(name));
  const frame = reader.next();
  assert.ok(frame instanceof Uint8Array);
  return decodeEnvelope(frame);
}
