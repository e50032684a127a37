import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { messageBytes } from '../message-bytes.js';
import { StatusCode } from '../transport.js';
import { FrameDecoder } from './frame-decoder.js';
import { encodeFrame, FRAME_HEAD_BYTES } from './frame-encoder.js';

function frames(...messages: readonly (Uint8Array | readonly Uint8Array[])[]): Buffer {
  const total = messages.reduce((sum, next) => sum + messageBytes(next) + FRAME_HEAD_BYTES, 0);
  const bytes = Buffer.alloc(total);
  messages.reduce((at, message) => encodeFrame(bytes, at, message), 0);
  return bytes;
}

function drain(decoder: FrameDecoder): Uint8Array[] {
  const messages: Uint8Array[] = [];
  for (let next = decoder.next(); next !== undefined; next = decoder.next()) messages.push(next);
  return messages;
}

describe('frame encoder', () => {
  it('writes flag, length and the parts in order', () => {
    const bytes = frames(Uint8Array.of(1, 2), [
      Uint8Array.of(3),
      new Uint8Array(0),
      Uint8Array.of(4),
    ]);
    assert.deepEqual([...bytes], [0, 0, 0, 0, 2, 1, 2, 0, 0, 0, 0, 2, 3, 4]);
  });

  it('writes lengths above 16 bits', () => {
    assert.deepEqual([...frames(new Uint8Array(0x01_02_03)).subarray(0, 5)], [0, 0, 1, 2, 3]);
  });
});

