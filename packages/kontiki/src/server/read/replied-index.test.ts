import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftClientReply } from '../../protocol/requests.js';
import type { PendingWrite } from '../write/pending-write.js';
import { RepliedIndex } from './replied-index.js';

function write(onReply: () => void): PendingWrite {
  return { reply: onReply } as unknown as PendingWrite;
}

function reply(logIndex: number): RaftClientReply {
  return { logIndex } as RaftClientReply;
}

test('the index is raised before the replies go out (RATIS-2547)', () => {
  const replied = new RepliedIndex(10, 4);
  const seen: number[] = [];
  const note = () => seen.push(replied.index);
  replied.hold(write(note), reply(5), 100);
  replied.hold(write(note), reply(7), 103);
  replied.update(8, 109);
  assert.deepEqual([seen, replied.index, replied.deadlineMs], [[], 4, 110]);
  replied.update(8, 110);
  assert.deepEqual([seen, replied.index], [[7, 7], 8]);
});

test('H-28: entries other than writes advance the index while no reply is held', () => {
  const replied = new RepliedIndex(10, -1);
  replied.update(3, 0);
  assert.equal(replied.index, 3);
  replied.hold(
    write(() => undefined),
    reply(4),
    0,
  );
  replied.update(6, 1);
  assert.equal(replied.index, 3);
  replied.flush();
  replied.update(6, 2);
  assert.equal(replied.index, 6);
});

test('a reply that leads to another write is held for the next batch', () => {
  const replied = new RepliedIndex(10, -1);
  const again = write(() => undefined);
  replied.hold(
    write(() => replied.hold(again, reply(2), 20)),
    reply(1),
    0,
  );
  replied.update(2, 10);
  assert.deepEqual([replied.index, replied.deadlineMs], [1, 30]);
});
