import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { connect } from 'node:net';
import { test } from 'node:test';
import { ReplicationLevel, RoutingTable, StatusCode } from 'kontiki';
import { addressOf, parseAddress } from '../model/address.js';
import { CONTAINER_NOT_OPEN_CLASS } from '../proto/datanode-types.js';
import { ChecksumType, Result, Type } from '../proto/gen/datanode_pb.js';
import { Datanodes, KIB, MIB, until } from './datanodes.test-support.js';
import {
  bigEndian,
  blockId,
  chunkInfo,
  encode,
  frame,
  OzoneClient,
  putBlock,
  type Request,
  streamInit,
  writeChunk,
} from './ozone-client.test-support.js';

const hex = (list: readonly Uint8Array[] = []) => Buffer.concat(list).toString('hex');

test("Ozone's writes and reads work with every checksum type", async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline();
  await using client = new OzoneClient(pipeline);
  const data = randomBytes(100 * KIB + 3);
  const parts = [data.subarray(0, 70 * KIB), data.subarray(70 * KIB)] as const;
  for (const type of Object.values(ChecksumType)) {
    const first = chunkInfo(0, parts[0], type, 8 * KIB);
    const chunks = [first, chunkInfo(70 * KIB, parts[1], type, 8 * KIB)] as const;
    const [, early, , last] = await Promise.all([
      client.send(writeChunk(type, first), parts[0]),
      client.send(putBlock(type, [first], false)),
      client.send(writeChunk(type, chunks[1]), parts[1]),
      client.send(putBlock(type, [...chunks])),
    ]);
    equal(early.putBlock?.committedBlockLength?.blockLength, BigInt(70 * KIB));
    const committed = last.putBlock?.committedBlockLength;
    equal(committed?.blockLength, BigInt(data.length));
    equal(committed?.blockID?.blockCommitSequenceId, BigInt(last.logIndex));
    await client.raft.async().watch(last.logIndex, ReplicationLevel.ALL_COMMITTED);

    const node = cluster.node(2).ref;
    const blockID = blockId(type, BigInt(last.logIndex));
    const found = await client.read(node, { cmdType: Type.GetBlock, getBlock: { blockID } });
    const stored = found.getBlock?.blockData;
    equal(stored?.size, BigInt(data.length));
    deepEqual(
      stored?.chunks.map(({ offset, checksumData: sums }) => [
        offset,
        sums?.type,
        hex(sums?.checksums),
      ]),
      chunks.map(({ offset, checksumData }) => [offset, type, hex(checksumData.checksums)]),
    );
    const chunkData = { ...chunks[1], offset: BigInt(78 * KIB), len: BigInt(16 * KIB) };
    const readChunk = { blockID, chunkData, readChunkVersion: 1 } as const;
    const piece = await client.read(node, { cmdType: Type.ReadChunk, readChunk });
    ok(data.subarray(78 * KIB, 94 * KIB).equals(piece.readChunk?.data ?? new Uint8Array(0)));
    for (const length of [data.length, 80 * KIB]) {
      const block = { containerId: 1, localId: type, length, commitSequenceId: last.logIndex };
      ok(data.subarray(9, length).equals(await cluster.read(cluster.node(1), block, 9)));
    }
    const ahead = { blockID: blockId(type, 1000n) };
    const behind = await client.read(node, { cmdType: Type.GetBlock, getBlock: ahead });
    equal(behind.result, Result.UNKNOWN_BCSID);
  }
});

test("Ozone's data stream is committed piecewise, and its trailer is cut off", async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline();
  await using client = new OzoneClient(pipeline);
  const routingTable = RoutingTable.chain(pipeline.members.map(({ id }) => id).reverse());
  const output = client.raft.dataStream().stream(streamInit(1), { routingTable, sync: false });
  const data = randomBytes(MIB + 1000);
  const chunks = [chunkInfo(0, data.subarray(0, MIB)), chunkInfo(MIB, data.subarray(MIB))];
  await output.writePacket(data.subarray(0, MIB));
  await client.send(putBlock(1, chunks.slice(0, 1), false));
  await output.writePacket(data.subarray(MIB));
  const trailer = frame(putBlock(1, chunks));
  await output.writePacket(trailer);
  const [{ logIndex }] = await Promise.all([
    client.send(putBlock(1, chunks)),
    output.writePacket(bigEndian(trailer.length), { close: true }),
    output.close(),
  ]);
  const block = { containerId: 1, localId: 1, length: data.length, commitSequenceId: logIndex };
  for (const node of cluster.nodes) {
    const size = () => statSync(`${node.containerDirectory(1)}/1.block`).size;
    await until('the cut', () => size() === data.length);
    ok(data.equals(await cluster.read(node, block)));
    equal(node.metric('fetched'), 0);
  }
});

