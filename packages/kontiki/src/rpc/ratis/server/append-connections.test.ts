import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Counter } from '../../../metrics/counter.js';
import { RaftGroupId } from '../../../protocol/ids.js';
import { ReplaceableChannel } from '../../replaceable-channel.js';
import type { ChannelLoad, RpcChannel } from '../../transport.js';
import type { AppendConnection } from './append-connection.js';
import { AppendConnections } from './append-connections.js';
import type { AppendSender } from './append-entries-sender.js';

const HEADER = {
  ...{
    requestorId: 'a',
    replyId: 'b',
    raftGroupId: new Uint8Array(16),
    callId: 1,
    leaderTerm: 1,
  },
  ...{ previousTerm: undefined, previousIndex: undefined, leaderCommit: 0, initializing: false },
  ...{ commitInfos: [], spanContext: undefined },
};

/** A leader whose groups send the given numbers of requests between two reviews. */
function leaderOf(weights: readonly number[], count: number | 'followsLoad' = 'followsLoad') {
  const state = {
    loadOf: (_index: number): ChannelLoad | undefined => undefined,
    /** What each stream has not written yet, at the given reply of a round. */
    queuedBytesAt: (_reply: number) => 0,
    closed: 0,
    moves: 0,
  };
  const connections: AppendConnection[] = [];
  let opened = 0;
  let reply = 0;
  const open = (index = opened++) =>
    new ReplaceableChannel(() => {
      const channel = {
        get load() {
          return state.loadOf(index);
        },
        openStream: () => ({
          ...{ send: () => true, halfClose: () => undefined },
          get bufferedBytes() {
            return state.queuedBytesAt(reply);
          },
        }),
        close: () => void state.closed++,
      };
      return channel as unknown as RpcChannel;
    });
  const metrics = (one: AppendConnection) => {
    connections.push(one);
    return { messages: new Counter(), bytes: new Counter(), stalls: new Counter() };
  };
  const appends = new AppendConnections(open(), open, { count, policy: 'balanced', metrics });
  const ids = weights.map((_, at) => RaftGroupId.of(new Uint8Array(16).fill(at + 1)));
  const streams: (AppendSender | undefined)[] = [];
  const end = (at: number): void => {
    streams[at]?.halfClose();
    streams[at] = undefined;
  };
  let nowMs = 0;
  appends.review(nowMs);
  /** Returns the number of groups on each connection after the review. */
  const round = (): number[] => {
    for (const [at, id] of ids.entries()) {
      const onMoveRequested = (): void => {
        state.moves++;
        end(at);
      };
      const unexpected = () => assert.fail('the channel has no events');
      const listener = { onReply: unexpected, onDrain: unexpected, onEnd: unexpected };
      streams[at] ??= appends.open(id, { ...listener, onMoveRequested });
      for (let sent = 0; sent < weights[at]!; sent++) streams[at]!.send(HEADER, []);
    }
    for (reply = 0; reply < 15; reply++) {
      nowMs += 100;
      appends.review(nowMs);
    }
    return connections.map(({ groups }) => groups).filter((groups) => groups > 0);
  };
  const stop = (): void => {
    for (const [at, id] of ids.entries()) {
      end(at);
      appends.release(id);
    }
  };
  return Object.assign(state, { round, stop });
}

const saturated = (threads: number) => () => ({ isSaturated: true, threads });

describe('the connections for entries', () => {
  it('stay at one on the main thread, and on a thread that has time left', () => {
    const leader = leaderOf([1, 1, 1, 1]);
    assert.deepEqual(leader.round(), [4]);
    leader.loadOf = () => ({ isSaturated: false, threads: 8 });
    assert.deepEqual([leader.round(), leader.moves], [[4], 0]);
  });

  it('double while they are saturated, up to the number of threads', () => {
    const leader = leaderOf(Array(12).fill(1));
    leader.loadOf = saturated(4);
    assert.deepEqual(
      [leader.round(), leader.round()],
      [
        [6, 6],
        [3, 3, 3, 3],
      ],
    );
    const { moves } = leader;
    assert.deepEqual([leader.round(), leader.moves], [[3, 3, 3, 3], moves]);
  });

  it('double while entries wait, because the peer is slower than the own thread', () => {
    const leader = leaderOf(Array(12).fill(1));
    leader.queuedBytesAt = () => 1_000_000;
    assert.deepEqual(leader.round(), [12]);
    leader.loadOf = () => ({ isSaturated: false, threads: 8 });
    assert.deepEqual([leader.round(), leader.round()].at(-1), [3, 3, 3, 3]);
    const { moves } = leader;
    assert.deepEqual([leader.round(), leader.moves], [[3, 3, 3, 3], moves]);
  });

  it('stay at one if entries wait only at times, or only small ones wait', () => {
    const leader = leaderOf(Array(12).fill(1));
    leader.loadOf = () => ({ isSaturated: false, threads: 8 });
    leader.queuedBytesAt = (reply) => (reply % 2) * 1_000_000;
    assert.deepEqual([leader.round(), leader.round()].at(-1), [12]);
    leader.queuedBytesAt = () => 1_000;
    assert.deepEqual(leader.round(), [12]);
  });

  it('get their groups by bytes', () => {
    const leader = leaderOf([6, 1, 1, 1, 1, 1, 1]);
    leader.loadOf = saturated(2);
    assert.deepEqual([leader.round(), leader.moves], [[6, 1], 1]);
  });

  it('stay at one for a single busy group', () => {
    const leader = leaderOf([9, 0, 0]);
    leader.loadOf = saturated(8);
    assert.deepEqual(leader.round(), [3]);
  });

  it('are closed again when the threads have ended', () => {
    const leader = leaderOf([1, 1, 1, 1]);
    leader.loadOf = saturated(4);
    assert.deepEqual([leader.round(), leader.round(), leader.round()].at(-1), [1, 1, 1, 1]);
    leader.loadOf = () => undefined;
    assert.deepEqual([leader.round(), leader.round(), leader.closed], [[4], [4], 3]);
  });

  it('are closed when the server leads no group any more', () => {
    const leader = leaderOf([1, 1]);
    leader.loadOf = saturated(2);
    leader.round();
    leader.round();
    leader.stop();
    assert.equal(leader.closed, 1);
  });

  it('keep a number that was set', () => {
    const leader = leaderOf([1, 1, 1, 1], 1);
    leader.loadOf = saturated(8);
    assert.deepEqual([leader.round(), leader.round()], [[4], [4]]);
  });
});
