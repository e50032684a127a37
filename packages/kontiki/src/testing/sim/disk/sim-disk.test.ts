import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../../common/logger.js';
import { openLog, openStorage } from '../../../storage/index.js';
import { CONFIG, entryOf } from '../../../storage/log.test-support.js';
import { bytes, text } from '../../recording-state-machine.js';
import { SimWorld } from '../sim-world.js';
import type { SimProcess } from '../time/sim-process.js';
import { SimDisk } from './sim-disk.js';
import { SimInode } from './sim-inode.js';

const SPEED = { accessUs: [1, 10], syncUs: [10, 100] } as const;

interface Machine {
  readonly world: SimWorld;
  readonly disk: SimDisk;
  readonly process: SimProcess;
  /** Runs until a promise is settled. */
  until<T>(promise: Promise<T>): Promise<T>;
}

function machine(seed: number): Machine {
  const world = new SimWorld(seed, [1, 1]);
  const disk = new SimDisk(world.loop, world.random('disk'), SPEED);
  const until = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    await world.loop.run(() => isSettled);
    return promise;
  };
  return { world, disk, process: world.startProcess('machine'), until };
}

test('synced data survives a power failure, and unsynced data may survive in part', async () => {
  const found = new Set<string>();
  for (let seed = 0; seed < 60; seed++) {
    const { disk, process, until } = machine(seed);
    const fs = disk.mount(process);
    const file = await until(fs.open('/a', 'w'));
    await until(file.writev([bytes('kept')], 0));
    await until(file.sync());
    await until(fs.syncDirectory('/'));
    await until(file.writev([bytes('lost')], 4));
    await until(fs.rename('/a', '/b'));
    disk.losePower();
    const names = (await until(fs.list('/'))).map(({ name }) => name);
    assert.equal(names.length, 1);
    const content = text(await until(fs.readFile(`/${names[0]}`)));
    assert.ok(content.startsWith('kept'), content);
    found.add(`${names[0]} ${content.length}`);
  }
  // Both names, and every length from empty to complete.
  assert.ok(found.size >= 8, [...found].join());
});

test('a fully synced file is durable as seen, including data lost by a failed fsync', () => {
  const file = SimInode.of(bytes('first'));
  assert.equal(file.isFullyDurable, true);
  file.change(bytes(' second'), 5);
  assert.equal(file.isFullyDurable, false);
  file.failSync(file.changeCount);
  file.sync(file.changeCount);
  assert.equal(file.isFullyDurable, false);
  file.change(bytes(' second'), 5);
  file.change(undefined, 512);
  file.sync(file.changeCount - 1);
  assert.equal(file.isFullyDurable, true, 'zeros at the end tell nothing');
});

test('a power failure does not repeat a truncation that preceded a durable write', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const { disk, process, until } = machine(seed);
    const fs = disk.mount(process);
    const file = await until(fs.open('/a', 'w'));
    await until(fs.syncDirectory('/'));
    await until(file.writev([bytes('kept, lost')], 0));
    await until(file.truncate(4));
    await until(file.writeThrough?.([bytes('!')], 4) ?? Promise.reject(new Error('no such write')));
    disk.losePower();
    const content = text(await until(fs.readFile('/a')));
    assert.match(content, /^(kept|\0{4}|k\0{3}|ke\0\0|kep\0)!$/);
  }
});

test('a newly created group and its parent directories survive a power failure', async () => {
  const groupUuid = '00000000-0000-4000-8000-000000000001';
  for (let seed = 0; seed < 20; seed++) {
    const { disk, process, until } = machine(seed);
    const options = {
      volumes: ['/var/lib/new/volume'],
      groupUuid,
      freeSpaceMinBytes: 0,
      fs: disk.mount(process),
      runtime: process,
      logger: NULL_LOGGER,
    };
    const storage = await until(openStorage({ ...options, startupOption: 'FORMAT' }));
    await until(storage.persistMetadata({ term: 7, votedFor: 'n1' }));
    await until(storage.close());
    disk.losePower();
    const again = await until(openStorage({ ...options, startupOption: 'RECOVER' }));
    assert.deepEqual(again.metadata, { term: 7, votedFor: 'n1' });
  }
});

test('a group whose directory is briefly unreadable is not recreated', async () => {
  const { disk, process, until } = machine(1);
  const options = {
    volumes: ['/volume'],
    groupUuid: '00000000-0000-4000-8000-000000000001',
    freeSpaceMinBytes: 0,
    fs: disk.mount(process),
    runtime: process,
    logger: NULL_LOGGER,
  };
  const storage = await until(openStorage({ ...options, startupOption: 'FORMAT' }));
  await until(storage.persistMetadata({ term: 7, votedFor: 'n1' }));
  await until(storage.close());
  let isFirst = true;
  disk.faults.add(() => {
    const code = isFirst ? 'EIO' : undefined;
    isFirst = false;
    return code;
  });
  const open = () => until(openStorage({ ...options, startupOption: 'RECOVER' }));
  await assert.rejects(open(), { code: 'KONTIKI_STORAGE_UNAVAILABLE' });
  assert.deepEqual((await open()).metadata, { term: 7, votedFor: 'n1' });
});

