import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftPeerRole } from '../../protocol/peer.js';
import { type DivisionView, ELECTION_GAUGES } from './division-gauges.js';

test('the time without a leader accumulates across elections', () => {
  const read = (leaderId: string | undefined) => {
    const engine = {
      role: RaftPeerRole.FOLLOWER,
      leaderId,
      noLeaderSinceMs: 100,
      followerTimer: () => ({ elapsedMs: 5, outstanding: 0 }),
    };
    const view = { engine, nowMs: () => 1_000 } as unknown as DivisionView;
    return ELECTION_GAUGES['lastLeaderElapsedTime']?.(view);
  };
  assert.equal(read('n1'), 5);
  assert.equal(read(undefined), 900);
});
