import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { FrameDecoder } from './frame-decoder.js';
import { FrameWriter } from './frame-writer.js';

function makeWriter(sendBufferBytes = 1_000_000) {
  const events: (string | number)[] = [];
  const writer = new FrameWriter({
    sendBufferBytes,
    onDrain: () => events.push('drain'),
    onWritten: (byteCount) => events.push(byteCount),
  });
  const write = (count: number) => {
    writer.take(Buffer.alloc(count), 0, count);
    writer.afterWrite();
  };
  return { writer, events, write };
}

describe('frame writer', () => {
  it('yields the same messages however they are taken through one reused buffer', async () => {
    const messages = fc.array(fc.array(fc.uint8Array({ maxLength: 5_000, size: 'max' })));
    const counts = fc.array(fc.integer({ min: 1, max: 9_000 }), { minLength: 1 });
    await fc.assert(
      fc.property(messages, counts, (sent, sizes) => {
        const { writer } = makeWriter();
        for (const parts of sent) writer.send(parts);
        const decoder = new FrameDecoder(1_000_000);
        const received: Buffer[] = [];
        const buffer = Buffer.alloc(9_003);
        for (let step = 0; writer.readyBytes > 0; step++) {
          const count = Math.min(writer.readyBytes, sizes[step % sizes.length] ?? 1);
          writer.take(buffer, 3, count);
          writer.afterWrite();
          decoder.push(buffer.subarray(3, 3 + count));
          const next = step % 3 === 0 ? decoder.next() : undefined;
          if (next !== undefined) received.push(Buffer.from(next));
          decoder.detachLast();
          buffer.fill(0xff);
        }
        for (let next = decoder.next(); next; next = decoder.next())
          received.push(Buffer.from(next));
        assert.ok(received.every((one, i) => one.equals(Buffer.concat(sent[i] ?? []))));
        assert.deepEqual([received.length, writer.bufferedBytes], [sent.length, 0]);
      }),
      { numRuns: 30 },
    );
  });

  it('counts a message as written only when all of it is', () => {
    const { writer, events, write } = makeWriter();
    writer.send([new Uint8Array(95), new Uint8Array(0)]);
    write(99);
    assert.deepEqual([writer.bufferedBytes, writer.readyBytes, events], [100, 1, []]);
    write(1);
    assert.deepEqual([writer.bufferedBytes, events], [0, [100]]);
  });

  it('signals a full buffer, and signals drain once', () => {
    const { writer, events, write } = makeWriter(100);
    const results = [1, 2, 3].map(() => writer.send(new Uint8Array(95)));
    assert.deepEqual(results, [true, false, false]);
    for (let i = 0; i < 3; i++) write(100);
    assert.deepEqual(events, [100, 100, 'drain', 100]);
  });

  it('drops everything when it is stopped', () => {
    const { writer, events } = makeWriter(1);
    writer.send(new Uint8Array(5));
    writer.take(Buffer.alloc(10), 0, 10);
    writer.stop();
    writer.afterWrite();
    writer.send(new Uint8Array(5));
    assert.deepEqual([writer.bufferedBytes, writer.readyBytes, events], [0, 0, []]);
  });
});
