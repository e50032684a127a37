import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../../common/logger.js';
import type { VirtualFileSystem } from '../../../runtime/vfs/types.js';
import { SimpleSnapshotStorage } from '../../../statemachine/simple-snapshot-storage.js';
import { repairSnapshotSwap, swapSnapshot } from '../../../storage/index.js';
import { bytes } from '../../recording-state-machine.js';
import { SimWorld } from '../sim-world.js';
import { SimDisk } from './sim-disk.js';

const STORAGE = {
  rootDirectory: '/g',
  stateMachineDirectory: '/g/sm',
  temporaryDirectory: '/g/tmp',
};
const OLD = { term: 1, index: 1 };
const NEW = { term: 1, index: 2 };
const SPEED = { accessUs: [1, 2], syncUs: [1, 2] } as const;

/** A disk, with processes that are killed after a given number of events. */
function machine(seed: number) {
  const world = new SimWorld(seed, [1, 1]);
  const disk = new SimDisk(world.loop, world.random('disk'), SPEED);
  /** Returns true if the work finished before the kill. */
  const live = async (work: (fs: VirtualFileSystem) => Promise<unknown>, events = 1_000) => {
    const process = world.startProcess('machine');
    let isOver = false;
    const done = work(disk.mount(process)).then(() => {
      isOver = true;
    });
    const last = world.loop.eventCount + events;
    await world.loop.run(() => isOver || world.loop.eventCount >= last);
    if (isOver) await done;
    process.end();
    return isOver;
  };
  return { disk, live };
}

const options = (fs: VirtualFileSystem) => ({ storage: STORAGE, fs, logger: NULL_LOGGER });

async function prepare(fs: VirtualFileSystem): Promise<void> {
  for (const [directory, at] of [
    ['/g/sm', OLD],
    ['/g/tmp/received', NEW],
  ] as const) {
    await fs.mkdir(directory, { recursive: true });
    await new SimpleSnapshotStorage(directory, { fs }).save(at, [bytes('state')]);
  }
  for (const directory of ['/g/tmp', '/g', '/']) await fs.syncDirectory(directory);
}

/** Interrupts the swap and then a start; the next start runs until a power failure. */
async function indexAfter(
  swapEvents: number,
  startEvents: number,
  seed: number,
): Promise<number | undefined> {
  const { disk, live } = machine(seed);
  await live(prepare);
  const isSwapped = await live((fs) => swapSnapshot(options(fs), '/g/tmp/received'), swapEvents);
  await live((fs) => repairSnapshotSwap(options(fs)), startEvents);
  let found: number | undefined;
  const start = async (fs: VirtualFileSystem): Promise<void> => {
    await repairSnapshotSwap(options(fs));
    const snapshots = new SimpleSnapshotStorage(STORAGE.stateMachineDirectory, { fs });
    found = (await snapshots.loadLatest())?.termIndex.index;
  };
  await live(start);
  const before = found;
  disk.losePower();
  await live(start);
  assert.equal(found, before, `swap of ${swapEvents} events, start of ${startEvents}`);
  return isSwapped ? undefined : found;
}

test('a snapshot found at a start survives any later power failure', async () => {
  const found = new Set<number | undefined>();
  for (let swapEvents = 0; !found.has(undefined); swapEvents++) {
    for (let startEvents = 0; startEvents < 6; startEvents++) {
      for (let seed = 0; seed < 6; seed++) {
        found.add(await indexAfter(swapEvents, startEvents, seed));
      }
    }
  }
  assert.deepEqual([...found].sort(), [OLD.index, NEW.index, undefined]);
});

test('no power failure rolls back a snapshot whose write was interrupted', async () => {
  for (let events = 0, isWritten = false; !isWritten; events++) {
    for (let seed = 0; seed < 6; seed++) {
      const { disk, live } = machine(seed);
      await live(prepare);
      const storageOf = (fs: VirtualFileSystem) =>
        new SimpleSnapshotStorage(STORAGE.stateMachineDirectory, { fs });
      isWritten = await live((fs) => storageOf(fs).save(NEW, [bytes('state')]), events);
      const indices: (number | undefined)[] = [];
      const start = async (fs: VirtualFileSystem): Promise<void> => {
        indices.push((await storageOf(fs).loadLatest())?.termIndex.index);
      };
      await live(start);
      disk.losePower();
      await live(start);
      assert.equal(indices[1], indices[0], `writing of ${events} events`);
    }
  }
});
