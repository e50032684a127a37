import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { describe, it } from 'node:test';
import { setImmediate as nextTick } from 'node:timers/promises';
import * as fc from 'fast-check';
import { nodeRuntime } from '../../../runtime/node-runtime.js';
import { FrameWriter } from '../frame-writer.js';
import { type RawFrame, RawFrameReader, rawFrame } from '../raw-peer.test-support.js';
import { Http2Connection } from './connection.js';
import {
  ErrorCode,
  Flag,
  FrameType,
  numbersFrame,
  PREFACE,
  Setting,
  settingsFrame,
  UINT31_MAX,
} from './frames.js';
import { encodeHeaders } from './hpack.js';
import type { Http2Stream } from './stream.js';
import { StreamBudget } from './stream-budget.js';

const { DATA, HEADERS, CONTINUATION, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE } =
  FrameType;
const REQUEST = { ':method': 'POST', ':scheme': 'http', ':path': '/a' };
const BLOCK = encodeHeaders(REQUEST, false);
const open = (id: number) => rawFrame(HEADERS, Flag.END_HEADERS, id, BLOCK);
const zeros = (count: number) => new Uint8Array(count);
const WIDE_OPEN = numbersFrame(WINDOW_UPDATE, 0, 2 ** 30);

/** A connection whose peer is the test. Its clock stands still. */
class Peer {
  readonly frames: RawFrame[] = [];
  readonly events: string[] = [];
  readonly data: Buffer[] = [];
  readonly streams: Http2Stream[] = [];
  readonly socket: Duplex;
  readonly connection: Http2Connection;
  isReading = true;

  constructor(isServer: boolean, settings: [number, number][] = [], streamBudget?: StreamBudget) {
    const reader = new RawFrameReader();
    let skipped = isServer ? 0 : PREFACE.length;
    this.socket = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _encoding, done) => {
        if (!this.isReading) return;
        this.frames.push(...reader.push(chunk.subarray(skipped)));
        skipped = 0;
        done();
      },
    });
    const real = nodeRuntime();
    const timers = { ...real.timers, schedule: () => ({ cancel: () => undefined }) };
    const runtime = { ...real, timers, clock: { ...real.clock, nowMs: () => 0 } };
    const options = { isServer, runtime, windowBytes: 0, headerListBytesMax: 0, closeTimeoutMs: 1 };
    this.connection = new Http2Connection(
      this.socket as Socket,
      { ...options, ...(streamBudget && { streamBudget }) },
      {
        onReady: () => undefined,
        onError: ({ errorCode }) => this.events.push(`error ${errorCode}`),
        onStream: (stream) => this.watch(stream),
      },
    );
    if (isServer) this.socket.push(PREFACE);
    this.socket.push(settingsFrame(settings));
  }

  watch(stream: Http2Stream): Http2Stream {
    this.streams.push(stream);
    stream.listener = {
      onData: (chunk) => this.data.push(Buffer.from(chunk)),
      onRemoteEnd: () => this.events.push('end'),
      onClose: (code) => this.events.push(`close ${code}`),
    };
    return stream;
  }

  /** Opens a stream that sends messages of `size` bytes with their frame headers. */
  request(): (size: number) => void {
    const stream = this.watch(this.connection.request({ ':path': '/a' }));
    const writer = new FrameWriter({ sendBufferBytes: 0, onDrain: () => undefined });
    stream.source = writer;
    return (size) => {
      writer.send(zeros(size - 5));
      stream.wake();
    };
  }

  /** Delivers bytes, and waits until the connection has nothing more to write. */
  async send(...chunks: Uint8Array[]): Promise<void> {
    for (const chunk of chunks) this.socket.push(chunk);
    for (let count = -1; count < this.frames.length; ) {
      count = this.frames.length;
      for (let i = 0; i < 3; i++) await nextTick();
    }
  }

  of(type: number): RawFrame[] {
    return this.frames.filter((frame) => frame.type === type);
  }

  get dataBytes(): number {
    return this.of(DATA).reduce((sum, { payload }) => sum + payload.length, 0);
  }
}

