import { deepEqual } from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { routedFileSystem } from '../drive/file-systems.js';
import { temporaryFolder } from '../drive/late-mount.test-support.js';
import { machineFileSystem } from '../rpc/file-system.js';
import { Ballast } from './ballast.js';

test('the ballast stays until bytes or inodes run out, and returns with the room', async () => {
  using folder = temporaryFolder();
  const { path } = folder;
  const ballast = new Ballast(nodeRuntime());
  const real = machineFileSystem();
  const stateAt = async (availableBytes, free) => {
    const space = async () => ({
      totalBytes: 32_000,
      availableBytes,
      inodes: { total: 320, free },
    });
    const fs = { ...routedFileSystem(() => real), space };
    await ballast.adjust({ fs, path }, new AbortController().signal);
    const entries = readdirSync(path, { recursive: true }).map((one) => statSync(`${path}/${one}`));
    const bytes = entries.reduce((sum, one) => sum + (one.isFile() ? one.size : 0), 0);
    return [entries.length, bytes, ballast.isShort];
  };
  deepEqual(await stateAt(2 ** 40, 50), [0, 0, false]);
  deepEqual(await stateAt(3000, 50), [5, 800, false]);
  deepEqual(await stateAt(2000, 10), [5, 800, false]);
  deepEqual(await stateAt(1999, 50), [0, 0, true]);
  deepEqual(await stateAt(2999, 50), [0, 0, false]);
  deepEqual(await stateAt(3000, 15), [5, 800, false]);
  deepEqual(await stateAt(3000, 9), [0, 0, false]);
});
