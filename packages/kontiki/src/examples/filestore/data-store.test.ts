import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createDeferred } from '../../runtime/deferred.js';
import { MemoryFileSystem } from '../../storage/memory-file-system.test-support.js';
import { FileDataStore } from './data-store.js';

test('a flush waits for a running flush, and fails with it', async () => {
  const fs = new MemoryFileSystem();
  const store = new FileDataStore(fs);
  await store.prepare('/data', '/aside');
  const version = store.create('a', 0);
  await version.file.write(0, new Uint8Array(8));
  const disk = createDeferred();
  fs.pause = () => disk.promise;
  const ofSnapshot = assert.rejects(store.flush(0), /EIO/);
  let isDurable = false;
  const ofLog = store.flush(0).then(() => {
    isDurable = true;
  });
  const logFails = assert.rejects(ofLog, /EIO/);
  await new Promise(setImmediate);
  assert.equal(isDurable, false);
  disk.reject(new Error('EIO'));
  await Promise.all([ofSnapshot, logFails]);
  fs.pause = async () => undefined;
  await assert.rejects(store.flush(0), /EIO/);
  // A deleted file no longer needs to be synced.
  await store.drop(version);
  await store.flush(0);
});
