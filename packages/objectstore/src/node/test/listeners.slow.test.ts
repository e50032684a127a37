import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ObjectStore } from '../../client/object-store.js';
import { startObjectStore } from '../embedded.js';

test("coded transfers raise no warning, also under the caller's own signal", async (t) => {
  const warnings: string[] = [];
  process.on('warning', ({ stack }) => warnings.push(`${stack}`));
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-listeners-'));
  t.after(() => rm(folder, { recursive: true }));
  const disks = Array.from({ length: 14 }, (_, n) => join(folder, `disk-${n}`));
  await using store = await startObjectStore({ disks, redundancy: 'rs-10-4', buckets: ['coded'] });
  await using client = await ObjectStore.connect(store.node.address);
  const { signal } = new AbortController();
  for (const size of [4_000_000, 70_000_000]) {
    const bytes = randomBytes(size);
    await client.put('coded', 'k', bytes, { signal });
    assert.ok(bytes.equals(await client.getBytes('coded', 'k', { signal })));
  }
  assert.deepEqual(warnings, []);
});