/** A log on a disk that fails one fsync on demand. */
async function logOn({ disk, process, until }: Machine) {
  const fs = disk.mount(process);
  await until(fs.mkdir('/log', { recursive: true }));
  await until(fs.syncDirectory('/'));
  const open = (life = process) =>
    until(
      openLog({
        storage: { currentDirectory: '/log' },
        config: CONFIG,
        dataStore: undefined,
        snapshotIndex: -1,
        listener: { onFlushed: () => undefined, onFailed: () => undefined },
        fs: disk.mount(life),
        runtime: life,
        logger: NULL_LOGGER,
      }),
    );
  const failOnce = (): void => {
    let fails = true;
    disk.faults.add(({ operation }) => {
      if (!fails || operation !== 'sync') return undefined;
      fails = false;
      return 'EIO';
    });
  };
  return { open, failOnce };
}

test('the next start does not treat data lost by a failed fsync as durable', async () => {
  const on = machine(1);
  const { disk, until } = on;
  const { open, failOnce } = await logOn(on);
  const { log } = await open();
  log.append([entryOf(1, 0), entryOf(1, 1)], 0);
  await until(log.settled());
  failOnce();
  log.append([entryOf(1, 2), entryOf(1, 3)], 0);
  await assert.rejects(until(log.settled()), { code: 'KONTIKI_LOG_IO' });
  await until(log.close());
  const second = await open();
  assert.equal(second.log.lastIndex, 1);
  await until(second.log.close());
  disk.losePower();
  const third = await open();
  assert.equal(third.log.lastIndex, 1);
});

test('the next start rewrites data that could be neither synced nor truncated', async () => {
  const on = machine(3);
  const { disk, until } = on;
  const { open } = await logOn(on);
  const { log } = await open();
  log.append([entryOf(1, 0)], 0);
  await until(log.settled());
  const failing = new Set(['sync', 'truncate']);
  disk.faults.add(({ operation }) => (failing.delete(operation) ? 'EIO' : undefined));
  log.append([entryOf(1, 1)], 0);
  await assert.rejects(until(log.settled()), { code: 'KONTIKI_LOG_IO' });
  await until(log.close());
  const { lastIndex } = (await open()).log;
  disk.losePower();
  assert.equal((await open()).log.lastIndex, lastIndex);
});

test('a kill right after a failed fsync leaves nothing that a power failure can lose', async () => {
  for (const before of [0, 1, 20]) {
    const on = machine(4);
    const { disk, until, world, process } = on;
    const { open } = await logOn(on);
    const { log } = await open();
    for (let index = 0; index < before; index++) {
      log.append([entryOf(1, index)], 0);
      await until(log.settled());
    }
    disk.faults.add(({ operation }) => (operation === 'sync' ? 'EIO' : undefined));
    log.append([entryOf(1, before)], 0);
    await world.loop.run(() => disk.hasFailed);
    process.end();
    disk.faults.clear();
    const { lastIndex } = (await open(world.startProcess('machine'))).log;
    disk.losePower();
    const again = await open(world.startProcess('machine'));
    assert.equal(again.log.lastIndex, lastIndex, `${before} entries before`);
  }
});

test('data that one start could not fsync is rewritten by the next', async () => {
  const on = machine(2);
  const { disk, until, world, process } = on;
  const { open, failOnce } = await logOn(on);
  const { log } = await open();
  log.append([entryOf(1, 0)], 0);
  await until(log.settled());
  const inode = disk.tree.file('/log/log_inprogress_0');
  const { changeCount } = inode;
  log.append([entryOf(1, 1)], 0);
  await world.loop.run(() => inode.changeCount > changeCount);
  process.end();
  failOnce();
  await assert.rejects(open(world.startProcess('machine')), { code: 'KONTIKI_LOG_IO' });
  const again = await open(world.startProcess('machine'));
  assert.equal(again.log.lastIndex, 1);
  disk.losePower();
  const last = await open(world.startProcess('machine'));
  assert.equal(last.log.lastIndex, 1);
});

test('a bit that flips before the fsync is flipped after it too', () => {
  const [inode, written] = [new SimInode(), Uint8Array.of(0, 0)];
  inode.change(written, 1);
  inode.rot(2, 3);
  inode.sync(inode.changeCount);
  assert.deepEqual([...inode.durable], [0, 0, 8]);
  assert.deepEqual([...inode.content], [0, 0, 8]);
  assert.deepEqual([...written], [0, 0]);
});
