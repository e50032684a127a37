/** Threads that read the main thread's buffers by their addresses. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { describe, it } from 'node:test';
import { promisify } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Loan, loanOf } from '../../common/loans.js';
import { NULL_LOGGER } from '../../common/logger.js';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { forbidTransfer } from '../../runtime/forbid-transfer.js';
import { mayCallC } from '../../runtime/foreign-functions.js';
import { eventually } from '../../testing/eventually.js';
import { open, RecordingListener, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { GrpcTransport } from '../grpc/transport.js';
import type { ServerStream } from '../transport.js';
import { Outbox } from './outbox.js';
import { SlabPool } from './slab-pool.js';
import { mortalTransport } from './threads.test-support.js';
import { SocketStream } from './worker/socket-stream.js';

const PAYLOAD_BYTES = 900_000;
const OFFSET = 13;
const MESSAGES = 8;

setFlagsFromString('--expose-gc');
const collect: () => void = runInNewContext('gc');

/** A part of a buffer of the server, filled with `value`. */
function payloadOf(value: number) {
  const bytes = new Uint8Array(OFFSET + PAYLOAD_BYTES + 1).subarray(OFFSET, -1).fill(value);
  forbidTransfer(bytes);
  return bytes;
}

/** Sends from a thread to a peer that reads nothing yet, and keeps no reference to the payloads. */
async function stalledSender() {
  const limits = TEST_LIMITS;
  const peer = new GrpcTransport();
  const received = new RecordingListener();
  const accepted = Promise.withResolvers<ServerStream>();
  const server = peer.createServer({ host: '127.0.0.1', port: 0, tls: undefined, limits });
  const stall = (stream: ServerStream) => {
    stream.pause();
    accepted.resolve(stream);
    return received;
  };
  server.addService({ streams: { '/test.Slow/stall': stall } });
  await server.listen();
  const threads = mortalTransport({ clientThreads: 1, serverThreads: 0, logger: NULL_LOGGER });
  const target = `127.0.0.1:${server.address.port}`;
  const channel = threads.transport.createChannel(target, { tls: undefined, limits });
  const { stream } = open(channel, '/test.Slow/stall');
  const buffers = Array.from({ length: MESSAGES }, (_, n) => {
    const payload = payloadOf(n + 1);
    stream.send(payload);
    return new WeakRef(payload.buffer);
  });
  return {
    ...{ stream, received, ofPeer: await accepted.promise },
    killThread: () => threads.kill('rpc-client-0'),
    countKept() {
      collect();
      return buffers.filter((buffer) => buffer.deref() !== undefined).length;
    },
    async [Symbol.asyncDispose]() {
      channel.close(0);
      await server.close(0);
      await threads.transport.close();
    },
  };
}

const skip = !mayCallC() && 'this Node has no `node:ffi`';

describe('a buffer that a thread reads in place', { skip }, () => {
  it('is not collected before it is sent, and arrives unchanged', async () => {
    await using sender = await stalledSender();
    assert.equal(sender.countKept(), MESSAGES);
    sender.ofPeer.resume();
    await sender.received.until(() => sender.received.messages.length === MESSAGES);
    for (const [n, message] of sender.received.messages.entries()) {
      assert.ok(Buffer.alloc(PAYLOAD_BYTES, n + 1).equals(message), `message ${n}`);
    }
    await eventually('all buffers are collected', () => sender.countKept() === 0);
  });

  for (const end of ['its stream is cancelled', 'the peer ends', 'its thread dies'] as const) {
    it(`is released when ${end}`, async () => {
      await using sender = await stalledSender();
      assert.equal(sender.countKept(), MESSAGES);
      if (end === 'its stream is cancelled') sender.stream.cancel();
      else if (end === 'the peer ends') sender.ofPeer.end({ code: 0, message: '', metadata: {} });
      else await sender.killThread();
      await eventually('all buffers are collected', () => sender.countKept() === 0);
    });
  }

  it('is not reused by its pool before the thread has finished', () => {
    const payload = payloadOf(1);
    let returns = 0;
    Loan.start(payload.buffer, () => returns++);
    const pool = new SlabPool();
    const { id, memory } = pool.lease(payload);
    loanOf(payload)?.release();
    assert.deepEqual([typeof memory, returns], ['bigint', 0]);
    pool.release(id);
    assert.equal(returns, 1);
  });

  for (const end of ['onWritten', 'onGone'] as const) {
    it(`cannot be read by the thread after ${end}`, () => {
      const packets = { messageBytes: 1, packetBytes: 1, handOver: false };
      const outbox = new Outbox({ postMessage() {} }, new ManualRuntime().runtime.timers, packets);
      const stream = new SocketStream(2, outbox, TEST_LIMITS, () => undefined);
      const sent: Uint8Array[] = [];
      stream.attachClient({ send: (parts: Uint8Array[]) => sent.push(...parts) } as never);
      const payload = payloadOf(7);
      const { id, memory, offset } = new SlabPool().lease(payload);
      stream.sendLarge([[id, memory, PAYLOAD_BYTES, offset]]);
      assert.equal(Buffer.compare(sent[0], payload), 0);
      stream[end](2 * PAYLOAD_BYTES);
      assert.deepEqual([sent[0].length, payload.length], [0, PAYLOAD_BYTES]);
    });
  }

  it('is copied instead if `node:ffi` is forbidden or has changed, without a warning', async () => {
    const urlOf = (file: string) => JSON.stringify(new URL(file, import.meta.url));
    const kindOfLease = async (change: string, ...flags: string[]) => {
      const program = `import { loadFfi } from ${urlOf('../../runtime/foreign-functions.js')};
        import { forbidTransfer } from ${urlOf('../../runtime/forbid-transfer.js')};
        import { SlabPool } from ${urlOf('./slab-pool.js')};
        ${change};
        const bytes = new Uint8Array(${PAYLOAD_BYTES});
        forbidTransfer(bytes);
        console.log(typeof new SlabPool().lease(bytes).memory);`;
      const args = [...flags, '--input-type=module', '--eval', program];
      const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
      return `${stdout}${stderr}`;
    };
    assert.equal(await kindOfLease(''), 'bigint\n');
    assert.equal(await kindOfLease('', '--no-experimental-ffi'), 'object\n');
    for (const change of [
      'loadFfi().getRawPointer = undefined',
      'loadFfi().toArrayBuffer = () => new ArrayBuffer(1)',
      'ArrayBuffer.prototype.transfer = () => undefined',
    ]) {
      assert.equal(await kindOfLease(change), 'object\n', change);
    }
  });
});
