import assert from 'node:assert/strict';
import { FrameDecoder } from '#src/rpc/grpc/frame-decoder.js';
import type { FuzzTarget } from '../target.test-support.js';

const MESSAGE_MAX_BYTES = 2_000;

function frame(length: number): Uint8Array {
  const bytes = new Uint8Array(5 + length).fill(7, 5);
  new DataView(bytes.buffer).setUint32(1, length);
  return bytes;
}

/** Decodes a stream that arrives in chunks of these sizes, used cyclically. */
function decode(bytes: Uint8Array, pieceBytes: readonly number[]) {
  const decoder = new FrameDecoder(MESSAGE_MAX_BYTES);
  const messages: Uint8Array[] = [];
  for (let at = 0, turn = 0; at < bytes.length; turn++) {
    const end = at + (pieceBytes[turn % pieceBytes.length] ?? 1);
    decoder.push(bytes.slice(at, end));
    at = end;
    for (let next = decoder.next(); next !== undefined; next = decoder.next()) messages.push(next);
  }
  return { messages, failure: decoder.failure?.code, isPartial: decoder.isPartial };
}

/** The frames of a gRPC stream must not depend on how the network splits it. */
const FRAMES: FuzzTarget = {
  name: 'grpc-frames',
  seeds: [
    Uint8Array.from(Buffer.concat([frame(3), frame(0), frame(300), frame(1)])),
    frame(MESSAGE_MAX_BYTES),
    frame(MESSAGE_MAX_BYTES + 1),
  ],
  words: [frame(0), frame(1)],
  run: (input) => {
    const whole = decode(input, [input.length]);
    for (const pieces of [[1], [3, 1, 5, 2], [64], [4, 400]]) {
      const cut = decode(input, pieces);
      assert.deepEqual(cut.messages, whole.messages);
      assert.equal(cut.failure, whole.failure);
      if (whole.failure === undefined) assert.equal(cut.isPartial, whole.isPartial);
    }
  },
};

export const FRAME_TARGETS: readonly FuzzTarget[] = [FRAMES];
