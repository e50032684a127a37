import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { createConfiguration, sameConfiguration } from '../../protocol/configuration.js';
import { createPeer } from '../../protocol/peer.js';
import { nodeFileSystem, nodeRuntime, type VirtualFileSystem } from '../../runtime/index.js';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { eventually } from '../../testing/eventually.js';
import { Disk } from '../../testing/faults/index.js';
import {
  NoSpaceError,
  StorageCorruptedError,
  StorageExistsError,
  StorageLockedError,
  StorageNotFormattedError,
  StorageUnavailableError,
  StorageVolumeError,
} from '../errors.js';
import type { OpenStorageOptions, RaftStorage } from '../types.js';
import { discoverGroups, openStorage } from './storage-directory.js';

const GROUP = '02511d47-d67c-49a3-9011-abb3109a44c1';
const fs = nodeFileSystem();
const real = nodeRuntime();
/** Timers fire immediately, to skip the one-second delay between lock attempts. */
const runtime = {
  ...real,
  timers: {
    ...real.timers,
    schedule: (_delayMs: number, callback: () => void): Timer => real.timers.schedule(0, callback),
  },
};
const context = { fs, runtime, logger: NULL_LOGGER };

function open(
  volumes: string[],
  options: Partial<
    OpenStorageOptions & { readonly fs: VirtualFileSystem; readonly runtime: Runtime }
  > = {},
): Promise<RaftStorage> {
  return openStorage({
    volumes,
    groupUuid: GROUP,
    startupOption: 'RECOVER',
    freeSpaceMinBytes: 0,
    ...context,
    ...options,
  });
}

test('a new root is formatted: raft-meta, an empty sm, a lock (spec: storage 1.2)', async (t) => {
  const volume = join(await temporaryFolder(t), 'not', 'yet');
  const storage = await open([volume], { startupOption: 'FORMAT', runtime: real });
  assert.equal(storage.rootDirectory, join(volume, GROUP));
  assert.deepEqual((await readdir(storage.rootDirectory)).sort(), ['current', 'in_use.lock', 'sm']);
  assert.deepEqual(await readdir(storage.currentDirectory), ['raft-meta']);
  assert.deepEqual(storage.metadata, { term: 0, votedFor: undefined });
  assert.equal(await storage.isHealthy(), true);
  await storage.close();
  await storage.close();
});

test('a hung disk is unhealthy, and blocks only one call', async (t) => {
  const disk = new Disk();
  const options = { startupOption: 'FORMAT', fs: disk.mount() } as const;
  const storage = await open([await temporaryFolder(t)], options);
  t.after(() => storage.close());
  let calls = 0;
  const hung = disk.intercept({}, () => {
    calls++;
    return new Promise(() => undefined);
  });
  assert.equal(await storage.isHealthy(), false);
  assert.equal(await storage.isHealthy(), false);
  assert.equal(calls, 1);
  hung.end();
  await eventually('it answers again', () => storage.isHealthy());
});

test('a volume may be given relative to the working directory', async (t) => {
  const volume = join(await temporaryFolder(t), 'not', 'yet');
  const storage = await open([relative(process.cwd(), volume)], { startupOption: 'FORMAT' });
  await storage.close();
  assert.deepEqual(await readdir(volume), [GROUP]);
});

