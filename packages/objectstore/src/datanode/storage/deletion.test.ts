import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { compact, removeBlockFiles } from './deletion.js';

/**
 * Compacts a container whose one pack has no row, or has one, and returns what was removed. With
 * `isRead` the container is corrupt, and that says whether its pack can be read.
 */
async function removedBy(hasRow: boolean, duringFlush: (state: State) => void, isRead?: boolean) {
  const state: State = { row: hasRow ? [1, 1, 1] : undefined, disk: {} };
  const removed: string[] = [];
  const environment = {
    index: { load: () => state.row, peek: () => undefined, flush: async () => duringFlush(state) },
    fs: {
      stat: async () => ({ sizeBytes: 100 }),
    },
    files: { remove: async (path: string) => removed.push(path) },
    metrics: { compactions: { increment() {} } },
  };
  const container = {
    ...{ id: 1, row: { state: 'closed' }, blocks: () => [], recordFiles() {} },
    packs: { list: () => [1], pathOf: () => '1.pack', retire: () => true, checkActive() {} },
    isCorrupt: isRead !== undefined,
    get disk() {
      return state.disk;
    },
  };
  const orphans = { rescue() {}, adoptRecords: async () => isRead };
  await compact(environment as never, orphans as never, container as never);
  return removed;
}

interface State {
  row: number[] | undefined;
  disk: object | undefined;
}

test('a pack stays if its blocks change, or its disk fails, during the flush', async () => {
  deepEqual(await removedBy(false, () => undefined), ['1.pack']);
  deepEqual(await removedBy(true, (state) => Object.assign(state, { row: undefined })), []);
  deepEqual(await removedBy(false, (state) => Object.assign(state, { row: [1, 1, 1] })), []);
  deepEqual(await removedBy(false, (state) => Object.assign(state, { disk: undefined })), []);
});

test('a corrupt container keeps a pack that could not be searched for its blocks', async () => {
  for (const isRead of [true, false]) {
    deepEqual(await removedBy(false, () => undefined, isRead), isRead ? ['1.pack'] : []);
  }
});

test('a pack stays in use if its only record gets its row while that row is loaded', async () => {
  const retired: number[] = [];
  const environment = {
    index: { load: async () => undefined, peek: () => ({ row: [100, 1, 1] }) },
    fs: { stat: async () => ({ sizeBytes: 100 }) },
  };
  const retire = (pack: number) => void retired.push(pack);
  const container = { id: 1, row: {}, packs: { list: () => [1], pathOf: () => '1.pack', retire } };
  await compact(environment as never, {} as never, container as never);
  deepEqual(retired, []);
});

test('the former file of a block stays if its new pack may be bad', async () => {
  const removed: string[] = [];
  const environment = {
    index: { flush: async () => Object.assign(container, { isCorrupt: true }) },
    files: { remove: async (path: string) => removed.push(path) },
    signal: new AbortController().signal,
  };
  const container = {
    ...{ openBlocks: new Map(), blockPath: (id: number) => `${id}.block` },
    load: (id: number) => (id === 1 ? { record: [3, 0] } : 'deleted'),
  };
  await removeBlockFiles(environment as never, container as never, [1, 2]);
  deepEqual(removed, ['2.block']);
});
