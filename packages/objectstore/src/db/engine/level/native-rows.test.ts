import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeFileSystem } from 'kontiki';
import { NativeRows } from './native-rows.js';

test('a database that is open is refused as one in use', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'kontiki-native-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const open = () =>
    NativeRows.open(directory, nodeFileSystem(), { createIfMissing: true } as never);
  const rows = await open();
  await assert.rejects(open(), { message: /^another process uses the database/ });
  await rows.close();
});