describe('an HTTP/2 server', () => {
  it('reads padding, priorities, continuations and unknown frames, however they are split', () => {
    const bytes = Buffer.concat([
      rawFrame(
        HEADERS,
        Flag.PADDED | Flag.PRIORITY,
        1,
        Buffer.of(2, 0, 0, 0, 0, 9, BLOCK[0] ?? 0, 0, 0),
      ),
      rawFrame(CONTINUATION, Flag.END_HEADERS, 1, BLOCK.subarray(1)),
      rawFrame(0x42, 0, 1, zeros(20)),
      rawFrame(FrameType.PRIORITY, 0, 7, zeros(5)),
      rawFrame(DATA, Flag.PADDED, 1, Buffer.from('\x03abc...')),
      rawFrame(DATA, Flag.PADDED, 1, Buffer.from('\x01.')),
      rawFrame(DATA, 0, 1, Buffer.from('de')),
      rawFrame(DATA, Flag.END_STREAM, 1, zeros(0)),
    ]);
    return fc.assert(
      fc.property(fc.integer({ min: 1, max: bytes.length }), async (size) => {
        const peer = new Peer(true);
        for (let at = 0; at < bytes.length; at += size)
          peer.socket.push(bytes.subarray(at, at + size));
        await peer.send();
        assert.deepEqual([Buffer.concat(peer.data).toString(), peer.events], ['abcde', ['end']]);
      }),
    );
  });

  const endless = Array.from({ length: 20_000 }, () => rawFrame(CONTINUATION, 0, 3, zeros(0)));
  for (const [what, code, frames] of [
    ['data for a stream that was never opened', 1, [rawFrame(DATA, 0, 3, zeros(1))]],
    ['an even stream id', 1, [open(2)]],
    ['more padding than data', 1, [rawFrame(DATA, Flag.PADDED, 1, Buffer.of(1))]],
    ['a frame inside a header block', 1, [rawFrame(HEADERS, 0, 3, BLOCK), WIDE_OPEN]],
    ['an endless header block', 11, [rawFrame(HEADERS, 0, 3, BLOCK), ...endless]],
    ['a short ping', 6, [rawFrame(PING, 0, 0, zeros(7))]],
    ['a window that overflows', 3, [numbersFrame(WINDOW_UPDATE, 0, UINT31_MAX)]],
    ['a frame size of 0', 1, [settingsFrame([[Setting.MAX_FRAME_SIZE, 0]])]],
    ['a priority for no stream', 1, [rawFrame(FrameType.PRIORITY, 0, 0, zeros(5))]],
    ['ENABLE_PUSH = 2', 1, [settingsFrame([[Setting.ENABLE_PUSH, 2]])]],
    ['an acknowledgement with settings', 6, [rawFrame(SETTINGS, Flag.ACK, 0, zeros(6))]],
    [
      'a setting that makes the window of a stream overflow',
      3,
      [
        numbersFrame(WINDOW_UPDATE, 1, 1),
        settingsFrame([[Setting.INITIAL_WINDOW_SIZE, UINT31_MAX]]),
      ],
    ],
    ['server push', 1, [rawFrame(FrameType.PUSH_PROMISE, 4, 1, zeros(4))]],
  ] as const) {
    it(`ends the connection for ${what}`, async () => {
      const peer = new Peer(true);
      await peer.send(open(1), Buffer.concat(frames));
      assert.deepEqual(peer.events, [`error ${code}`, 'close undefined']);
      assert.equal(peer.of(GOAWAY)[0]?.payload.readUInt32BE(4), code);
    });
  }

  const headers = (fields: Record<string, string>, flags = 0) =>
    rawFrame(HEADERS, Flag.END_HEADERS | flags, 1, encodeHeaders(fields, false));
  const request = (fields: Record<string, string>) => headers({ ...REQUEST, ...fields });
  const content = (flags: number) => rawFrame(DATA, flags, 1, zeros(2));
  const resetsOf = (peer: Peer) =>
    peer.of(RST_STREAM).map(({ stream, payload }) => [stream, payload.readUInt32BE(0)]);
  const latePseudo = Buffer.concat([encodeHeaders({ a: 'b' }, false), BLOCK]);
  for (const [what, frames] of [
    ['no scheme', [headers({ ':method': 'POST', ':path': '/a' })]],
    ['an empty path', [request({ ':path': '' })]],
    ['a status', [request({ ':status': '200' })]],
    ['a late pseudo-header', [rawFrame(HEADERS, Flag.END_HEADERS, 1, latePseudo)]],
    ['a header of the connection', [request({ 'transfer-encoding': 'chunked' })]],
    ['a transfer coding', [request({ te: 'gzip' })]],
    ['a value that ends in a space', [request({ a: 'b ' })]],
    ['a length that is no number', [request({ 'content-length': '-1' })]],
    ['too little content', [request({ 'content-length': '3' }), content(Flag.END_STREAM)]],
    ['too much content', [request({ 'content-length': '1' }), content(0)]],
    ['a pseudo-header in its trailers', [open(1), headers(REQUEST, Flag.END_STREAM)]],
  ] as const) {
    it(`resets a request with ${what}, and serves the next`, async () => {
      const peer = new Peer(true);
      await peer.send(...frames, open(3));
      assert.deepEqual(resetsOf(peer), [[1, ErrorCode.PROTOCOL_ERROR]]);
      assert.deepEqual([peer.events.includes('end'), peer.streams.at(-1)?.id], [false, 3]);
    });
  }

  it('serves a request with the content that it announces', async () => {
    const peer = new Peer(true);
    await peer.send(request({ 'content-length': '4' }), content(0), content(Flag.END_STREAM));
    assert.deepEqual([peer.events, resetsOf(peer)], [['end'], []]);
  });

  it('does not reset a stream that it answers at the end of the request', async () => {
    const peer = new Peer(true);
    const watch = peer.watch.bind(peer);
    peer.watch = (stream) => {
      watch(stream).end({ ':status': '405' });
      return stream;
    };
    await peer.send(headers(REQUEST, Flag.END_STREAM));
    assert.deepEqual([peer.events, resetsOf(peer)], [['end', 'close 0'], []]);
  });

  it('takes the streams beyond its budget from the connection that has the most', async () => {
    const budget = new StreamBudget(4);
    const [greedy, modest] = [new Peer(true, [], budget), new Peer(true, [], budget)];
    await greedy.send(...[1, 3, 5, 7, 9].map(open));
    await modest.send(open(1));
    await greedy.send();
    const { REFUSED_STREAM, ENHANCE_YOUR_CALM } = ErrorCode;
    assert.deepEqual(resetsOf(greedy).flat(), [9, REFUSED_STREAM, 1, ENHANCE_YOUR_CALM]);
    greedy.socket.destroy();
    await modest.send();
    await modest.send(...[3, 5, 7, 9].map(open));
    assert.deepEqual(resetsOf(modest), [[9, REFUSED_STREAM]]);
  });

  it('ends the connection for a flood of resets', async () => {
    const peer = new Peer(true);
    const pairs = Array.from({ length: 100_100 }, (_, i) => [
      open(2 * i + 1),
      numbersFrame(RST_STREAM, 2 * i + 1, 8),
    ]);
    await peer.send(Buffer.concat(pairs.flat()));
    assert.ok(peer.events.includes(`error ${ErrorCode.ENHANCE_YOUR_CALM}`));
    assert.ok(peer.streams.length >= 99_999);
  });

  it('ends the connection for a flood of settings that change every stream', async () => {
    const peer = new Peer(true);
    const streams = Array.from({ length: 1_000 }, (_, i) => open(2 * i + 1));
    const changes = Array.from({ length: 110 }, (_, i) =>
      settingsFrame([[Setting.INITIAL_WINDOW_SIZE, i]]),
    );
    await peer.send(Buffer.concat([...streams, ...changes]));
    assert.equal(peer.events[0], `error ${ErrorCode.ENHANCE_YOUR_CALM}`);
  });

  it('stops reading from a peer that pings and does not read', async () => {
    const peer = new Peer(true);
    peer.isReading = false;
    const pings = Buffer.concat(new Array(1_000).fill(rawFrame(PING, 0, 0, zeros(8))));
    await peer.send(...new Array(14).fill(pings));
    assert.ok(peer.socket.readableLength > 0);
    assert.ok(peer.connection.output.controlBytes < 1_300_000);
  });

  it('gives a paused stream no more window, and resets it if the peer ignores that', async () => {
    const peer = new Peer(true);
    await peer.send(open(1), open(3));
    for (const stream of peer.streams) stream.pause();
    await peer.send(rawFrame(DATA, 0, 1, zeros(65_535)), rawFrame(DATA, 0, 3, zeros(65_535)));
    peer.streams[0]?.resume();
    await peer.send(rawFrame(DATA, 0, 3, zeros(1)));
    assert.deepEqual(
      peer.of(WINDOW_UPDATE).map(({ stream }) => stream),
      [0, 0, 1],
    );
    assert.deepEqual(peer.events, [`close ${ErrorCode.FLOW_CONTROL_ERROR}`]);
  });

  it('refuses streams after its GOAWAY, and ends when the others are done', async () => {
    const peer = new Peer(true);
    await peer.send(open(1));
    peer.connection.close();
    await peer.send(open(3), rawFrame(DATA, 0, 3, zeros(1)));
    assert.equal(peer.socket.writableEnded, false);
    peer.streams[0]?.end({ ':status': '200' });
    await peer.send();
    const resets = peer
      .of(RST_STREAM)
      .map(({ stream, payload }) => [stream, payload.readUInt32BE()]);
    assert.deepEqual(resets, [
      [3, ErrorCode.REFUSED_STREAM],
      [1, ErrorCode.NO_ERROR],
    ]);
    assert.equal(peer.socket.writableEnded, true);
  });

  it('survives arbitrary frames', () => {
    const frame = fc.tuple(fc.nat(10), fc.nat(63), fc.nat(3), fc.uint8Array({ maxLength: 12 }));
    return fc.assert(
      fc.property(fc.array(frame, { maxLength: 4 }), async (frames) => {
        const peer = new Peer(true);
        await peer.send(open(1), ...frames.map((parts) => rawFrame(...parts)));
        peer.socket.destroy();
        await peer.send();
        const closes = peer.events.filter((event) => event.startsWith('close'));
        assert.equal(closes.length, peer.streams.length);
      }),
      { numRuns: 1_000 },
    );
  });
});