describe('frame decoder', () => {
  it('allocates no buffer for a large message before part of it has arrived', () => {
    const length = 50_000_000;
    const head = Buffer.alloc(FRAME_HEAD_BYTES);
    head.writeUInt32BE(length, 1);
    const before = process.memoryUsage().arrayBuffers;
    const decoders = Array.from({ length: 100 }, () => new FrameDecoder(length));
    for (const decoder of decoders) {
      decoder.push(Buffer.concat([head, Buffer.of(1)]));
      assert.equal(decoder.next(), undefined);
      assert.equal(decoder.isPartial, true);
    }
    assert.ok(process.memoryUsage().arrayBuffers - before < length);
  });

  it('gives a buffer at once to a message of up to 16 times the length of the previous one', () => {
    for (const [length, receivedBytes] of [
      [1_600_000, 10],
      [1_700_000, 0],
    ]) {
      const decoder = new FrameDecoder(length);
      decoder.push(frames(new Uint8Array(100_000)));
      decoder.push(frames(new Uint8Array(length)).subarray(0, FRAME_HEAD_BYTES + 10));
      assert.equal(drain(decoder).length, 1);
      assert.equal(decoder.receivedBytes, receivedBytes);
    }
  });

  it('returns large messages however the bytes are split', () => {
    const large = Buffer.from(Array.from({ length: 200_000 }, (_, i) => i * 7));
    const messages = [large, Buffer.of(1), large.subarray(0, 70_000), large];
    const bytes = frames(...messages);
    for (const size of [1_000, 16_384, 65_541, 199_999, bytes.length]) {
      const decoder = new FrameDecoder(large.length);
      const received: Uint8Array[] = [];
      for (let offset = 0; offset < bytes.length; offset += size) {
        decoder.push(bytes.subarray(offset, offset + size));
        received.push(...drain(decoder));
      }
      assert.equal(received.length, messages.length);
      assert.ok(
        received.every((message, i) => Buffer.compare(message, messages[i] ?? large) === 0),
      );
      assert.equal(decoder.isPartial, false);
    }
  });

  it('returns the same messages however the bytes are split', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 3_000 }), { maxLength: 8 }),
        fc.array(fc.integer({ min: 1, max: 2_000 }), { minLength: 1, maxLength: 20 }),
        (messages, chunkSizes) => {
          const bytes = frames(...messages);
          const decoder = new FrameDecoder(3_000);
          const received: Uint8Array[] = [];
          for (let offset = 0, step = 0; offset < bytes.length; step++) {
            const size = chunkSizes[step % chunkSizes.length] ?? 1;
            decoder.push(bytes.subarray(offset, offset + size));
            offset += size;
            received.push(...drain(decoder));
          }
          assert.deepEqual(
            received.map((message) => [...message]),
            messages.map((message) => [...message]),
          );
          assert.equal(decoder.isPartial, false);
        },
      ),
    );
  });

  it('returns bytes that do not depend on the received chunk', () => {
    const chunk = frames(Uint8Array.of(1, 2, 3), new Uint8Array(5_000).fill(9));
    const decoder = new FrameDecoder(10_000);
    decoder.push(chunk);
    const [small, large] = drain(decoder);
    chunk.fill(0);
    assert.deepEqual([...(small ?? [])], [1, 2, 3]);
    assert.ok(large?.every((byte) => byte === 9));
  });

  it('never writes into a message that it has returned, however its bytes were split', () => {
    const sent = Array.from({ length: 500 }, (_, i) => new Uint8Array(150).fill(i % 251));
    const bytes = frames(...sent);
    const decoder = new FrameDecoder(1_000);
    const kept: Uint8Array[] = [];
    for (let i = 0; i < bytes.length; i += 1_000) {
      decoder.push(bytes.subarray(i, i + 1_000));
      kept.push(...drain(decoder));
    }
    assert.deepEqual(kept, sent);
  });

  it('keeps apart the messages of streams that share a slab', async () => {
    const sizes = fc.array(fc.integer({ min: 0, max: 1_100 }), { minLength: 30, maxLength: 60 });
    const streams = fc.array(fc.tuple(sizes, fc.integer({ min: 1, max: 5_000 })), {
      minLength: 1,
      maxLength: 4,
    });
    await fc.assert(
      fc.property(streams, (all) => {
        const open = all.map(([lengths, chunkBytes], stream) => {
          const sent = lengths.map((length, i) => new Uint8Array(length).fill(64 * stream + i));
          return { sent, chunkBytes, bytes: frames(...sent), offset: 0, kept: [] as Uint8Array[] };
        });
        const decoders = open.map(() => new FrameDecoder(2_000));
        while (open.some(({ offset, bytes }) => offset < bytes.length)) {
          for (const [i, one] of open.entries()) {
            const decoder = decoders[i] as FrameDecoder;
            decoder.push(one.bytes.subarray(one.offset, one.offset + one.chunkBytes));
            one.offset += one.chunkBytes;
            one.kept.push(...drain(decoder));
          }
        }
        for (const { sent, kept } of open)
          assert.ok(Buffer.concat(sent).equals(Buffer.concat(kept)));
      }),
    );
  });

  it('joins a large message into a buffer of exactly its length', () => {
    const decoder = new FrameDecoder(1_000_000);
    const bytes = frames(new Uint8Array(500_000).fill(5));
    for (let i = 0; i < bytes.length; i += 16_384) decoder.push(bytes.subarray(i, i + 16_384));
    const message = decoder.next();
    assert.equal(message?.length, 500_000);
    assert.equal(message?.buffer.byteLength, 500_000);
  });

  it('refuses a length above the limit as soon as the header has arrived', () => {
    const decoder = new FrameDecoder(10);
    decoder.push(Uint8Array.of(0, 0xff, 0xff, 0xff));
    assert.equal(decoder.next(), undefined);
    assert.ok(!('code' in (decoder.failure ?? {})), 'the head is not whole yet');
    const before = process.memoryUsage().arrayBuffers;
    decoder.push(Uint8Array.of(0xff, 1));
    assert.equal(decoder.next(), undefined);
    assert.equal(decoder.failure?.code, StatusCode.RESOURCE_EXHAUSTED);
    assert.match(decoder.failure?.message ?? '', /4294967295 bytes .* limit of 10/);
    assert.ok(process.memoryUsage().arrayBuffers - before < 1_000_000);
    decoder.push(frames(Uint8Array.of(1)));
    assert.equal(decoder.next(), undefined, 'nothing comes after a failure');
  });

  it('accepts a message of exactly the limit', () => {
    const decoder = new FrameDecoder(10);
    decoder.push(frames(new Uint8Array(10)));
    assert.equal(decoder.next()?.length, 10);
  });

  it('refuses compressed messages and unknown flags, after the good messages before them', () => {
    for (const [flag, code] of [
      [1, StatusCode.INTERNAL],
      [2, StatusCode.INTERNAL],
      [255, StatusCode.INTERNAL],
    ] as const) {
      const decoder = new FrameDecoder(10);
      decoder.push(Buffer.concat([frames(Uint8Array.of(7)), Uint8Array.of(flag, 0, 0, 0, 1, 0)]));
      assert.deepEqual([...(decoder.next() ?? [])], [7]);
      assert.equal(decoder.next(), undefined);
      assert.equal(decoder.failure?.code, code);
    }
  });

  it('knows when the bytes end inside a message', () => {
    const bytes = frames(Uint8Array.of(1, 2, 3));
    for (let end = 1; end < bytes.length; end++) {
      const decoder = new FrameDecoder(10);
      decoder.push(bytes.subarray(0, end));
      assert.equal(decoder.next(), undefined);
      assert.equal(decoder.isPartial, true, `${end} bytes`);
    }
    assert.equal(new FrameDecoder(10).isPartial, false);
  });
});
