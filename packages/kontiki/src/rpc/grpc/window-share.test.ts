import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isRoundRobin, WindowShare } from './window-share.js';

test('nghttp2 is round-robin before 1.65, and unknown versions are assumed not to be', () => {
  const versions = ['1.60.0', '1.64.0', '1.65.0', '2.0.0', ''];
  assert.deepEqual(versions.filter(isRoundRobin), ['1.60.0', '1.64.0']);
});

test('a write of each busy stream, and one more, fit into half of the widest window', () => {
  const state = { remoteWindowSize: 1_000_000 };
  const share = new WindowShare({ state });
  share.busyStreams = 4;
  assert.equal(share.allow(70_000), 70_000);
  state.remoteWindowSize = 0;
  assert.equal(share.allow(700_000), 100_000);
  share.busyStreams = 2_000;
  assert.equal(share.allow(700_000), 2_048);
});