describe('an HTTP/2 client', () => {
  it('keeps within both windows and the frame size, also when a setting shrinks them', async () => {
    const peer = new Peer(false, [[Setting.INITIAL_WINDOW_SIZE, 50_000]]);
    await peer.send();
    peer.request()(200_000);
    await peer.send();
    assert.equal(peer.dataBytes, 50_000);
    await peer.send(
      settingsFrame([[Setting.INITIAL_WINDOW_SIZE, 10_000]]),
      numbersFrame(WINDOW_UPDATE, 1, 41_000),
    );
    assert.equal(peer.dataBytes, 51_000);
    await peer.send(numbersFrame(WINDOW_UPDATE, 1, 1_000_000));
    assert.equal(peer.dataBytes, 65_535);
    await peer.send(WIDE_OPEN);
    assert.equal(peer.dataBytes, 200_000);
    assert.ok(peer.of(DATA).every(({ payload }) => payload.length <= 16_384));
    assert.equal(peer.of(SETTINGS).filter(({ flags }) => flags === Flag.ACK).length, 2);
  });

  it("keeps to the server's limit of streams, and gives up those after a GOAWAY", async () => {
    const peer = new Peer(false, [[Setting.MAX_CONCURRENT_STREAMS, 2]]);
    await peer.send();
    for (let i = 0; i < 4; i++) peer.request()(10);
    await peer.send();
    await peer.send(numbersFrame(RST_STREAM, 1, 8));
    assert.deepEqual(
      peer
        .of(DATA)
        .map(({ stream }) => stream)
        .sort(),
      [1, 3, 5],
    );
    await peer.send(numbersFrame(GOAWAY, 0, 3, 0));
    assert.deepEqual(peer.events, ['close 8', 'close 7', 'close 7']);
    assert.deepEqual([peer.connection.streamCount, peer.connection.acceptsStreams], [1, false]);
  });

  it('writes bulk data in larger batches unless there are small messages', async () => {
    for (const hasSmall of [false, true]) {
      const peer = new Peer(false, [
        [Setting.INITIAL_WINDOW_SIZE, 2 ** 30],
        [Setting.MAX_FRAME_SIZE, 2 ** 20],
      ]);
      await peer.send(WIDE_OPEN);
      peer.request()(2_000_000);
      if (hasSmall) peer.request()(10);
      await peer.send();
      const largest = Math.max(...peer.of(DATA).map(({ payload }) => payload.length));
      assert.equal(Math.ceil(largest / 1_024), hasSmall ? 128 : 512);
    }
  });

  for (const [acceptsPings, hasSmall] of [
    [1, true],
    [1, false],
    [0, true],
  ] as const) {
    const isPaced = acceptsPings === 1 && hasSmall;
    const title = `${isPaced ? 'paces' : 'does not pace'} bulk data`;
    it(`${title}: pings accepted ${acceptsPings}, small messages ${hasSmall}`, async () => {
      const peer = new Peer(false, [
        [Setting.INITIAL_WINDOW_SIZE, 2 ** 30],
        [Setting.ACCEPTS_PINGS, acceptsPings],
      ]);
      await peer.send(WIDE_OPEN);
      const [bulk, small] = [peer.request(), peer.request()];
      bulk(2_000_000);
      if (hasSmall) small(10);
      await peer.send();
      assert.equal(peer.of(DATA)[0]?.stream, hasSmall ? 3 : 1, 'small messages go first');
      assert.equal(peer.dataBytes < 500_000, isPaced);
      assert.equal(peer.of(PING).length > 0, isPaced);
      small(10);
      await peer.send();
      assert.equal(peer.of(DATA).at(-1)?.stream, 3, 'they never wait for the pacer');
      for (let i = 0; i < peer.of(PING).length; i++) {
        await peer.send(rawFrame(PING, Flag.ACK, 0, peer.of(PING)[i]?.payload ?? zeros(0)));
      }
      assert.equal(peer.dataBytes, hasSmall ? 2_000_020 : 2_000_010);
    });
  }
});
