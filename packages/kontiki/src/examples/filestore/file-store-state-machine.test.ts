import assert from 'node:assert/strict';
import { readFile, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { StateMachineException } from '../../protocol/exceptions.js';
import { startedWith } from '../../statemachine/state-machine.test-support.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import { Driver } from './file-store-driver.test-support.js';
import {
  ReadReplyProtoSchema,
  ReadRequestProtoSchema,
  WriteReplyProtoSchema,
} from './gen/filestore_pb.js';
import { decodeRequest, encodeDelete, encodeWrite } from './messages.js';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

test('writes, reads back, and replies as the Ratis example does', async (t) => {
  const driver = await Driver.start(t);
  const reply = fromBinary(WriteReplyProtoSchema, await driver.write('./dir/../a', 0, 'hello '));
  assert.equal(decoder.decode(reply.resolvedPath), 'a');
  assert.equal(reply.length, 6n);
  await driver.write('a', 6, 'world', true);
  assert.equal(await driver.read('a', 0, 11), 'hello world');
  assert.equal(await driver.read('a', 4, 4), 'o wo');
  await assert.rejects(driver.read('a', 6, 6), /Failed to read Committed/);
  await assert.rejects(driver.read('b', 0, 1), StateMachineException);
});

test('reads see only applied writes', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'one');
  const index = await driver.append(encodeWrite('a', 3, encoder.encode('two')));
  await assert.rejects(driver.read('a', 0, 6), /Failed to read Committed/);
  driver.apply(index);
  assert.equal(await driver.read('a', 0, 6), 'onetwo');
});

test('keeps a file when the write that would replace it is truncated', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'first', true);
  const index = await driver.append(encodeWrite('a', 0, encoder.encode('other')));
  assert.equal(await driver.read('a', 0, 5), 'first');
  await driver.truncate(index);
  assert.equal(await driver.read('a', 0, 5), 'first');
  assert.deepEqual(await driver.files(), ['a@0']);
});

test('accepts the same offset again after the log was truncated', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'abc');
  const cut = await driver.append(encodeWrite('a', 3, encoder.encode('XXXXXX')));
  await driver.append(encodeWrite('a', 9, encoder.encode('YYY')));
  await driver.truncate(cut);
  await driver.write('a', 3, 'def', true);
  assert.equal(await driver.read('a', 0, 6), 'abcdef');
  await driver.machine.close();
  assert.equal(await readFile(join(driver.machine.directory, 'a@0'), 'utf8'), 'abcdef');
});

test('a version recreated at the same index waits for the old one to be deleted', async (t) => {
  const driver = await Driver.start(t);
  const cut = await driver.append(encodeWrite('a', 0, encoder.encode('old')));
  const truncated = driver.machine.dataApi.truncate(cut);
  driver.log.length = cut;
  const index = await driver.append(encodeWrite('a', 0, encoder.encode('new')));
  await truncated;
  driver.apply(index);
  await driver.machine.close();
  assert.equal(await readFile(join(driver.machine.directory, 'a@0'), 'utf8'), 'new');
});

test('recovers everything from the log alone after a restart', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'hello ');
  await driver.write('gone', 0, 'x', true);
  driver.apply(await driver.append(encodeDelete('gone')));
  await driver.write('a', 0, 'again ');
  await driver.write('a', 6, 'there', true);
  await driver.write('empty', 0, '', true);
  await driver.restart();
  for (let index = 0; index < driver.log.length; index++) driver.apply(index);
  assert.equal(await driver.read('a', 0, 11), 'again there');
  assert.equal(await driver.read('empty', 0, 0), '');
  await assert.rejects(driver.read('gone', 0, 1), /not found/);
  assert.deepEqual((await driver.files()).sort(), ['a@3', 'empty@5']);
});

test('recovers from a snapshot and the log after it', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'one');
  await driver.write('b', 0, 'done', true);
  assert.equal(await driver.machine.takeSnapshot(), 1);
  await driver.write('a', 3, 'two');
  await driver.restart();
  assert.equal(driver.machine.lastAppliedTermIndex.index, 1);
  assert.equal(await driver.read('b', 0, 4), 'done');
  driver.apply(2);
  await driver.write('a', 6, 'three', true);
  assert.equal(await driver.read('a', 0, 11), 'onetwothree');
  await assert.rejects(driver.write('b', 4, 'more'), StateMachineException);
});

test('appends after a restart to entries that are in the log and not applied', async (t) => {
  const driver = await Driver.start(t);
  await driver.append(encodeWrite('a', 0, encoder.encode('one')));
  await driver.append(encodeWrite('a', 3, encoder.encode('two')));
  await driver.restart();
  await driver.append(encodeWrite('a', 6, encoder.encode('six'), { close: true }));
  for (const index of [0, 1, 2]) driver.apply(index);
  assert.equal(await driver.read('a', 0, 9), 'onetwosix');
});

