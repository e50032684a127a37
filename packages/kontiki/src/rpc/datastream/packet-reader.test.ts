import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MalformedMessageError } from '../../proto/wire/errors.js';
import { ResourceUnavailableException } from '../../protocol/exceptions.js';
import { newUsage, Usage } from '../port-usage.js';
import { failureOfReply } from './failures.js';
import { packetBuffers } from './packet-buffers.js';
import { createHead, type Direction, decodeCommitInfos, encodeHead } from './packet-codec.js';
import { PacketReader, ReceiveMemory, WINDOW_BYTES } from './packet-reader.js';
import type { Packet } from './types.js';

const MIB = 1024 * 1024;
const IDS = { clientId: new Uint8Array(16).fill(7), streamId: 1 };
const VECTORS = new Map(
  readFileSync(
    new URL('../../../test-data/vectors/data-stream-packets.tsv', import.meta.url),
    'utf8',
  )
    .split('\n')
    .filter((line) => /^\w/.test(line))
    .map((line) => line.split('\t') as [string, Direction, string])
    .map(([name, direction, hex]) => [name, { direction, bytes: Buffer.from(hex, 'hex') }]),
);

function open(direction: Direction, memory = new ReceiveMemory(packetBuffers())) {
  const seen = { packets: [] as Packet[], resumes: 0 };
  const reader = new PacketReader({
    direction,
    memory,
    packetBytesMax: 2 * MIB,
    onPacket: (packet) => seen.packets.push(packet),
    onResume: () => seen.resumes++,
  });
  return { reader, seen, memory };
}

function decoded(name: string): Packet {
  const vector = VECTORS.get(name)!;
  const { reader, seen } = open(vector.direction);
  reader.push(vector.bytes);
  return seen.packets[0]!;
}

function dataPacket(length: number): Buffer {
  const head = encodeHead(createHead(IDS, false, 0, length), 'request');
  return Buffer.concat([head, Buffer.alloc(length, 1)]);
}

test("Ratis' packets are decoded and encoded to the same bytes, however they are split", () => {
  assert.equal(VECTORS.size, 20);
  for (const direction of ['request', 'reply'] as const) {
    const names = [...VECTORS.keys()].filter((name) => VECTORS.get(name)!.direction === direction);
    const bytesOf = (name: string): Buffer => VECTORS.get(name)!.bytes;
    const input = Buffer.concat(names.map(bytesOf));
    const expected = names.map((name) =>
      bytesOf(name.replace('unpacked-options', 'data-sync-close')),
    );
    for (const step of [1, 2, 7, 13, 64, input.length]) {
      const { reader, seen } = open(direction);
      for (let at = 0; at < input.length; at += step) reader.push(input.subarray(at, at + step));
      const again = seen.packets.map(({ head, data }) =>
        Buffer.concat([encodeHead(head, direction), data]),
      );
      assert.deepEqual(again, expected);
      assert.equal(reader.isInsidePacket, false);
    }
  }
});

test('the fields of a packet have their meaning', () => {
  const { head, data } = decoded('data-sync');
  assert.deepEqual(
    [head.isHeader, head.streamId, head.offset, head.sync, head.close, `${data}`],
    [false, 100, 8, true, false, 'IJKL'],
  );
  const large = decoded('large-ids').head;
  assert.deepEqual([large.streamId, large.offset], [2n ** 63n - 1n, 2 ** 40]);
  const infos = decodeCommitInfos(decoded('header-reply').head.commitInfos);
  assert.deepEqual(
    infos.map(({ server, commitIndex }) => `${server.id} ${commitIndex}`),
    ['s0 9', 's1 9'],
  );
  const { message } = failureOfReply('s9', decoded('exception-reply'));
  assert.equal(message, 'I/O error from Server s0: disk full');
  assert.match(failureOfReply('s9', decoded('mismatch-reply')).message, /s9: it or one of its/);
});

