import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTick } from 'node:timers/promises';
import { Http2Connection } from '#src/rpc/grpc/http2/connection.js';
import {
  Flag,
  FrameType,
  frameOf,
  Http2Error,
  numbersFrame,
  PREFACE,
  Setting,
  settingsFrame,
} from '#src/rpc/grpc/http2/frames.js';
import { encodeHeaders, HeaderDecoder } from '#src/rpc/grpc/http2/hpack.js';
import type { Http2Stream } from '#src/rpc/grpc/http2/stream.js';
import { nodeRuntime } from '#src/runtime/index.js';
import { type FuzzTarget, orRefused } from '../target.test-support.js';

const REQUEST = { ':method': 'POST', ':scheme': 'http', ':path': '/a', 'content-length': '3' };
const BLOCK = encodeHeaders(REQUEST, false);
const RESPONSE = encodeHeaders({ ':status': '200' }, false);
const hex = (text: string) => Uint8Array.from(Buffer.from(text, 'hex'));

const FRAMES = [
  frameOf(FrameType.HEADERS, 0, 1, BLOCK.subarray(0, 5)),
  frameOf(FrameType.CONTINUATION, Flag.END_HEADERS, 1, BLOCK.subarray(5)),
  frameOf(FrameType.DATA, Flag.PADDED, 1, [1, 7, 8, 9, 0]),
  frameOf(FrameType.HEADERS, Flag.END_HEADERS | Flag.END_STREAM, 1),
  frameOf(FrameType.HEADERS, Flag.END_HEADERS, 3, BLOCK),
  settingsFrame([[Setting.INITIAL_WINDOW_SIZE, 9]]),
  numbersFrame(FrameType.WINDOW_UPDATE, 3, 100),
  numbersFrame(FrameType.RST_STREAM, 3, 8),
  frameOf(FrameType.PING, 0, 0, new Uint8Array(8)),
  numbersFrame(FrameType.GOAWAY, 0, 1, 0),
];
const REPLY = [frameOf(FrameType.HEADERS, Flag.END_HEADERS, 1, RESPONSE), ...FRAMES.slice(2, 4)];

/** Feeds a connection in chunks, and returns the data that it delivered. */
async function feed(isServer: boolean, input: Uint8Array, chunkBytes: number): Promise<number[]> {
  const socket = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  const data: number[] = [];
  let open = 0;
  const watch = (stream: Http2Stream): void => {
    open++;
    stream.listener = {
      onData: (chunk) => data.push(...chunk),
      onRemoteEnd: () => stream.end(),
      onClose: () => open--,
    };
  };
  const limits = { windowBytes: 0, headerListBytesMax: 0, closeTimeoutMs: 1_000 };
  const connection = new Http2Connection(
    socket as Socket,
    { isServer, runtime: nodeRuntime(), ...limits },
    { onReady: () => undefined, onError: () => undefined, onStream: watch },
  );
  if (!isServer) watch(connection.request(REQUEST));
  const greeting = Buffer.concat([...(isServer ? [PREFACE] : []), settingsFrame([])]);
  socket.emit('data', greeting);
  for (let at = 0; at < input.length; at += chunkBytes) {
    socket.emit('data', input.subarray(at, at + chunkBytes));
  }
  socket.destroy();
  await nextTick();
  assert.deepEqual([open, connection.streamCount], [0, 0], 'every stream closes once');
  return data;
}

function connectionTarget(name: string, isServer: boolean, seed: Uint8Array[]): FuzzTarget {
  return {
    name,
    seeds: [Uint8Array.from(Buffer.concat(seed))],
    words: FRAMES.map((frame) => Uint8Array.from(frame)),
    run: async (input) => {
      const [whole, cut] = [await feed(isServer, input, 4_096), await feed(isServer, input, 3)];
      // A stream that sends too much is reset at the chunk that shows it, so one may have more.
      if (!isServer) assert.deepEqual(cut, whole);
      assert.ok(Math.max(whole.length, cut.length) <= input.length);
    },
  };
}

/** Whatever is decoded is encoded again to the same headers. */
const HPACK: FuzzTarget = {
  name: 'hpack',
  // The last is the example of RFC 7541, C.4.1.
  seeds: [
    Uint8Array.from(BLOCK),
    hex('3f21400161016200'),
    hex('828684418cf1e3c2e5f23a6ba0ab90f4ff'),
  ],
  words: [hex('be'), hex('20'), hex('3fe11f')],
  run: (input) => {
    const decoder = new HeaderDecoder(2_048);
    // The second time, the block meets the table that it has built.
    for (let round = 0; round < 2; round++) {
      const headers = orRefused(() => decoder.decode(Buffer.from(input)), Http2Error);
      if (headers === undefined) return;
      if (typeof headers === 'number') continue;
      const block = encodeHeaders(headers as Record<string, string>, false);
      assert.deepEqual(new HeaderDecoder(4_096).decode(block), headers);
    }
  },
};

export const HTTP2_TARGETS: readonly FuzzTarget[] = [
  connectionTarget('http2-server', true, FRAMES),
  connectionTarget('http2-client', false, REPLY),
  HPACK,
];