test('ignores a file whose entry never reached the log', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'one');
  await driver.append(encodeWrite('a', 0, encoder.encode('lost')));
  await driver.restart(1);
  driver.appendOther();
  driver.apply(0);
  const index = await driver.append(encodeWrite('a', 3, encoder.encode('two')));
  driver.machine.notifyTermIndexUpdated(1, 1);
  driver.apply(index);
  assert.equal(await driver.read('a', 0, 6), 'onetwo');
  await driver.machine.close();
  assert.deepEqual(await driver.files(), ['a@0']);
});

test('rejects invalid writes, and stores none of their data', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'abc');
  await assert.rejects(
    driver.write('a', 5, 'gap'),
    /Offset\/size mismatched: offset = 5 != writeSize = 3/,
  );
  await assert.rejects(driver.write('a', 0 + 1, 'XX'), StateMachineException);
  await assert.rejects(driver.write('new', 1, 'x'), /File new not found/);
  assert.equal(await driver.read('a', 0, 3), 'abc');
  await driver.write('a', 3, 'd', true);
  await assert.rejects(driver.write('a', 4, 'e'), /File a is closed/);
  assert.equal(await driver.dataAt(1), '\0\0\0');
});

test('a leader rejects a write that conflicts with its proposals before logging', async (t) => {
  const driver = await Driver.start(t);
  const propose = (message: Uint8Array) => {
    const context = startedWith(message);
    driver.machine.startTransaction(context);
    driver.machine.preAppendTransaction(context);
    return context;
  };
  propose(encodeWrite('a', 0, encoder.encode('abc')));
  const second = propose(encodeWrite('a', 3, encoder.encode('def')));
  assert.throws(
    () => propose(encodeWrite('a', 3, encoder.encode('ghi'))),
    (error) => error instanceof StateMachineException && !error.leaderShouldStepDown,
  );
  assert.throws(() => propose(encodeDelete('b')), /File b not found/);
  driver.machine.cancelTransaction(second);
  driver.machine.notifyNotLeader();
  propose(encodeWrite('a', 0, encoder.encode('abc')));
});

test('gives followers the data of entries, and zeros for deleted data', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'one');
  await driver.write('a', 3, 'two', true);
  assert.equal(await driver.dataAt(1), 'two');
  driver.apply(await driver.append(encodeDelete('a')));
  assert.equal(await driver.dataAt(1), '\0\0\0');
});

test('detects corruption by checksum, for readers and for followers', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'one', true);
  await driver.write('b', 0, 'two', true);
  await driver.machine.close();
  await writeFile(join(driver.machine.directory, 'a@0'), 'oNe');
  await truncate(join(driver.machine.directory, 'b@1'), 1);
  await driver.restart();
  for (const index of [0, 1]) driver.apply(index);
  await assert.rejects(driver.read('a', 0, 3), /a@0 at byte 0 is corrupt: its checksum differs/);
  await assert.rejects(driver.dataAt(0), StorageCorruptedError);
  await assert.rejects(driver.read('b', 0, 3), /it ends too early/);
});

test('a watch gets its reply when the file is created', async (t) => {
  const driver = await Driver.start(t);
  const request = create(ReadRequestProtoSchema, { path: encoder.encode('w'), isWatch: true });
  const watched = driver.machine.query(toBinary(ReadRequestProtoSchema, request));
  await driver.write('w', 0, 'x');
  const reply = fromBinary(ReadReplyProtoSchema, await watched);
  assert.equal(decoder.decode(reply.resolvedPath), 'w');
});

test('logs paths relative to the root folder, which differs between servers', async (t) => {
  const { machine } = await Driver.start(t);
  const path = `${machine.directory}/a/../b`;
  for (const message of [encodeWrite(path, 0, encoder.encode('x')), encodeDelete(path)]) {
    const context = startedWith(message);
    machine.startTransaction(context);
    const request = decodeRequest(context.logData);
    const logged = request.kind === 'writeHeader' ? request.header : request;
    assert.equal('path' in logged && logged.path, 'b');
  }
});

test('rejects paths outside its folder, and unknown requests', async (t) => {
  const driver = await Driver.start(t);
  const data = encoder.encode('x');
  await assert.rejects(driver.append(encodeWrite('../x', 0, data)), /not a sub-path/);
  await assert.rejects(driver.append(encodeWrite('.', 0, data)), /is the root directory/);
  await assert.rejects(driver.append(encodeWrite('p'.repeat(400), 0, data)), /too long/);
  await assert.rejects(driver.append(new Uint8Array(0)), /Unexpected request case none/);
  await assert.rejects(driver.append(Uint8Array.of(0xff)), { code: 'KONTIKI_MALFORMED_MESSAGE' });
});
