import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createPeer } from '../protocol/peer.js';
import { freshState, SingleEngine } from './scenario/single.test-support.js';

const LOAD_TIMEOUT_MS = 60_000;

/** A leader of three that adds n4, and has begun to send it a snapshot. */
class Staging {
  readonly single = new SingleEngine(freshState('n1,n2,n3'), {
    stagingLoadTimeoutMs: LOAD_TIMEOUT_MS,
  });
  readonly engine = this.single.engine;
  readonly epoch: number;

  constructor() {
    const { single, engine } = this;
    single.lead(['n2', 'n3']);
    single.replicate('n2');
    single.apply();
    single.commands();
    const peers = [createPeer({ id: 'n4', address: 'n4:1' })];
    const none = { listeners: [], currentPeers: [], currentListeners: [] };
    engine.setConfiguration(1, { ...none, mode: 'ADD', peers }, single.nowMs);
    this.epoch = single.take('startAppender')[0]!.epoch;
    this.transfer('sending');
    engine.onSnapshotReply('n4', this.epoch, { kind: 'attempted' }, single.nowMs);
  }

  transfer(stage: 'sending' | 'sent' | 'unanswered'): void {
    this.engine.onSnapshotTransfer('n4', this.epoch, { index: 0, stage }, this.single.nowMs);
  }

  /** Advances time while these peers reply. Returns the state of the change. */
  run(ms: number, answering = ['n2', 'n3']): 'failed' | 'staging' | 'joined' {
    const { single, engine } = this;
    for (const untilMs = single.nowMs + ms; single.nowMs < untilMs; ) {
      single.nowMs += 50;
      for (const id of answering) single.replicate(id);
      engine.tick(single.nowMs);
    }
    if (single.take('configurationFailed').length > 0) return 'failed';
    return engine.configuration.cur.voters.length === 4 ? 'joined' : 'staging';
  }
}

const ALL = ['n2', 'n3', 'n4'];

test('a new peer may be silent while it loads a snapshot, up to the load timeout', () => {
  const staging = new Staging();
  staging.transfer('sent');
  assert.equal(staging.run(LOAD_TIMEOUT_MS - 100), 'staging');
  assert.equal(staging.run(300), 'failed');
});

test('a new peer that falls silent before it has the whole snapshot fails the change', () => {
  assert.equal(new Staging().run(1100), 'failed');
});

test('a new peer that has been catching up for 40 s may be silent for 10 s', () => {
  const staging = new Staging();
  assert.equal(staging.run(40_000, ALL), 'staging');
  assert.equal(staging.run(9500), 'staging');
  assert.equal(staging.run(1000), 'failed');
});

test('a new peer whose connection breaks while it loads fails the change', () => {
  const staging = new Staging();
  staging.transfer('sent');
  assert.equal(staging.run(5000), 'staging');
  staging.engine.onSnapshotFailed('n4', staging.epoch, false, staging.single.nowMs);
  assert.equal(staging.run(100), 'failed');
});

test('requests that time out during a load do not fail the change', () => {
  const staging = new Staging();
  staging.transfer('sent');
  for (let i = 0; i < 15; i++) {
    assert.equal(staging.run(3000), 'staging');
    staging.transfer('unanswered');
  }
  assert.equal(staging.run(200, ALL), 'joined');
});

test('a new peer that has all entries is not caught up before it has loaded its snapshot', () => {
  const staging = new Staging();
  assert.equal(staging.run(500, ALL), 'staging');
  staging.transfer('sent');
  assert.equal(staging.run(500, ALL), 'staging');
  staging.engine.onFollowerInstalled('n4', staging.epoch, 0, staging.single.nowMs);
  assert.equal(staging.run(100, ALL), 'joined');
});

test('a new peer that reports fetching a snapshot gets the time to load it', () => {
  const staging = new Staging();
  staging.engine.onSnapshotReply('n4', staging.epoch, { kind: 'loading' }, staging.single.nowMs);
  assert.equal(staging.run(5000), 'staging');
});
