import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryFileSystem } from '../memory-file-system.test-support.js';
import { FileWindow } from './file-window.js';

test('the first byte that is not zero is found wherever it is', async () => {
  const fs = new MemoryFileSystem();
  const sizeBytes = (2 << 20) + 100;
  const places = [0, 1, 65_535, 65_536, 70_001, (1 << 20) - 1, 1 << 20, sizeBytes - 1];
  for (const place of places) {
    const bytes = new Uint8Array(sizeBytes);
    bytes[place] = 1;
    fs.setFile('/f', bytes);
    const window = new FileWindow(await fs.open('/f', 'r'), sizeBytes);
    for (const from of [0, 1, 65_000]) {
      const found = await window.firstNonZero(from);
      assert.equal(found, place < from ? undefined : place, `byte ${place}, from ${from}`);
    }
  }
});
