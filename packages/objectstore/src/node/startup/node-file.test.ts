import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { join } from 'kontiki/internal';
import { LossyFileSystem } from '../../datanode/lossy-file-system.test-support.js';
import { NodeDirectory } from './node-file.js';

const openOn = ({ fs: fileSystem }: LossyFileSystem, directory: string) =>
  NodeDirectory.open({
    platform: { fileSystem, processId: 1, runtime: nodeRuntime() },
    directory,
    disks: [],
    timeoutMs: 15_000,
    logger: NULL_LOGGER,
    signal: new AbortController().signal,
    onFailure: assert.ifError,
  });

test('the record that a start reads survives a power failure', async (t) => {
  const path = mkdtempSync(join(tmpdir(), 'kontiki-node-file-'));
  t.after(() => rmSync(path, { recursive: true }));
  const lossy = new LossyFileSystem();
  const reopen = async (): Promise<NodeDirectory> => {
    const directory = await openOn(lossy, path);
    await directory.close();
    return directory;
  };
  const id = '0b7f6a52-3c1d-4e8a-9f20-5d6c7b8a9e01';
  const record = { id, address: '127.0.0.1:9854', roles: ['s3'], startedRoles: [] } as const;
  const first = await openOn(lossy, path);
  await first.save({ ...record, isSetUp: false });
  lossy.intercept = (_operation, synced) => {
    if (synced === path) throw new Error('killed');
  };
  await assert.rejects(first.save({ ...record, isSetUp: true }), /killed/);
  await first.close();
  lossy.intercept = () => undefined;
  assert.equal((await reopen()).record?.isSetUp, true);
  lossy.capture([path])();
  assert.equal((await reopen()).record?.isSetUp, true);
});

test('a first start fsyncs the folders that a killed one has made', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'kontiki-node-file-'));
  t.after(() => rmSync(root, { recursive: true }));
  const lossy = new LossyFileSystem();
  const open = () => openOn(lossy, join(root, 'a', 'b'));
  lossy.intercept = () => {
    throw new Error('killed');
  };
  await assert.rejects(open(), /killed/);
  const unsynced = new Set([root, join(root, 'a')]);
  lossy.intercept = (_operation, path) => void unsynced.delete(path);
  await (await open()).close();
  assert.deepEqual([...unsynced], []);
});

test('the folders of a swap that has failed stay, and the next start finishes it', async (t) => {
  const path = mkdtempSync(join(tmpdir(), 'kontiki-node-file-'));
  t.after(() => rmSync(path, { recursive: true }));
  const lossy = new LossyFileSystem();
  const id = '0b7f6a52-3c1d-4e8a-9f20-5d6c7b8a9e01';
  const record = { id, address: '127.0.0.1:9854', roles: ['om'], startedRoles: [] } as const;
  const first = await openOn(lossy, path);
  await first.save({ ...record, isSetUp: true });
  for (const name of ['om', 'om.staged']) {
    mkdirSync(join(path, name));
    writeFileSync(join(path, name, 'rows'), name);
  }
  lossy.intercept = () => {
    if (!existsSync(join(path, 'om'))) throw new Error('refused');
  };
  await assert.rejects(first.swap({ ...record, isSetUp: true }, ['om']), /refused/);
  lossy.intercept = () => undefined;
  await first.discardStaged();
  await first.close();
  await (await openOn(lossy, path)).close();
  assert.equal(readFileSync(join(path, 'om', 'rows'), 'utf8'), 'om.staged');
});
