import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedMessageError } from './errors.js';
import { decodeClientReply } from './index.js';

/** A reply that holds `infos` as [server, commit index], then `rest`. */
function reply(infos: readonly (readonly [string, number])[], ...rest: readonly number[]) {
  const fields = infos.flatMap(([server, index]) => {
    const name = [...Buffer.from(server)];
    return [0x7a, name.length + 4, 0x0a, name.length, ...name, 0x10, index];
  });
  return Uint8Array.from([...fields, ...rest]);
}

const read = (bytes: Uint8Array) =>
  decodeClientReply(bytes).commitInfos.map(({ server, commitIndex }) => [
    Buffer.from(server).toString(),
    commitIndex,
  ]);

test('a message that ends within commit infos is refused', () => {
  assert.throws(() => decodeClientReply(Uint8Array.of(0x7a)), MalformedMessageError);
});

test('messages that end with the same commit infos share them, others do not', () => {
  const infos = [
    ['n0', 5],
    ['n1', 6],
  ] as const;
  const first = decodeClientReply(reply(infos)).commitInfos;
  assert.equal(decodeClientReply(reply(infos)).commitInfos, first);
  for (const other of [
    [['n0', 5]],
    [['n1', 6]],
    [...infos, ['n2', 7]],
    [
      ['n0', 5],
      ['n1', 7],
    ],
  ]) {
    assert.deepEqual(read(reply(other as [string, number][])), other);
    assert.deepEqual(read(reply(infos)), infos);
  }
});

test('fields after commit infos are read, including further commit infos', () => {
  const infos = [['n0', 5]] as const;
  // logIndex = 9 after them, and twice between them.
  for (let i = 0; i < 2; i++) {
    const message = decodeClientReply(reply(infos, 0x70, 9));
    assert.equal(message.logIndex, 9);
    assert.equal(message.commitInfos.length, 1);
    const split = Uint8Array.from([...reply(infos, 0x70, 9), ...reply([['n1', 6]])]);
    assert.deepEqual(read(split), [
      ['n0', 5],
      ['n1', 6],
    ]);
    assert.deepEqual(read(reply(infos)), infos);
  }
});
