import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import type { Timers } from '../../common/runtime.js';
import { nodeFileSystem, nodeRuntime, type VirtualFileSystem } from '../../runtime/index.js';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { Disk } from '../../testing/faults/index.js';
import { StorageUnavailableError } from '../errors.js';
import type { RaftStorage } from '../types.js';
import { finishRemovals, removeGroupStorage } from './group-removal.js';
import { discoverGroups, openStorage } from './storage-directory.js';

const GROUP = '02511d47-d67c-49a3-9011-abb3109a44c1';
const fs = nodeFileSystem();
const logger = NULL_LOGGER;
const { timers: realTimers } = nodeRuntime();
/** No delay between attempts. */
const timers: Timers = {
  ...realTimers,
  schedule: (_delayMs, callback) => realTimers.schedule(0, callback),
};

const open = (volume: string): Promise<RaftStorage> =>
  openStorage({
    volumes: [volume],
    groupUuid: GROUP,
    startupOption: 'RECOVER',
    freeSpaceMinBytes: 0,
    fs,
    runtime: nodeRuntime(),
    logger,
  });

test('a removed group is deleted, moved away, or left (spec: storage 1.5)', async (t) => {
  const folder = await temporaryFolder(t);
  const removedGroupsDirectory = join(folder, 'removed', 'groups');
  for (const [deleteDirectory, renameDirectory] of [
    [false, false],
    [false, true],
    [true, false],
  ] as const) {
    const storage = await open(folder);
    await storage.close();
    const { rootDirectory } = storage;
    const how = { deleteDirectory, renameDirectory, removedGroupsDirectory };
    await removeGroupStorage({ fs, logger, timers, rootDirectory, ...how });
    const stays = !deleteDirectory && !renameDirectory;
    assert.equal(await fs.exists(rootDirectory), stays);
    if (!renameDirectory) continue;
    const moved = join(removedGroupsDirectory, GROUP, 'current', 'raft-meta');
    assert.match(await readFile(moved, 'utf8'), /term=0/);
  }
});

test('deleting a group whose directory is a symlink also deletes its content', {
  skip: process.platform === 'win32' && 'symlinks need a privilege on Windows',
}, async (t) => {
  const folder = await temporaryFolder(t);
  const storage = await open(folder);
  await storage.close();
  const { rootDirectory } = storage;
  const elsewhere = join(folder, 'elsewhere');
  await rename(rootDirectory, elsewhere);
  await symlink(elsewhere, rootDirectory);
  const how = { deleteDirectory: true, renameDirectory: false };
  await removeGroupStorage({ fs, logger, timers, rootDirectory, ...how });
  assert.deepEqual(await readdir(folder), ['elsewhere']);
  assert.deepEqual(await readdir(elsewhere), []);
});

test('a group that is added and removed again gets a second archive', async (t) => {
  const folder = await temporaryFolder(t);
  const removedGroupsDirectory = join(folder, 'removed');
  const how = { deleteDirectory: false, renameDirectory: true, removedGroupsDirectory };
  for (const life of ['first', 'second', 'third']) {
    const storage = await open(folder);
    await storage.close();
    const { rootDirectory, currentDirectory } = storage;
    await writeFile(join(currentDirectory, 'life'), life);
    await removeGroupStorage({ fs, logger, timers, rootDirectory, ...how });
  }
  const archives = [GROUP, `${GROUP}.2`, `${GROUP}.3`];
  assert.deepEqual((await readdir(removedGroupsDirectory)).sort(), archives);
  const lives = archives.map((name) =>
    readFile(join(removedGroupsDirectory, name, 'current/life'), 'utf8'),
  );
  assert.deepEqual(await Promise.all(lives), ['first', 'second', 'third']);
});

/** Allows a number of steps and then stops everything, as if the process were killed. */
function killedAfter(steps: number): { readonly fs: VirtualFileSystem; wasKilled: boolean } {
  const killed = { fs: {} as VirtualFileSystem, wasKilled: false };
  let left = steps;
  const step = async (): Promise<void> => {
    if (left-- > 0) return;
    killed.wasKilled = true;
    throw new Error('killed');
  };
  killed.fs = {
    ...fs,
    exists: (path) => fs.exists(path),
    list: (path) => fs.list(path),
    mkdir: (path, options) => step().then(() => fs.mkdir(path, options)),
    rename: (from, to) => step().then(() => fs.rename(from, to)),
    syncDirectory: (path) => step().then(() => fs.syncDirectory(path)),
    // File by file, as real file systems do.
    removeTree: async (path) => {
      for (const { name, isDirectory } of await fs.list(path)) {
        if (isDirectory) await killed.fs.removeTree(join(path, name));
        else await step().then(() => fs.unlink(join(path, name)));
      }
      await step().then(() => fs.removeTree(path));
    },
  };
  return killed;
}

