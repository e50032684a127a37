import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { PacketReader, PacketWriter } from './packets.js';

const SIZES = fc.array(
  fc.oneof(fc.integer({ min: 0, max: 20 }), fc.integer({ max: 300, min: 90 })),
);

describe('packets between threads', () => {
  it('return the joined messages, whatever the limits', async () => {
    const limits = fc.record({
      messageBytes: fc.integer({ min: 1, max: 200 }),
      packetBytes: fc.integer({ min: 1, max: 400 }),
      handOver: fc.boolean(),
    });
    await fc.assert(
      fc.property(SIZES, limits, (sizes, packetLimits) => {
        const messages = sizes.map((size, i) => new Uint8Array(size).fill(i));
        const copies = messages.map((message) => message.slice());
        const writer = new PacketWriter(packetLimits);
        for (const message of messages) writer.add(message);
        writer.finish();
        const packets = structuredClone(writer.packets, { transfer: writer.packets });
        const reader = new PacketReader(packets);
        assert.deepEqual(
          sizes.map((size) => reader.take(size)),
          copies,
        );
      }),
    );
  });

  it('transfer a large message without copying, and copy one that shares its buffer', () => {
    const writer = new PacketWriter({ messageBytes: 10, packetBytes: 100, handOver: true });
    const own = new Uint8Array(50);
    const view = new Uint8Array(100).subarray(0, 50);
    writer.add(own);
    writer.add(view);
    writer.finish();
    assert.equal(writer.packets[0], own.buffer);
    assert.notEqual(writer.packets[1], view.buffer);
    assert.equal(writer.packets[1]?.byteLength, 50);
  });

  it('throw when there are fewer bytes than announced', () => {
    assert.throws(() => new PacketReader([]).take(1), RangeError);
  });
});
