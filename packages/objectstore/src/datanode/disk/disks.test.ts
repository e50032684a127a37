import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { cpSync, renameSync } from 'node:fs';
import { test } from 'node:test';
import { type Logger, nodeRuntime } from 'kontiki';
import { logEventOf } from '../../common/log-events.js';
import { Database } from '../../db/database.js';
import { storageOf } from '../../db/storage.js';
import {
  filesIn,
  fill,
  mountOver,
  ON_LINUX,
  temporaryFolder,
} from '../../drive/late-mount.test-support.js';
import { OpenFiles } from '../../drive/open-files.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import type { Environment } from '../environment.js';
import { DEFAULT_DATANODE_SETTINGS } from '../settings.js';
import { DISKS, INDEX_FORMAT, INDEX_RESIDENT } from '../storage/rows.js';
import { DiskQueues } from './disk-queues.js';
import { Disks } from './disks.js';

const PACK = 'containers/1/1.pack';

/** One disk with a pack. Nothing checks it unless the test does. */
async function oneDisk() {
  const root = temporaryFolder();
  const [path, directory] = [`${root.path}/disk`, `${root.path}/index`];
  const [runtime, fileSystem] = [nodeRuntime(), machineFileSystem()];
  const storage = storageOf({ fileSystem });
  const index = await Database.open({
    directory,
    format: INDEX_FORMAT,
    resident: INDEX_RESIDENT,
    storage,
    runtime,
    onFailure() {},
  });
  const events: unknown[] = [];
  const logger: Logger = {
    isEnabled: () => true,
    log: (_level, _text, fields) => void events.push(logEventOf(fields)?.code),
  };
  const settings = { ...DEFAULT_DATANODE_SETTINGS, diskCheckMs: 0 };
  const queues = new DiskQueues({ directory, fileSystem, runtime }, settings);
  const fs = queues.fileSystem;
  const files = new OpenFiles(fs, 10, logger);
  const { signal } = new AbortController();
  const environment: Partial<Environment> = {
    settings,
    runtime,
    logger,
    signal,
    index,
    queues,
    fs,
    files,
  };
  const start = async (paths = [path]) => {
    const disks = new Disks(
      environment as Environment,
      { clusterId: 'cluster', nodeId: 'node', formerClusterIds: [] },
      { onChange() {}, onPace() {}, mayReturn: () => true, scan: async () => undefined },
    );
    await disks.open({ disks: paths }, new Set());
    return disks;
  };
  const bed = {
    ...{ fileSystem, path, index, files, events, start, disks: await start() },
    async [Symbol.asyncDispose]() {
      await Promise.all([files.close(), bed.disks.close(), index.close()]);
      root[Symbol.dispose]();
    },
  };
  fill(path, { [PACK]: 'own' });
  return bed;
}

test('a disk that was given up keeps its packs until it is in use again (O-80e)', async () => {
  await using bed = await oneDisk();
  const { path, disks, files } = bed;
  disks.fail(disks.at(path), new Error('it is broken'));
  await rejects(files.remove(`${path}/${PACK}`), { code: 'EROFS' });
  equal(filesIn(path)[PACK], 'own');
  await disks.check();
  await files.remove(`${path}/${PACK}`);
  equal(filesIn(path)[PACK], undefined);
});

test('a disk stays read-only while a folder is denied, and its report says why', async (t) => {
  await using bed = await oneDisk();
  const disk = bed.disks.at(bed.path);
  const folder = disk.containersDirectory;
  const denied = t.mock.method(disk.fs, 'isWritable', async (path) => path !== folder).mock;
  const error = Object.assign(new Error('EACCES'), { code: 'EACCES', path: `${folder}/7` });
  bed.disks.onWriteError(disk, error);
  await bed.disks.check();
  deepEqual([disk.state, disk.report.failureParts?.problem], ['read-only', 'EACCES']);
  match(`${disk.report.failureParts?.next}`, /chown -R/);
  denied.restore();
  await bed.disks.check();
  deepEqual([disk.state, disk.report.failureParts], ['healthy', undefined]);
});

test('the return of a disk is logged although its path has had another', async () => {
  await using bed = await oneDisk();
  await bed.disks.close();
  bed.index.write((tx) => tx.put(DISKS, 'the last of all ids', bed.path));
  renameSync(bed.path, `${bed.path}.away`);
  bed.disks = await bed.start();
  renameSync(`${bed.path}.away`, bed.path);
  await bed.disks.check();
  deepEqual(bed.events, ['disk-failed', 'disk-back']);
});

test('of a disk and its older clone, the disk is used whichever is named first', async () => {
  await using bed = await oneDisk();
  const [path, clone] = [bed.path, `${bed.path}.clone`];
  await bed.disks.renewMarks();
  cpSync(path, clone, { recursive: true });
  await bed.disks.renewMarks();
  for (const paths of [
    [clone, path],
    [path, clone],
  ]) {
    await bed.disks.close();
    bed.disks = await bed.start(paths);
    const pathsOf = (disks) => disks.map((disk) => disk.path);
    deepEqual([pathsOf(bed.disks.all), pathsOf(bed.disks.working)], [paths, [path]]);
  }
});

test('a disk of another store is not changed, noticed or not (O-80d)', ON_LINUX, async () => {
  await using bed = await oneDisk();
  const { path, disks, files } = bed;
  const identity = { version: 1, id: 'd', clusterId: 'other', nodeId: 'n', indexId: 'i' };
  const foreign = mountOver(path, { 'disk.json': JSON.stringify(identity), [PACK]: 'foreign' });
  const write = () => files.writeAgain(`${path}/${PACK}`, 0, Buffer.from('new'));
  await write();
  await disks.renewMarks();
  for (let checks = 0; checks < 2; checks++) {
    await disks.check();
    await rejects(write(), { code: 'EROFS' });
  }
  equal(disks.at(path).failure?.problem, 'it belongs to the cluster other');
  deepEqual(filesIn(path), foreign);
});

test('a disk is fsynced as it opens, since an earlier fsync may have failed', async (t) => {
  await using bed = await oneDisk();
  await bed.disks.close();
  const synced: string[] = [];
  const pin = bed.fileSystem.pin.bind(bed.fileSystem);
  t.mock.method(bed.fileSystem, 'pin', async (path) => {
    const pinned = await pin(path);
    t.mock.method(pinned.fs, 'syncDirectory', async (folder) => void synced.push(folder));
    return pinned;
  });
  bed.disks = await bed.start();
  equal(synced.includes(bed.path), true);
});