for (const deleteDirectory of [true, false]) {
  const how = deleteDirectory ? 'deletes' : 'moves';
  // An archive is made first.
  const before = deleteDirectory ? 0 : 2;
  test(`a kill while a server ${how} a group leaves the whole group or none`, async (t) => {
    for (let steps = 0, isOver = false; !isOver; steps++) {
      const volume = await temporaryFolder(t);
      const storage = await open(volume);
      await storage.close();
      const removedGroupsDirectory = join(await temporaryFolder(t), 'removed');
      const killed = killedAfter(steps);
      const removal = removeGroupStorage({
        fs: killed.fs,
        logger,
        timers,
        rootDirectory: storage.rootDirectory,
        deleteDirectory,
        renameDirectory: !deleteDirectory,
        removedGroupsDirectory,
      });
      if (steps < before + 2) await assert.rejects(removal, StorageUnavailableError);
      else await removal;
      isOver = !killed.wasKilled;
      await finishRemovals([volume], { fs, logger, removedGroupsDirectory });
      if ((await discoverGroups([volume], fs)).length > 0) {
        assert.ok(steps <= before);
        await (await open(volume)).close();
        continue;
      }
      assert.deepEqual(await readdir(volume), []);
      if (deleteDirectory) continue;
      const moved = join(removedGroupsDirectory, GROUP, 'current');
      assert.deepEqual(await readdir(moved), ['raft-meta']);
    }
  });
}

test('the rename of a killed removal is made durable before anything is deleted', async (t) => {
  const volume = await temporaryFolder(t);
  const removedGroupsDirectory = join(await temporaryFolder(t), 'removed');
  for (const ending of ['.deleted', '.moved']) {
    await mkdir(join(volume, GROUP + ending, 'current'), { recursive: true });
    await writeFile(join(volume, GROUP + ending, 'current', 'raft-meta'), '');
    const done: string[] = [];
    const note =
      <A extends unknown[]>(name: string, act: (path: string, ...rest: A) => Promise<void>) =>
      (path: string, ...rest: A): Promise<void> => {
        done.push(`${name} ${path}`);
        return act(path, ...rest);
      };
    const watched: VirtualFileSystem = {
      ...fs,
      exists: (path) => fs.exists(path),
      list: (path) => fs.list(path),
      mkdir: (path, options) => fs.mkdir(path, options),
      rename: note('rename', (from, to: string) => fs.rename(from, to)),
      removeTree: note('remove', (path) => fs.removeTree(path)),
      syncDirectory: note('sync', (path) => fs.syncDirectory(path)),
    };
    await finishRemovals([volume], { fs: watched, logger, removedGroupsDirectory });
    assert.equal(done[0], `sync ${volume}`);
    assert.equal(done.at(-1), `remove ${join(volume, GROUP + ending)}`);
  }
});

test('an unrelated directory is not mistaken for an unfinished removal', async (t) => {
  const volume = await temporaryFolder(t);
  const names = ['notes.deleted', `${GROUP}.deleted.bak`, `${GROUP}.old`];
  for (const name of names) await mkdir(join(volume, name));
  await finishRemovals([volume], { fs, logger, removedGroupsDirectory: join(volume, 'removed') });
  assert.deepEqual((await readdir(volume)).sort(), names.sort());
});

/** Removes a group on a disk that fails in some way. */
async function removeOn(t: TestContext, disk: Disk, deleteDirectory: boolean) {
  const volume = await temporaryFolder(t);
  const storage = await open(volume);
  await storage.close();
  const { rootDirectory } = storage;
  const removedGroupsDirectory = join(await temporaryFolder(t), 'removed');
  const removal = removeGroupStorage({
    fs: disk.mount(),
    logger,
    timers,
    rootDirectory,
    deleteDirectory,
    renameDirectory: !deleteDirectory,
    removedGroupsDirectory,
  });
  return { volume, removal, removedGroupsDirectory };
}

