import assert from 'node:assert/strict';
import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nonBlockingFileSystem } from './node-file-system.js';

test('a tree on a disk that may hang is removed one call at a time, within itself', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'kontiki-tree-'));
  t.after(() => rm(root, { recursive: true }));
  await mkdir(join(root, 'tree/inner'), { recursive: true });
  for (let n = 0; n < 20; n++) await writeFile(join(root, `tree/inner/${n}`), '');
  await writeFile(join(root, 'other'), '');
  await symlink(root, join(root, 'tree/link'), 'junction');
  const removal = new AsyncLocalStorage<boolean>();
  const pending = new Set<number>();
  let most = 0;
  const hook = createHook({
    init(id, type) {
      if (type.startsWith('FSREQ') && removal.getStore())
        most = Math.max(most, pending.add(id).size);
    },
    before: (id) => void pending.delete(id),
  }).enable();
  t.after(() => {
    hook.disable();
    removal.disable();
  });
  for (const _ of ['present', 'missing']) {
    await removal.run(true, () => nonBlockingFileSystem().removeTree(join(root, 'tree')));
  }
  assert.deepEqual([most, await readdir(root)], [1, ['other']]);
});
