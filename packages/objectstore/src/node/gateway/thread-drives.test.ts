import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { PlacedReads } from '../../client/data/placed-reads.js';
import { FileThreads } from '../../common/file-threads.js';
import { DiskQueues } from '../../datanode/disk/disk-queues.js';
import { DriveStates } from '../../drive/drive-state.js';
import { Place } from '../../mirror/place.js';
import type { BlockRange, LocalBlocks } from '../../rpc/datanode/local-blocks.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { datanodeSettingsOf } from '../roles.js';
import { ThreadDrives } from './thread-drives.js';

/**
 * Fills every queue of one of a node's drives, and counts the operations that reach the drive.
 * With `wasQuick`, the drive answers some bursts of reads at once before it hangs.
 */
async function hang(poolSize: number, disks: number, threads: number, wasQuick = false) {
  let held = 0;
  let isHung = !wasQuick;
  const real = nodeRuntime();
  const clock = { ...real.clock, nowMs: () => 0 };
  const runtime = { ...real, clock, timers: { ...real.timers, schedule: () => ({ cancel() {} }) } };
  const fileThreads = new FileThreads(poolSize);
  const file = { read: async () => 0, close: async () => undefined };
  const open = async () => (isHung ? new Promise<never>(() => held++) : file);
  const fileSystem = Object.assign(machineFileSystem(), { fileThreads, open });
  const shared = { runtime, fileSystem, timeoutMs: 1, logger: NULL_LOGGER, processId: 1 };
  const queues = new DiskQueues(
    { ...shared, directory: '/node' },
    datanodeSettingsOf({ directory: '/node' }),
  );
  for (let n = 0; n < disks; n++) queues.at(`/${n}`);
  fileThreads.allowGatewayThreads(threads);
  const conditions = () => ({
    threads,
    driveDepth: fileThreads.depth(),
    mostReads: fileThreads.mostThreadReads,
  });
  const ofThreads = Array.from(
    { length: threads },
    () => new ThreadDrives({ ...shared, conditions }),
  );
  const metadata = new Place('/0/metadata', false, {
    drives: new DriveStates(),
    platform: shared,
    timeoutMs: 1,
    isIndispensable: () => false,
    onHung() {},
  });
  const blocks: LocalBlocks = {
    place: ({ end }) => ({
      disk: '/0',
      diskTimeoutMs: 1,
      path: `/0/${end}`,
      offset: 0,
      slices: [[0, 1, 1, 1, '']],
    }),
    read: async () => new Uint8Array(),
    noteRead() {},
  };
  const readers = [undefined, ...ofThreads.map((one) => one.readsPerDrive)].map(
    (readsPerDisk) => new PlacedReads({ ...shared, readsPerDisk, blocks: () => blocks }),
  );
  const burst = async () => {
    for (const reads of readers) {
      for (let end = 1; end <= 20; end++) {
        void reads
          .read({ start: 0, end } as BlockRange, undefined)
          ?.[Symbol.asyncIterator]()
          .next();
      }
    }
    await setImmediate();
  };
  for (let n = 0; wasQuick && n < 3; n++) await burst();
  isHung = true;
  for (const fs of [queues.fileSystem, metadata.fs, ...ofThreads.map((one) => one.at('/0'))]) {
    for (let n = 0; n < 20; n++) void fs.open(`/0/${n}`, 'r');
  }
  await burst();
  return { held, shortage: fileThreads.shortage };
}

test('four hung drives of eight leave file threads for the others (O-80c)', async () => {
  for (const [pool, threads] of [
    [32, 0],
    [160, 0],
    [160, 4],
    [320, 7],
    [320, 16],
    [640, 64],
  ] as const) {
    const { held, shortage } = await hang(pool, 8, threads, true);
    assert.ok(4 * held <= 0.9 * pool, `${threads} threads: each drive holds ${held} of ${pool}`);
    assert.equal(shortage, undefined);
  }
});

test('the queues have their full depth where the pool allows it', async () => {
  assert.deepEqual(await hang(320, 4, 8), { held: 72, shortage: undefined });
  assert.deepEqual(await hang(32, 1, 0), { held: 40, shortage: undefined });
});

test("the threads' reads grow on a quick drive, unless the node has others (O-80g)", async () => {
  const grown = async (disks: number) =>
    (await hang(320, disks, 8, true)).held - (await hang(320, disks, 8)).held;
  assert.equal(await grown(1), 8 * (16 - 2));
  assert.equal(await grown(2), 0);
});

test('a pool that is too small gets the least depth, and is named', async () => {
  assert.equal((await hang(4, 2, 0)).held, 3);
  assert.match((await hang(4, 4, 0)).shortage ?? '', /has 4 file threads.*UV_THREADPOOL_SIZE=77 /);
  assert.match((await hang(320, 8, 64)).shortage ?? '', /UV_THREADPOOL_SIZE=672 /);
});

test('a pool that the command could not size is reported, even with one drive', () => {
  const threads = new FileThreads(4, 'it was not sized');
  threads.addDisk('/disk');
  assert.equal(threads.shortage, 'it was not sized');
});