test('a reply header may be larger than the buffer for headers', () => {
  const head = createHead(IDS, false, 0, 0);
  const infos = decoded('header-reply').head.commitInfos;
  head.commitInfos = Buffer.concat(Array.from({ length: 200 }, () => infos));
  const { reader, seen } = open('reply');
  reader.push(Buffer.concat([encodeHead(head, 'reply'), encodeHead(head, 'reply')]));
  const counts = seen.packets.map((packet) => decodeCommitInfos(packet.head.commitInfos).length);
  assert.deepEqual(counts, [400, 400]);
});

test('malformed and oversized packets are refused before their data is read', () => {
  const changed = (position: number, value: number): Buffer => {
    const bytes = dataPacket(8);
    bytes[position] = value;
    return bytes;
  };
  for (const [bytes, message] of [
    [Buffer.from('GET / HTTP/1.1\r\n\r\n'), /header of \d+ bytes exceeds the limit/],
    [changed(0, 0x80), /lengths of a packet contradict/],
    [changed(7, 1), /lengths of a packet contradict/],
    [changed(13, 0x7f), /length runs past the end/],
    [changed(14, 0x3a), /has no client id/],
    [changed(33, 5), /unknown packet type 5/],
    [encodeHead(createHead(IDS, false, -1, 0), 'request'), /-1 is not a length or an offset/],
    [encodeHead(createHead(IDS, false, 0, 2 * MIB + 1), 'request'), /packet\.size\.max/],
  ] as const) {
    const { reader, memory } = open('request');
    assert.throws(() => reader.push(bytes), { name: MalformedMessageError.name, message });
    assert.equal(memory.usedBytes, 0);
  }
});

test('data is read in place, into a buffer that is reused after the last release', () => {
  const { reader, seen, memory } = open('request');
  reader.push(dataPacket(MIB).subarray(0, 100));
  const target = reader.target();
  reader.advance(target.length);
  const first = seen.packets[0]!;
  assert.equal(first.data.buffer, target.buffer);
  first.retain();
  first.release();
  reader.push(dataPacket(MIB));
  assert.notEqual(seen.packets[1]!.data.buffer, first.data.buffer);
  first.release();
  reader.push(dataPacket(MIB));
  assert.equal(seen.packets[2]!.data.buffer, first.data.buffer);
  assert.equal(memory.usedBytes, 2 * MIB);
  assert.throws(() => first.release(), /released twice/);
});

test('reading pauses while the window is full, and a close frees a partial packet', () => {
  const { reader, seen, memory } = open('request');
  while (reader.wantsMore) reader.push(dataPacket(MIB));
  assert.equal(seen.packets.length, WINDOW_BYTES / MIB);
  for (const packet of seen.packets) packet.release();
  assert.deepEqual([reader.wantsMore, seen.resumes], [true, 1]);
  reader.push(dataPacket(MIB).subarray(0, 100));
  assert.equal(memory.usedBytes, MIB);
  reader.close();
  assert.equal(memory.usedBytes, 0);
});

test("a thread exceeds its share only within the port's limit, and always gets its share", () => {
  const port = newUsage();
  const ofThread = () =>
    new ReceiveMemory(packetBuffers(), MIB, { limitBytes: 4 * MIB, usage: newUsage(port) });
  const [first, second] = [ofThread(), ofThread()];
  second.reserve(MIB);
  first.reserve(3 * MIB);
  assert.throws(() => first.reserve(1_024), ResourceUnavailableException);
  second.free(MIB);
  first.reserve(MIB);
  second.reserve(MIB);
  assert.throws(() => second.reserve(1_024), ResourceUnavailableException);
  const portKiB = port.all[Usage.INBOUND_KIB];
  assert.deepEqual([first.usedBytes, second.usedBytes, portKiB], [4 * MIB, MIB, 5 * 1_024]);
});

test('connections get one packet each when memory is scarce, and none at its limit', () => {
  const memory = new ReceiveMemory(packetBuffers(), 2 * MIB);
  const [first, second, third] = [1, 2, 3].map(() => open('request', memory).reader);
  for (const reader of [first!, second!]) {
    assert.equal(reader.wantsMore, true);
    reader.push(dataPacket(MIB));
    assert.equal(reader.wantsMore, false);
  }
  assert.throws(() => third!.push(dataPacket(1)), ResourceUnavailableException);
});