test('a follower that missed a stream acknowledges its commit only with the bytes', async () => {
  await using cluster = await Datanodes.start(2);
  const [leader, follower] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline();
  const data = randomBytes(MIB);
  const streamTo = async (localId: number, primary: string): Promise<void> => {
    // A client that knows of no other member sends the stream to that one alone.
    const members = pipeline.members.filter(({ id }) => id === primary);
    await using lone = new OzoneClient({ ...pipeline, members, leaderId: primary });
    const options = { routingTable: RoutingTable.chain([primary]), commit: false };
    await lone.raft.dataStream().stream(streamInit(localId), options).end(data).close();
  };
  await using client = new OzoneClient(pipeline);
  await streamTo(1, follower.ref.id);
  await rejects(client.send(putBlock(1, [chunkInfo(0, data)])), /the leader lacks bytes/);
  await streamTo(2, leader.ref.id);
  await rejects(client.send(putBlock(2, [chunkInfo(0, randomBytes(MIB))])), /fail their checksums/);
  const { logIndex } = await client.send(putBlock(2, [chunkInfo(0, data)]));
  const finish = follower.cutPower();
  equal(follower.metric('fetched'), MIB);
  await leader.stop();
  await finish();
  await follower.start();
  await follower.closePipeline(pipeline);
  const block = { containerId: 1, localId: 2, length: MIB, commitSequenceId: logIndex };
  ok(data.equals(await cluster.read(follower, block)));
});

test('wrong requests are refused by name, before they are logged', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const block = await cluster.write(pipeline, 1, KIB);
  await using client = new OzoneClient(pipeline);
  const data = randomBytes(KIB);
  const chunk = chunkInfo(0, data);
  const wrong: [Request, RegExp][] = [
    [{ cmdType: Type.Echo }, /Echo is not supported/],
    [{ cmdType: Type.CloseContainer }, /CloseContainer is not supported/],
    [{ cmdType: Type.WriteChunk }, /malformed/],
    [{ ...writeChunk(5, chunk), containerID: 2n }, /two containers/],
    [{ ...writeChunk(5, chunk), containerID: -1n }, /negative/],
    [writeChunk(0, chunk), /ids start at 1/],
    [writeChunk(5, chunkInfo(0, randomBytes(KIB))), /does not match/],
    [writeChunk(5, chunkInfo(256 * MIB, data)), /at most/],
    [writeChunk(5, chunkInfo(0, data, ChecksumType.CRC32, 1)), /at least 1024/],
    [putBlock(5, [chunkInfo(1, data)]), /follow each other/],
    [putBlock(5, [chunk]), /lacks bytes/],
  ];
  for (const [request, pattern] of wrong) await rejects(client.send(request, data), pattern);
  await rejects(client.raft.async().send(Uint8Array.of(255, 0)), /malformed/);
  await rejects(client.raft.dataStream().stream('header').close(), /malformed/);
  equal((await node.divisionOf(pipeline)?.readLog())?.at(-1)?.index, block.commitSequenceId);
  await cluster.closeContainer(pipeline, 1);
  await rejects(client.send(writeChunk(5, chunk), data), { causeClass: CONTAINER_NOT_OPEN_CLASS });

  const refused = await client.read(node.ref, writeChunk(5, chunk));
  equal(refused.result, Result.UNSUPPORTED_REQUEST);
  match(refused.message, /WriteChunk is not supported/);
  const readChunk = { blockID: blockId(1), chunkData: chunkInfo(1, data) };
  const beyond = await client.read(node.ref, { cmdType: Type.ReadChunk, readChunk });
  equal(beyond.result, Result.UNABLE_TO_FIND_CHUNK);
  const cut = encode({ cmdType: Type.ReadChunk, readChunk }).subarray(0, 20);
  equal((await client.call(node.ref, cut)).status.code, StatusCode.INVALID_ARGUMENT);
  for (const name of ['dataStream', 'datanodeRaft', 'datanodeRead'] as const) {
    const socket = connect(parseAddress(addressOf(node.ref.address, name)));
    socket.on('error', () => undefined).resume();
    await new Promise((closed) => socket.on('close', closed).end(Buffer.alloc(4 * KIB, 0xfe)));
  }
  await cluster.assertStored([block, await cluster.write(pipeline, 2, MIB, 'stream')]);
});
