import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftPeerRole } from '../protocol/peer.js';
import { Campaigns, type Candidate } from './campaigns.js';
import { freshState, SingleEngine } from './scenario/single.test-support.js';

/** A candidate that declines capacity offered later. */
function passing(): Candidate {
  return { onCapacity: () => false };
}

/** Starts as many campaigns as are allowed; each counts for 1,000 ms. */
function fill(campaigns: Campaigns, nowMs: number): Candidate[] {
  const begun: Candidate[] = [];
  for (;;) {
    const candidate = passing();
    if (!campaigns.begin(candidate, nowMs, 1_000)) return begun;
    begun.push(candidate);
  }
}

test('the campaign limit rises while elections end quickly, and falls when they do not', () => {
  const campaigns = new Campaigns();
  const first = fill(campaigns, 0);
  for (const candidate of first) campaigns.end(candidate, 499);
  const second = fill(campaigns, 500);
  assert.equal(second.length, 2 * first.length);
  for (const candidate of second) campaigns.end(candidate, 1_000);
  assert.equal(fill(campaigns, 1_000).length, second.length);
  assert.equal(campaigns.begin(passing(), 1_999, 1_000), false);
  assert.equal(fill(campaigns, 2_000).length, second.length / 2);
});

test('free capacity is offered to waiting candidates in order until one takes it', () => {
  const campaigns = new Campaigns();
  const [first, second] = fill(campaigns, 0);
  assert.ok(first !== undefined && second !== undefined);
  const told: string[] = [];
  for (const name of ['led', 'eager', 'next', 'last']) {
    const onCapacity = (): boolean => {
      told.push(name);
      return name !== 'led';
    };
    assert.equal(campaigns.begin({ onCapacity }, 1, 1_000), false);
  }
  // It ended in time, so two more may start.
  campaigns.end(first, 2);
  assert.deepEqual(told, ['led', 'eager', 'next']);
  campaigns.end(second, 999);
  assert.deepEqual(told, ['led', 'eager', 'next', 'last']);
});

test('a follower campaigns when there is capacity, and releases it when it gives up', () => {
  const campaigns = new Campaigns();
  const [other] = fill(campaigns, 0);
  assert.ok(other !== undefined);
  let calls = 0;
  const single = new SingleEngine(freshState('n1,n2,n3'), {}, campaigns, () => calls++);
  const { engine } = single;
  const tick = (): void => {
    single.nowMs = engine.deadlineMs();
    engine.tick(single.nowMs);
  };
  tick();
  assert.equal(engine.role, RaftPeerRole.FOLLOWER);
  assert.ok(engine.deadlineMs() > single.nowMs);
  campaigns.end(other, single.nowMs);
  assert.equal(calls, 1);
  assert.equal(engine.deadlineMs(), single.nowMs);
  tick();
  assert.equal(engine.role, RaftPeerRole.CANDIDATE);
  fill(campaigns, single.nowMs);
  engine.close(single.nowMs);
  assert.notEqual(fill(campaigns, single.nowMs).length, 0);
});
