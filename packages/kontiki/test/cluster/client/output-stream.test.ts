import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftClient, RaftOutputStream } from '#src/client/index.js';
import { AlreadyClosedException } from '#src/protocol/exceptions.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { RecordingStateMachine } from '#src/testing/recording-state-machine.js';

/** Keeps the bytes of its entries. */
class BytesStateMachine extends RecordingStateMachine {
  readonly entries: Uint8Array[] = [];

  override applyTransaction(context: TransactionContext): undefined {
    this.entries.push(context.logData.slice());
  }
}

function start(): Promise<MiniCluster> {
  return MiniCluster.start({ stateMachine: () => new BytesStateMachine() });
}

function streamOf(cluster: MiniCluster, bufferBytes: number): RaftOutputStream {
  const client = RaftClient.create({ group: cluster.group, transport: cluster.transport() });
  return new RaftOutputStream(client, bufferBytes);
}

function entriesAt(cluster: MiniCluster, id: string): Uint8Array[] {
  return (cluster.division(id).stateMachine as BytesStateMachine).entries;
}

async function leaderEntries(cluster: MiniCluster): Promise<Uint8Array[]> {
  return entriesAt(cluster, cluster.idOf(await cluster.waitForLeader()));
}

/** Encodes a number in four bytes. */
function numbered(value: number): Uint8Array {
  return Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);
}

function noise(sizeBytes: number): Uint8Array {
  return new Uint8Array(sizeBytes).map((_, i) => (i * 31 + (i >> 8)) & 0xff);
}

test('five thousand small writes become as many entries, in order, on all servers', async () => {
  await using cluster = await start();
  const stream = streamOf(cluster, 4);
  for (let i = 0; i < 5000; i++) stream.write(numbered(i));
  await stream.close();
  await cluster.waitForAgreement();
  const expected = Buffer.concat(Array.from({ length: 5000 }, (_, i) => numbered(i)));
  for (const { id } of cluster.peers) {
    const entries = entriesAt(cluster, id);
    assert.equal(entries.length, 5000);
    assert.ok(expected.equals(Buffer.concat(entries)));
  }
});

test('flushed data is applied, one buffer per entry', async () => {
  await using cluster = await start();
  const stream = streamOf(cluster, 1024);
  let count = 0;
  let total = 0;
  for (const sizeBytes of [1, 500, 1023, 1024, 1025, 2048, 3000, 3072]) {
    stream.write(noise(sizeBytes));
    await stream.flush();
    count += Math.ceil(sizeBytes / 1024);
    total += sizeBytes;
    const entries = await leaderEntries(cluster);
    assert.equal(entries.length, count);
    assert.equal(Buffer.concat(entries).length, total);
  }
  await stream.close();
  assert.throws(() => stream.write(noise(1)), AlreadyClosedException);
});

test('slices of any size are combined into full buffers', async () => {
  await using cluster = await start();
  const stream = streamOf(cluster, 1024);
  const bytes = noise(8 * 1024);
  for (let at = 0, step = 1; at < bytes.length; step = (step * 7 + 3) % 701) {
    stream.write(bytes.subarray(at, at + step));
    at += step;
  }
  await stream.close();
  const entries = await leaderEntries(cluster);
  assert.deepEqual(
    entries.map((entry) => entry.length),
    Array.from({ length: 8 }, () => 1024),
  );
  assert.ok(Buffer.from(bytes).equals(Buffer.concat(entries)));
});

test('a stream survives a killed leader, and nothing is lost or repeated', async () => {
  await using cluster = await start();
  const stream = streamOf(cluster, 4);
  let written = 0;
  let isOver = false;
  const writing = (async () => {
    for (; !isOver; written++) {
      stream.write(numbered(written));
      await sleep(2);
    }
    await stream.close();
  })();
  const old = cluster.idOf(await cluster.waitForLeader());
  await eventually('something is written', () => entriesAt(cluster, old).length > 20);
  await cluster.stopServer(old);
  const before = written;
  await cluster.waitForLeader();
  await eventually('writing goes on', () => written > before + 20);
  isOver = true;
  await writing;
  const entries = await leaderEntries(cluster);
  assert.equal(entries.length, written);
  for (const [i, entry] of entries.entries()) assert.deepEqual(entry, numbered(i));
});
