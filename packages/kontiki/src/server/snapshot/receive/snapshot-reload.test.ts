import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freshState, SingleEngine } from '../../../core/scenario/single.test-support.js';
import { EntryKind } from '../../../proto/wire/types.js';
import type { SnapshotReloadDependencies } from './snapshot-reload.js';
import { SnapshotReload } from './snapshot-reload.js';

/** Follows n2, with the entries 0 to 9 of term 1, none of which is committed. */
function follower(): SingleEngine {
  const single = new SingleEngine(freshState('n1,n2,n3'));
  const kind = EntryKind.STATE_MACHINE;
  const entries = Array.from({ length: 10 }, (_, index) => ({ term: 1, index, kind }));
  const request = { leaderId: 'n2', leaderTerm: 1, previous: undefined, entries, leaderCommit: -1 };
  single.engine.onAppendRequest(1, { ...request, initializing: false }, 0);
  single.persistAll();
  single.flush();
  return single;
}

test('a fetched snapshot that is newer than announced truncates conflicting entries', async () => {
  const { engine } = follower();
  const cuts: number[] = [];
  const nothing = async (): Promise<void> => undefined;
  const parts = {
    engine,
    log: {
      startIndex: 9,
      truncate: (index: number) => void cuts.push(index),
      installSnapshot: () => undefined,
      settled: nothing,
    },
    stateMachine: {
      pause: nothing,
      reinitialize: nothing,
      getLatestSnapshot: () => ({ termIndex: { term: 2, index: 8 }, files: [] }),
    },
    calls: { run: (_what: string, call: () => unknown) => call() },
    storage: { persistConfiguration: nothing },
    retryCacheStore: { installed: nothing },
    logger: { log: () => undefined },
    nowMs: () => 0,
    submit: (input: () => void) => {
      input();
      return true;
    },
  };
  const reload = new SnapshotReload(parts as unknown as SnapshotReloadDependencies, {
    updater: { exclusive: (job) => void job(), reload: () => undefined },
    snapshotsSettled: nothing,
    truncated: () => undefined,
    generationChanged: () => undefined,
    skipped: () => undefined,
    replacement: { accepts: () => false, installed: () => undefined, wantedEntries: 0 },
  });
  assert.equal(await reload.install({ term: 1, index: 5 }, undefined), true);
  assert.deepEqual(cuts, [8]);
  assert.deepEqual(engine.lastEntry, { term: 2, index: 8 });
  assert.equal(engine.isConfigurationStale, true);
});