test('term, vote and configuration survive a restart', async (t) => {
  const volume = await temporaryFolder(t);
  const first = await open([volume]);
  await first.persistMetadata({ term: 7, votedFor: 'a:b=c #d!e\\f' });
  const peers = ['n0', 'n1'].map((id) => createPeer({ id, address: `${id}:1` }));
  const configuration = createConfiguration({ voters: peers, listeners: [] }, undefined, 12);
  await first.persistConfiguration(configuration);
  await first.close();
  const second = await open([volume]);
  assert.deepEqual(second.metadata, { term: 7, votedFor: 'a:b=c #d!e\\f' });
  const found = await second.readConfiguration();
  assert.ok(found !== undefined && sameConfiguration(found.configuration, configuration));
  await second.persistMetadata({ term: 8, votedFor: undefined });
  await second.close();
  const text = await readFile(join(second.currentDirectory, 'raft-meta'), 'utf8');
  assert.match(text, /^#\n#\w{3} \w{3} \d\d \d\d:\d\d:\d\d UTC \d{4}\nvotedFor=\nterm=8\n$/);
});

test('unchanged metadata is not rewritten, and writes keep their order', async (t) => {
  const storage = await open([await temporaryFolder(t)]);
  const path = join(storage.currentDirectory, 'raft-meta');
  const writes: Promise<void>[] = [];
  for (let term = 1; term <= 20; term++) {
    writes.push(storage.persistMetadata({ term, votedFor: `n${term}` }));
  }
  await Promise.all(writes);
  assert.match(await readFile(path, 'utf8'), /votedFor=n20\nterm=20\n/);
  const { ino } = await stat(path);
  await storage.persistMetadata({ term: 20, votedFor: 'n20' });
  assert.equal((await stat(path)).ino, ino);
  await storage.close();
  await assert.rejects(storage.persistMetadata({ term: 21, votedFor: undefined }));
});

test('the error for a second opener names the lock holder (spec: storage 1.6)', async (t) => {
  const volume = await temporaryFolder(t);
  const first = await open([volume]);
  await assert.rejects(open([volume]), (error) => {
    assert.ok(error instanceof StorageLockedError);
    assert.match(error.message, new RegExp(`last by ${process.pid}@`));
    return true;
  });
  await first.close();
  await (await open([volume])).close();
});

/** Another process formats the group, votes and exits just before this one takes the lock. */
function overtaken(volume: string, isLocked: boolean): VirtualFileSystem {
  const late = nodeFileSystem();
  const tryLock = late.tryLock.bind(late);
  let isFirst = true;
  late.tryLock = async (path, content) => {
    if (isFirst) {
      isFirst = false;
      const other = await open([volume]);
      await other.persistMetadata({ term: 5, votedFor: 'n2' });
      await other.close();
    }
    return isLocked ? undefined : tryLock(path, content);
  };
  return late;
}

test('of two concurrent first starts, the second keeps what the first created', async (t) => {
  const voted = { term: 5, votedFor: 'n2' };
  const cases = [
    { startupOption: 'RECOVER', isLocked: false, error: undefined },
    { startupOption: 'FORMAT', isLocked: false, error: StorageExistsError },
    { startupOption: 'RECOVER', isLocked: true, error: StorageLockedError },
  ] as const;
  for (const { startupOption, isLocked, error } of cases) {
    const volume = await temporaryFolder(t);
    const second = open([volume], { startupOption, fs: overtaken(volume, isLocked) });
    if (error !== undefined) await assert.rejects(second, error);
    const found = error === undefined ? await second : await open([volume]);
    assert.deepEqual(found.metadata, voted);
    await found.close();
  }
});

test('FORMAT refuses a group that exists; RECOVER one whose raft-meta is missing', async (t) => {
  const volume = await temporaryFolder(t);
  const storage = await open([volume], { startupOption: 'FORMAT' });
  await storage.close();
  await assert.rejects(open([volume], { startupOption: 'FORMAT' }), StorageExistsError);
  const current = storage.currentDirectory;
  await writeFile(join(current, 'raft-meta'), 'term=x\nvotedFor=\n');
  await assert.rejects(open([volume]), StorageCorruptedError);
  await fs.rename(join(current, 'raft-meta'), join(current, 'other'));
  await assert.rejects(open([volume]), StorageNotFormattedError);
  await fs.unlink(join(current, 'other'));
  await writeFile(join(current, 'raft-meta.tmp'), 'left over');
  // A left-over temporary file alone counts as empty: it is removed, and the root formatted.
  await (await open([volume])).close();
  assert.deepEqual(await readdir(current), ['raft-meta']);
});

test('a group goes to the emptiest volume, and is found there (spec: storage 1.3)', async (t) => {
  const folder = await temporaryFolder(t);
  const volumes = ['a', 'b'].map((name) => join(folder, name));
  await mkdir(join(folder, 'a', 'something'), { recursive: true });
  const first = await open(volumes, { startupOption: 'FORMAT' });
  assert.equal(first.rootDirectory, join(folder, 'b', GROUP));
  await first.close();
  const second = await open(volumes);
  assert.equal(second.rootDirectory, first.rootDirectory);
  await second.close();
  await mkdir(join(folder, 'a', GROUP));
  await assert.rejects(open(volumes), StorageVolumeError);
  const other = '12511d47-d67c-49a3-9011-abb3109a44c1';
  await assert.rejects(open(volumes, { groupUuid: other }), StorageVolumeError);
});

test('an unusable volume is skipped, and having none left is an error', async (t) => {
  const folder = await temporaryFolder(t);
  await writeFile(join(folder, 'file'), '');
  const bad = join(folder, 'file', 'below');
  const good = join(folder, 'good');
  const storage = await open([bad, good], { startupOption: 'FORMAT' });
  assert.equal(storage.rootDirectory, join(good, GROUP));
  await storage.close();
  await assert.rejects(open([bad], { startupOption: 'FORMAT' }), StorageUnavailableError);
});

test('too little free space leaves no partly formatted group (spec: storage 14.14)', async (t) => {
  const volume = await temporaryFolder(t);
  const freeSpaceMinBytes = Number.MAX_SAFE_INTEGER;
  const startupOption = 'FORMAT';
  await assert.rejects(open([volume], { startupOption, freeSpaceMinBytes }), NoSpaceError);
  assert.deepEqual(await readdir(volume), []);
});

test('groups are found by their directory names (spec: storage 1.4)', async (t) => {
  const volume = await temporaryFolder(t);
  const short = '1-2-3-4-5';
  for (const name of [GROUP, short, 'lost+found', '00000000-0000-0000-0000-000000000000']) {
    await mkdir(join(volume, name));
  }
  await writeFile(join(volume, '22511d47-d67c-49a3-9011-abb3109a44c1'), 'a file');
  const found = await discoverGroups([volume, join(volume, 'missing')], fs);
  assert.deepEqual(found.sort(), ['00000001-0002-0003-0004-000000000005', GROUP]);
});

test('directory entries left by a killed process are synced before use', async (t) => {
  const volume = await temporaryFolder(t);
  await (await open([volume])).close();
  const sync = t.mock.method(fs, 'syncDirectory');
  const storage = await open([volume]);
  assert.ok(sync.mock.calls.some((call) => call.arguments[0] === storage.currentDirectory));
  await storage.close();
});

test('an invalid raft-meta is reported with its path', async (t) => {
  const volume = await temporaryFolder(t);
  const storage = await open([volume]);
  const path = join(storage.currentDirectory, 'raft-meta');
  await storage.close();
  await writeFile(path, 'votedFor=n0\nterm=-5\n');
  await assert.rejects(open([volume]), {
    code: 'KONTIKI_STORAGE_CORRUPTED',
    message: `${path} is corrupt: the term -5 is negative`,
  });
  await rm(path);
  await mkdir(path);
  await assert.rejects(open([volume]), (error) => {
    assert.ok(error instanceof StorageUnavailableError);
    return error.message.startsWith(`${path} cannot be read: EISDIR`);
  });
});

test('a temporary raft-meta next to a valid one is removed and ignored', async (t) => {
  const volume = await temporaryFolder(t);
  const first = await open([volume]);
  await first.persistMetadata({ term: 123, votedFor: 'n5' });
  await first.close();
  await writeFile(join(first.currentDirectory, 'raft-meta.tmp'), 'term=124');
  const second = await open([volume]);
  assert.deepEqual(second.metadata, { term: 123, votedFor: 'n5' });
  assert.deepEqual(await readdir(second.currentDirectory), ['raft-meta']);
  await second.close();
});

test('the unused one of ten volumes is chosen, and having no volumes is an error', async (t) => {
  const folder = await temporaryFolder(t);
  const volumes = Array.from({ length: 10 }, (_, i) => join(folder, `v${i}`));
  for (const [i, volume] of volumes.entries()) {
    if (i !== 6) await mkdir(join(volume, GROUP.replace('0', String(i))), { recursive: true });
  }
  const groupUuid = 'a2511d47-d67c-49a3-9011-abb3109a44c1';
  const storage = await open(volumes, { startupOption: 'FORMAT', groupUuid });
  assert.equal(storage.rootDirectory, join(folder, 'v6', groupUuid));
  await storage.close();
  await assert.rejects(open([], { startupOption: 'FORMAT' }), StorageUnavailableError);
});

test('a file in place of the directory of a group is rejected', async (t) => {
  const volume = await temporaryFolder(t);
  await writeFile(join(volume, GROUP), 'a file');
  await assert.rejects(open([volume]), StorageUnavailableError);
});

test('no group is formatted while one of the volumes cannot be read', async (t) => {
  const folder = await temporaryFolder(t);
  const volumes = [join(folder, 'a'), join(folder, 'b')];
  for (const volume of volumes) await mkdir(volume);
  const disk = new Disk();
  const outage = disk.fail({ path: join(folder, 'a') });
  const options = { startupOption: 'FORMAT', fs: disk.mount() } as const;
  await assert.rejects(open(volumes, options), StorageUnavailableError);
  await assert.rejects(discoverGroups(volumes, options.fs), StorageUnavailableError);
  assert.deepEqual(await readdir(join(folder, 'b')), []);
  outage.end();
  await (await open(volumes, options)).close();
});

test('formatting a group syncs its ancestor directories', async (t) => {
  const folder = await temporaryFolder(t);
  const volume = join(folder, 'new', 'volume');
  const disk = new Disk();
  const outage = disk.fail({ operation: 'syncDirectory', path: (path) => path === folder });
  const options = { startupOption: 'FORMAT', fs: disk.mount() } as const;
  await assert.rejects(open([volume], options), StorageUnavailableError);
  assert.deepEqual(await readdir(volume), []);
  outage.end();
  // Another user's directories cannot be synced, but they have long been durable.
  disk.fail({ operation: 'syncDirectory', path: (path) => path === folder }, 'EACCES');
  await (await open([volume], options)).close();
});

test('a read error is not mistaken for a missing configuration', async (t) => {
  const volume = await temporaryFolder(t);
  const disk = new Disk();
  const storage = await open([volume], { fs: disk.mount() });
  const voters = [createPeer({ id: 'n1', address: 'n1:1' })];
  const configuration = createConfiguration({ voters, listeners: [] }, undefined, 7);
  await storage.persistConfiguration(configuration);
  const outage = disk.fail({ path: 'raft-meta.conf' });
  await assert.rejects(storage.readConfiguration(), StorageUnavailableError);
  await assert.rejects(storage.persistConfiguration(configuration), StorageUnavailableError);
  outage.end();
  assert.equal((await storage.readConfiguration())?.configuration.index, 7);
  await storage.close();
});
