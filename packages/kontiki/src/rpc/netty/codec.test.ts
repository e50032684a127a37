import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromHex } from '../../proto/vectors.test-support.js';
import { MalformedMessageError } from '../../proto/wire/errors.js';
import { GroupMismatchException, RaftIOException } from '../../protocol/exceptions.js';
import { joined } from '../memory/stream.js';
import { statusOfError } from '../ratis/server/status.js';
import { parseAddress } from './address.js';
import { decodeEnvelope, encodeFrame } from './envelope.js';
import { exceptionReplyOf, statusOfExceptionReply } from './exception-reply.js';
import { FrameReader } from './frame-reader.js';
import { readJavaException } from './java-exception-reader.js';
import { writeJavaException } from './java-exception-writer.js';
import { MemoryBudget } from './memory-budget.js';
import { headOf, isHeartbeat } from './message-head.js';
import { envelopeOf, FRAME_NAMES, vector } from './vectors.test-support.js';

const IO = 'java.io.IOException';

function framesOf(chunks: readonly Uint8Array[], maxBytes = 1_000_000) {
  const reader = new FrameReader(maxBytes);
  const frames: Uint8Array[] = [];
  for (const chunk of chunks) {
    reader.push(chunk);
    for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
      assert.ok(frame instanceof Uint8Array);
      frames.push(frame);
    }
  }
  return frames;
}

test("Ratis' frames are read however they are split, and written back byte for byte", () => {
  const large = { correlationId: 0, field: 4, message: new Uint8Array(300_000).fill(7) };
  const frames = [...FRAME_NAMES.map(vector), joined(encodeFrame(large))];
  const all = joined(frames);
  for (const size of [3, 1000, 65_536, all.length]) {
    const count = Math.ceil(all.length / size);
    const chunks = Array.from({ length: count }, (_, i) => all.subarray(i * size, (i + 1) * size));
    const again = framesOf(chunks).map((frame) => joined(encodeFrame(decodeEnvelope(frame))));
    assert.deepEqual(again, frames);
  }
});

test('an announced length costs no memory, and one above the limit is reported at once', () => {
  const reader = new FrameReader(2 ** 28);
  reader.push(fromHex('ffffff7f0a'));
  assert.equal(reader.next(), undefined);
  assert.equal(reader.heldBytes, 65_536);
  const strict = new FrameReader(127);
  strict.push(fromHex('80010a'));
  assert.deepEqual(strict.next(), { sizeBytes: 128, start: fromHex('0a') });
  assert.throws(() => framesOf([fromHex('808080808001')]), MalformedMessageError);
  assert.throws(() => framesOf([fromHex('00')]).map(decodeEnvelope), MalformedMessageError);
});

test('the head of a message is read without decoding the rest', () => {
  const { replyId, callId, seqNum, isFirst, toLeader } = headOf(envelopeOf('client-write').message);
  assert.deepEqual([replyId, callId, seqNum, isFirst, toLeader], ['s0', 21, 1, true, true]);
  const { message } = envelopeOf('append-entry');
  assert.equal(isHeartbeat(headOf(message)), false);
  assert.equal(isHeartbeat(headOf([message.subarray(0, 50), message.subarray(50)])), false);
  assert.equal(isHeartbeat(headOf(envelopeOf('append-heartbeat').message)), true);
});

test('exception replies equal those of Ratis, and are read back', () => {
  for (const [name, error] of [
    ['exception-ioexception', new RaftIOException('boom')],
    ['exception-groupmismatch', new GroupMismatchException('s1: group not found')],
  ] as const) {
    const reply = envelopeOf(name);
    const status = statusOfError(error);
    const written = encodeFrame(exceptionReplyOf(status, headOf(reply.message), 0));
    assert.deepEqual(joined(written), vector(name));
    assert.deepEqual(statusOfExceptionReply(reply), status);
  }
});

test('exceptions of Ratis are read with their causes, past their stack traces', () => {
  const { javaClass, cause } = readJavaException(vector('serialized-with-cause'));
  assert.deepEqual([javaClass, cause?.javaClass], [IO, 'java.lang.IllegalStateException']);
  const status = statusOfExceptionReply(envelopeOf('exception-with-stack'));
  assert.match(String(status.metadata['exception-type']), /^org\.apache\.ratis\..*Exception$/);
  assert.doesNotMatch(status.message, /^$|cannot be read/);
});

test('any text survives serialization, up to 16,000 characters', () => {
  const read = (text: string) => readJavaException(writeJavaException(IO, text)).message;
  assert.equal(read('a\0é€😀'), 'a\0é€😀');
  assert.equal(read('€'.repeat(70_000)), '€'.repeat(16_000));
});

test('a serialized exception is limited in size and depth, and keeps its class', () => {
  // The class `A`, and the class `[LA;` of its arrays.
  const classOf = (name: string) => `72${name}${'00'.repeat(8)}02000078`;
  const array = `75${classOf('00045b4c413b')}70`;
  const cases = [
    [`${array}00000001${'7571007e000000000001'.repeat(5000)}`, '[LA;', /nested deeper than 64/],
    [`73${classOf('000141')}71007e0000`, 'A', /more than 64 superclasses/],
    [`${array}7fffffff${'70'.repeat(1_100_000)}`, '[LA;', /more than 1048576 bytes/],
    ['7c7fffffffffffffff', IO, /more than 1048576 bytes/],
    ['71007e0005', IO, /a reference to nothing/],
    ['74000141', IO, /not an object/],
  ] as const;
  for (const [hex, javaClass, reason] of cases) {
    const exception = readJavaException(fromHex(`aced0005${hex}`));
    assert.equal(exception.javaClass, javaClass);
    assert.match(exception.message, reason);
  }
});

test('no truncated or changed exception makes the reader throw', () => {
  const whole = vector('serialized-with-cause');
  for (let at = 0; at < whole.length; at++) {
    assert.match(readJavaException(whole.subarray(0, at)).message, /cannot be read/);
    for (const byte of [0x00, 0x71, 0x73, 0xff]) {
      assert.equal(typeof readJavaException(whole.with(at, byte)).message, 'string');
    }
  }
});

test('addresses may be written as Ratis accepts them', () => {
  for (const text of ['h:1', '/h:1', 'ratis://h:1/path', 'dns:///h:1']) {
    assert.deepEqual(parseAddress(text), { host: 'h', port: 1 });
  }
  assert.deepEqual(parseAddress('tcp://[::1]:2'), { host: '::1', port: 2 });
  assert.throws(() => parseAddress('h:1/path'), { code: 'KONTIKI_INVALID_ARGUMENT' });
});

test('a memory budget evicts its largest holder, not the latest', () => {
  const evicted: string[] = [];
  const budget = new MemoryBudget<string>(10, (holder) => evicted.push(holder));
  budget.set('large', 8);
  budget.set('small', 2);
  assert.deepEqual(evicted, []);
  budget.set('small', 3);
  budget.set('other', 7);
  assert.deepEqual(evicted, ['large']);
});