test('a removal is retried on disk errors, and rejected if they persist', async (t) => {
  for (const operation of ['rename', 'syncDirectory', 'stat'] as const) {
    const disk = new Disk();
    let failures = 3;
    disk.intercept({ operation }, () => {
      if (failures-- > 0) throw Object.assign(new Error('EIO'), { code: 'EIO' });
    });
    const { volume, removal } = await removeOn(t, disk, true);
    await removal;
    assert.deepEqual(await readdir(volume), []);
  }
  const disk = new Disk();
  disk.fail({ operation: 'rename' });
  const { volume, removal } = await removeOn(t, disk, true);
  await assert.rejects(removal, /stays, and would be a group again at the next start/);
  assert.deepEqual(await discoverGroups([volume], fs), [GROUP]);
});

test('what could not be moved away is kept, and moved by the next start', async (t) => {
  const disk = new Disk();
  disk.fail({ operation: 'rename', path: 'raft-meta' });
  const { volume, removal, removedGroupsDirectory } = await removeOn(t, disk, false);
  await removal;
  const moved = join(removedGroupsDirectory, GROUP, 'current', 'raft-meta');
  assert.equal(await fs.exists(moved), false);
  await finishRemovals([volume], { fs, logger, removedGroupsDirectory });
  assert.match(await readFile(moved, 'utf8'), /term=0/);
  assert.deepEqual(await readdir(volume), []);
});

test('an archive that could not be moved yet keeps its name', async (t) => {
  const folder = await temporaryFolder(t);
  const removedGroupsDirectory = join(folder, 'removed');
  const how = { deleteDirectory: false, renameDirectory: true, removedGroupsDirectory };
  await writeFile(removedGroupsDirectory, 'no directory');
  const volume = join(folder, 'volume');
  for (const life of ['first', 'second']) {
    const storage = await open(volume);
    await storage.close();
    const { rootDirectory, currentDirectory } = storage;
    await writeFile(join(currentDirectory, 'life'), life);
    await removeGroupStorage({ fs, logger, timers, rootDirectory, ...how });
    if (life === 'first') await rm(removedGroupsDirectory);
  }
  await finishRemovals([volume], { fs, logger, removedGroupsDirectory });
  const names = (await readdir(removedGroupsDirectory)).sort();
  const lives = names.map((one) =>
    readFile(join(removedGroupsDirectory, one, 'current/life'), 'utf8'),
  );
  assert.deepEqual(await Promise.all(lives), ['first', 'second']);
});

test('servers of one machine that archive a group at once do not mix their files', async (t) => {
  const folder = await temporaryFolder(t);
  const removedGroupsDirectory = join(folder, 'removed');
  const how = { deleteDirectory: false, renameDirectory: true, removedGroupsDirectory };
  const servers = ['n0', 'n1', 'n2'];
  const storages = await Promise.all(servers.map((id) => open(join(folder, id))));
  for (const [i, { currentDirectory, close }] of storages.entries()) {
    await writeFile(join(currentDirectory, 'server'), servers[i] ?? '');
    await close.call(storages[i]);
  }
  await Promise.all(
    storages.map(({ rootDirectory }) =>
      removeGroupStorage({ fs, logger, timers, rootDirectory, ...how }),
    ),
  );
  const archives = await readdir(removedGroupsDirectory);
  const found = archives.map((one) =>
    readFile(join(removedGroupsDirectory, one, 'current/server'), 'utf8'),
  );
  assert.deepEqual((await Promise.all(found)).sort(), servers);
});

test('by default a removed group is archived on its volume and not discovered', async (t) => {
  const volume = await temporaryFolder(t);
  const storage = await open(volume);
  await storage.close();
  const { rootDirectory } = storage;
  const how = { deleteDirectory: false, renameDirectory: true };
  await removeGroupStorage({ fs, logger, timers, rootDirectory, ...how });
  const moved = join(volume, 'removed-groups', GROUP, 'current', 'raft-meta');
  assert.match(await readFile(moved, 'utf8'), /term=0/);
  assert.deepEqual(await readdir(volume), ['removed-groups']);
  assert.deepEqual(await discoverGroups([volume], fs), []);
  // No removal is left to finish, and the group can be added again.
  await finishRemovals([volume], { fs, logger });
  await (await open(volume)).close();
  assert.match(await readFile(moved, 'utf8'), /term=0/);
});
