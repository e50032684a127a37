import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FileStoreClient, FileStoreStateMachine, layOutWrite } from '#src/examples/index.js';
import { ThreadedTransport } from '#src/rpc/threads/transport.js';
import { mayCallC } from '#src/runtime/foreign-functions.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import ForgetfulMachine from './forgetful-machine.test-support.js';

const PAYLOAD_BYTES = 1 << 20;
const skip = !mayCallC() && 'this Node has no `node:ffi`';

/** Counts the bytes that JavaScript copies between buffers, in large copies only. */
class CopyMeter {
  bytes = 0;
  readonly #set = Uint8Array.prototype.set;
  readonly #slice = Uint8Array.prototype.slice;
  readonly #fill = Buffer.prototype.fill;

  start(): void {
    const note = (count: number): void => {
      // Count only payload chunks; headers and small messages may be copied freely.
      if (count >= 1024) this.bytes += count;
    };
    const { set, slice } = { set: this.#set, slice: this.#slice };
    Uint8Array.prototype.set = function (source: ArrayLike<number>, offset?: number): void {
      note(source.length);
      set.call(this, source, offset);
    };
    Uint8Array.prototype.slice = function (this: Uint8Array, start?: number, end?: number) {
      const part = slice.call(this, start, end);
      note(part.length);
      return part;
    } as Uint8Array['slice'];
    const fill = this.#fill;
    Buffer.prototype.fill = function (this: Buffer, value: unknown, ...rest: unknown[]) {
      if (value instanceof Uint8Array) note(value.length);
      return fill.call(this, value, ...rest);
    };
  }

  stop(): void {
    Uint8Array.prototype.set = this.#set;
    Uint8Array.prototype.slice = this.#slice;
    Buffer.prototype.fill = this.#fill;
  }
}

/** How often 1 MiB was copied, by the client and all servers, while `write` ran. */
async function copiesOf(write: () => Promise<unknown>): Promise<number> {
  const meter = new CopyMeter();
  meter.start();
  try {
    await write();
  } finally {
    meter.stop();
  }
  return meter.bytes / PAYLOAD_BYTES;
}

test('state machine data is copied once at each end of a connection', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: (_id, _group, { fileSystem }) => new FileStoreStateMachine({ fs: fileSystem }),
    rpc: 'grpc',
    options: LASTING_LEADER,
  });
  await using client = cluster.client();
  const files = new FileStoreClient(client);
  await files.write('a', 0, new Uint8Array(PAYLOAD_BYTES));
  await cluster.waitForAgreement();
  const { message } = layOutWrite('a', { offset: PAYLOAD_BYTES, length: PAYLOAD_BYTES });
  const copies = await copiesOf(async () => {
    await files.send(message);
    await cluster.waitForAgreement();
  });
  // One copy for the client's request, so that its caller cannot change it. Each of the three hops
  // copies into the sender's batch, and out of the receiver's read buffer into the message, which
  // files and forwarded messages use.
  assert.ok(copies > 6.9 && copies < 7.1, `${copies} copies of a payload`);
});

test('a large entry of the log is copied once more, by the leader that encodes it', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new ForgetfulMachine(),
    rpc: 'grpc',
    options: LASTING_LEADER,
  });
  await using client = cluster.client();
  const value = new Uint8Array(PAYLOAD_BYTES);
  await client.io().send(value);
  await cluster.waitForAgreement();
  const copies = await copiesOf(async () => {
    await client.io().send(value);
    await cluster.waitForAgreement();
  });
  assert.ok(copies > 7.9 && copies < 8.1, `${copies} copies of a payload`);
});

test('I/O threads send a large entry without a copy in the main thread', { skip }, async (t) => {
  const transport = new ThreadedTransport({ clientThreads: 1, serverThreads: 1 });
  t.after(() => transport.close());
  await using cluster = await MiniCluster.start({
    stateMachine: () => new ForgetfulMachine(),
    rpc: 'grpc',
    options: LASTING_LEADER,
    transport,
  });
  await using client = cluster.client();
  const value = new Uint8Array(PAYLOAD_BYTES);
  const write = async () => {
    await client.io().send(value);
    await cluster.waitForAgreement();
  };
  await write();
  // The client copies twice, and the leader once, when it encodes the entry.
  const copies = await copiesOf(write);
  assert.ok(copies > 2.9 && copies < 3.1, `${copies} copies of a payload`);
});
