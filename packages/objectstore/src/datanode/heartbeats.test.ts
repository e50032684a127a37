import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { ManualRuntime } from '../db/manual-runtime.test-support.js';
import { Heartbeats } from './heartbeats.js';

test('the SCM counts as lost before its first reply, and 15 s after its last', async () => {
  const runtime = new ManualRuntime();
  let isUp = true;
  const call = async () => {
    if (!isUp) throw new Error('no leader');
    return { term: 1, commands: [], intervalMs: 1000 };
  };
  const heartbeats = new Heartbeats({
    environment: {
      ...{ runtime, logger: NULL_LOGGER, signal: new AbortController().signal },
      index: { secure: async () => undefined },
      settings: { reportPageReplicas: 10 },
      metrics: { written: {}, read: {} },
    },
    scm: { call },
    containers: Object.assign(new Map(), {
      ...{ changed: new Set(), absent: new Set(), unclosed: () => [] },
      disks: { lasting: [], all: [] },
    }),
    pipelines: { reports: [] },
    commands: { repairs: [], failedRepairs: new Map() },
  });
  const after = async (ms: number) => {
    await runtime.advance(ms);
    return [heartbeats.isRegistered, heartbeats.hasLostScm];
  };
  assert.deepEqual(await after(0), [false, true]);
  heartbeats.start();
  assert.deepEqual(await after(500), [true, false]);
  isUp = false;
  assert.deepEqual(await after(14_000), [false, false]);
  assert.deepEqual(await after(1000), [false, true]);
});
