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
  hasCapacity = true;
  readonly sent: AppendEntriesRequestHeader[] = [];
  /** The events that the groups received, each with the group's number. */
  readonly events: string[] = [];
  under: AppendStreamListener | undefined;
  readonly stream = new HeartbeatStream((listener) => {
    this.opened++;
    this.under = listener;
    return {
      send: (header) => {
        this.sent.push(header);
        return this.hasCapacity;
      },
      standIn: ({ callId }) => ({ cancel: () => this.events.push(`over ${callId}`) }),
      halfClose: () => void this.halfClosed++,
      cancel: () => assert.fail('the stream of the others was cancelled'),
    };
  });

  join(i: number) {
    return this.stream.join(GROUPS[i] as RaftGroupId, {
      onReply: ({ callId }) => this.events.push(`${i} reply ${callId}`),
      onDrain: () => this.events.push(`${i} drain`),
      onEnd: (failed, clean, { message }) =>
        this.events.push(`${i} end ${failed} ${clean} ${message}`),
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
  assert.deepEqual(f.events, ['2 reply 5', '0 reply 5']);
});

test('a group that left gets no events, and the last one to leave ends the stream', () => {
  const f = new Fixture();
  const [a, b] = [f.join(0), f.join(1)];
  a.cancel();
  f.reply(0, 1);
  assert.deepEqual(f.events, []);
  assert.equal(f.halfClosed, 0);
  b.halfClose();
  b.halfClose();
  assert.equal(f.halfClosed, 1);
  f.join(0);
  assert.equal(f.opened, 2);
});

test('a group that rejoined is not removed by its former share', () => {
  const f = new Fixture();
  const former = f.join(0);
  f.join(0);
  former.cancel();
  f.reply(0, 1);
  assert.deepEqual(f.events, ['0 reply 1']);
});

test('only groups that hit a full stream are notified of the drain', () => {
  const f = new Fixture();
  const [a, b] = [f.join(0), f.join(1)];
  assert.ok(a.send(HEADER, []));
  f.hasCapacity = false;
  assert.ok(!b.send(HEADER, []));
  f.under?.onDrain();
  f.under?.onDrain();
  assert.deepEqual(f.events, ['1 drain']);
});

test('all groups are notified of the end, and the next to join opens a new stream', () => {
  const f = new Fixture();
  f.join(0);
  f.join(1);
  f.under?.onEnd({ callId: 3, isHeartbeat: true }, false, { ...OK_STATUS, message: 'lost' });
  assert.deepEqual(f.events, ['0 end undefined false lost', '1 end undefined false lost']);
  f.join(1);
  assert.equal(f.opened, 2);
});

test('stand-in heartbeats go to the shared stream while there is one', () => {
  const f = new Fixture();
  const [a, b] = [f.join(0), f.join(1)];
  const standIn = a.standIn({ ...HEADER, callId: 5 });
  standIn?.cancel();
  assert.deepEqual(f.events, ['over 5']);
  f.under?.onEnd(undefined, false, OK_STATUS);
  assert.equal(b.standIn(HEADER), undefined);
});

test('when the stream is asked to move, it is half-closed and every group joins a new one', () => {
  const events: string[] = [];
  const opened: AppendStreamListener[] = [];
  const heartbeats = new HeartbeatStream((listener) => {
    opened.push(listener);
    const halfClose = () => void events.push('half-closed');
    return { send: () => true, standIn: () => undefined, halfClose, cancel: assert.fail };
  });
  const join = (group: number): void => {
    const unexpected = () => assert.fail('a move is no failure');
    heartbeats.join(RaftGroupId.of(new Uint8Array(16).fill(group)), {
      ...{ onReply: unexpected, onDrain: unexpected, onEnd: unexpected },
      onMoveRequested: () => void (events.push(`${group}`) && join(group)),
    });
  };
  for (const group of [1, 2]) join(group);
  opened[0]?.onMoveRequested?.();
  assert.deepEqual([events.toSorted(), opened.length], [['1', '2', 'half-closed'], 2]);
});
