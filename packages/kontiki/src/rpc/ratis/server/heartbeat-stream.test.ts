import assert from 'node:assert/strict';
import { test } from 'node:test';
import type {
  AppendEntriesReplyMessage,
  AppendEntriesRequestHeader,
} from '../../../proto/wire/types.js';
import { RaftGroupId } from '../../../protocol/ids.js';
import { OK_STATUS } from '../../transport.js';
import type { AppendStreamListener } from './append-entries-sender.js';
import { HeartbeatStream } from './heartbeat-stream.js';

const GROUPS = ['aaaaaaaaaaaaaaaa', 'bbbbbbbbbbbbbbbb', 'cccccccccccccccc'].map((text) =>
  RaftGroupId.parse(text),
);

class Fixture {
  opened = 0;
  halfClosed = 0;
  room = true;
  readonly sent: AppendEntriesRequestHeader[] = [];
  /** What the groups were told, each with its number. */
  readonly told: string[] = [];
  under: AppendStreamListener | undefined;
  readonly stream = new HeartbeatStream((listener) => {
    this.opened++;
    this.under = listener;
    return {
      send: (header) => {
        this.sent.push(header);
        return this.room;
      },
      standIn: ({ callId }) => ({ cancel: () => this.told.push(`over ${callId}`) }),
      halfClose: () => void this.halfClosed++,
      cancel: () => assert.fail('the stream of the others was cut'),
    };
  });

  join(i: number) {
    return this.stream.join(GROUPS[i] as RaftGroupId, {
      onReply: ({ callId }) => this.told.push(`${i} reply ${callId}`),
      onDrain: () => this.told.push(`${i} drain`),
      onEnd: (failed, clean, { message }) =>
        this.told.push(`${i} end ${failed} ${clean} ${message}`),
    });
  }

  reply(i: number, callId: number): void {
    const raftGroupId = Uint8Array.from(GROUPS[i]?.bytes ?? []);
    this.under?.onReply({ raftGroupId, callId } as AppendEntriesReplyMessage);
  }
}

const HEADER = {} as AppendEntriesRequestHeader;

test('groups share one stream, and each gets its own replies', () => {
  const f = new Fixture();
  const shares = GROUPS.map((_, i) => f.join(i));
  for (const share of shares) assert.ok(share.send(HEADER, []));
  assert.equal(f.opened, 1);
  assert.equal(f.sent.length, 3);
  f.reply(2, 5);
  f.reply(0, 5);
  assert.deepEqual(f.told, ['2 reply 5', '0 reply 5']);
});

test('who left hears nothing; the last one to leave ends the stream', () => {
  const f = new Fixture();
  const [a, b] = [f.join(0), f.join(1)];
  a.cancel();
  f.reply(0, 1);
  assert.deepEqual(f.told, []);
  assert.equal(f.halfClosed, 0);
  b.halfClose();
  b.halfClose();
  assert.equal(f.halfClosed, 1);
  f.join(0);
  assert.equal(f.opened, 2);
});

test('a group that joined again is not thrown out by its former part', () => {
  const f = new Fixture();
  const former = f.join(0);
  f.join(0);
  former.cancel();
  f.reply(0, 1);
  assert.deepEqual(f.told, ['0 reply 1']);
});

test('only those who met a full stream are told that there is room', () => {
  const f = new Fixture();
  const [a, b] = [f.join(0), f.join(1)];
  assert.ok(a.send(HEADER, []));
  f.room = false;
  assert.ok(!b.send(HEADER, []));
  f.under?.onDrain();
  f.under?.onDrain();
  assert.deepEqual(f.told, ['1 drain']);
});

test('the end is told to all, and the next to join opens a new stream', () => {
  const f = new Fixture();
  f.join(0);
  f.join(1);
  f.under?.onEnd({ callId: 3, isHeartbeat: true }, false, { ...OK_STATUS, message: 'lost' });
  assert.deepEqual(f.told, ['0 end undefined false lost', '1 end undefined false lost']);
  f.join(1);
  assert.equal(f.opened, 2);
});

test('heartbeats for another thread go to the common stream, while there is one', () => {
  const f = new Fixture();
  const [a, b] = [f.join(0), f.join(1)];
  const standIn = a.standIn({ ...HEADER, callId: 5 });
  standIn?.cancel();
  assert.deepEqual(f.told, ['over 5']);
  f.under?.onEnd(undefined, false, OK_STATUS);
  assert.equal(b.standIn(HEADER), undefined);
});
