import assert from 'node:assert/strict';
import { appendFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from '#src/common/logger.js';
import { nodeFileSystem, nodeRuntime } from '#src/runtime/index.js';
import { openLog } from '#src/storage/index.js';
import { CONFIG, entryOf } from '#src/storage/log.test-support.js';
import type { RaftLogConfig } from '#src/storage/types.js';
import { SyncLedger } from './sync-ledger.js';

/** Padding that a power failure brings back does no harm. */
const PADDING = /^truncate log_inprogress/;

/** A log on the real file system that notes what is not synced whenever it reports a flush. */
async function open(t: TestContext, config: Partial<RaftLogConfig>, ledger = new SyncLedger(t)) {
  const unsyncedAtFlush: string[] = [];
  let onFlushed = (): void => undefined;
  const { log } = await openLog({
    storage: { currentDirectory: ledger.folder },
    config: { ...CONFIG, ...config },
    dataStore: undefined,
    listener: {
      onFlushed: () => {
        unsyncedAtFlush.push(...ledger.unsynced(PADDING));
        onFlushed();
      },
      onFailed: (error) => assert.fail(error),
    },
    snapshotIndex: -1,
    fs: nodeFileSystem(),
    runtime: nodeRuntime(),
    logger: NULL_LOGGER,
  });
  /** Appends entries one by one, each after the flush of the one before. */
  const append = async (count: number, term = 1, sizeBytes = 20): Promise<void> => {
    for (let i = 0; i < count; i++) {
      await new Promise<void>((resolve) => {
        onFlushed = resolve;
        log.append([entryOf(term, log.lastIndex + 1, sizeBytes)], 0);
      });
    }
  };
  return { log, ledger, append, unsyncedAtFlush };
}

for (const asyncFlushEnabled of [false, true]) {
  const mode = asyncFlushEnabled ? 'fsync in the background' : 'fsync after each write';

  test(`${mode}: appends are synced when they are reported as flushed`, async (t) => {
    const { log, ledger, append, unsyncedAtFlush } = await open(t, { asyncFlushEnabled });
    await append(20);
    await log.close();
    assert.deepEqual(unsyncedAtFlush, []);
    // A busy log switches to a descriptor with O_DSYNC.
    const writesThrough = !asyncFlushEnabled && process.platform === 'linux';
    assert.equal(ledger.syncedWrites, writesThrough ? 12 : 0);
  });

  test(`${mode}: so are the names of segments after a roll`, async (t) => {
    const config = { asyncFlushEnabled, segmentSizeMaxBytes: 2048 };
    const { log, ledger, append, unsyncedAtFlush } = await open(t, config);
    await append(4, 1, 600);
    await append(1, 2);
    await log.close();
    assert.deepEqual(readdirSync(ledger.folder).sort(), ['log_0-2', 'log_3-3', 'log_inprogress_4']);
    assert.deepEqual(unsyncedAtFlush, []);
    assert.deepEqual(ledger.renamedUnsynced, []);
  });
}

for (const [where, index, files] of [
  ['in the open segment', 7, ['log_0-2', 'log_3-5', 'log_6-6']],
  ['in a closed segment', 1, ['log_0-0']],
  ['between two segments', 3, ['log_0-2']],
] as const) {
  test(`a truncation ${where} is synced when it is reported`, async (t) => {
    const { log, ledger, append } = await open(t, {});
    for (const term of [1, 2, 3]) await append(3, term);
    // An orderly close and start, so that every truncation from here on removes entries.
    await log.close();
    ledger.forget();
    const next = await open(t, {}, ledger);
    ledger.forget();
    next.log.truncate(index, 1);
    await next.log.settled();
    assert.deepEqual(ledger.unsynced(), []);
    assert.deepEqual(readdirSync(ledger.folder).sort(), files);
    await next.log.close();
  });
}

test('a purge is synced, so that no gap can appear', async (t) => {
  const { log, ledger, append } = await open(t, {});
  for (const term of [1, 2, 3]) await append(2, term);
  assert.equal(log.purge(3, true), 4);
  await log.settled();
  assert.deepEqual(ledger.unsynced(PADDING), []);
  await log.close();
});

test('a start syncs the entries that a killed process left unsynced', async (t) => {
  const { log, ledger, append } = await open(t, {});
  await append(2);
  await log.close();
  ledger.forget();
  // Padding shows that nobody closed the file.
  appendFileSync(join(ledger.folder, 'log_inprogress_0'), new Uint8Array(1));
  const next = await open(t, {}, ledger);
  assert.equal(next.log.flushIndex, 1);
  assert.deepEqual(ledger.unsynced(PADDING), []);
  await next.log.close();
});

test('a start syncs its repair of a closed segment', async (t) => {
  const { log, ledger, append } = await open(t, {});
  for (const term of [1, 2]) await append(2, term);
  await log.close();
  appendFileSync(join(ledger.folder, 'log_0-1'), new Uint8Array(100));
  ledger.forget();
  const next = await open(t, {}, ledger);
  assert.deepEqual(ledger.unsynced(), []);
  await next.log.close();
});

test('the ledger notices a flush that is reported before its fsync', async (t) => {
  const { log, append, unsyncedAtFlush } = await open(t, { unsafeFlushEnabled: true });
  await append(1);
  await log.close();
  assert.deepEqual(unsyncedAtFlush, ['write log_inprogress_0']);
});
