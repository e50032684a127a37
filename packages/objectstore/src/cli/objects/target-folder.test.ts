import assert from 'node:assert/strict';
import { linkSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { TargetFolder } from './target-folder.js';
import { isUsableName } from './transfers.js';

function folderFor(t: TestContext): [TargetFolder, string] {
  const root = mkdtempSync(join(tmpdir(), 'kontiki-target-'));
  t.after(() => rmSync(root, { recursive: true }));
  return [new TargetFolder(root), root];
}

const body = (text: string) => async () => Readable.from([Buffer.from(text)]);

test('two keys that name one file do not replace each other', async (t) => {
  const [target, root] = folderFor(t);
  await target.save('readme', body('first'));
  // Two names of one inode, as on a file system that ignores case.
  linkSync(join(root, 'readme'), join(root, 'other'));
  await assert.rejects(target.save('other', body('second')), /is the file of another key/);
  assert.equal(readFileSync(join(root, 'other'), 'utf8'), 'first');
});

test('a download that breaks off keeps the old file and leaves nothing else', async (t) => {
  const [target, root] = folderFor(t);
  await target.save('file', body('old'));
  async function* broken() {
    yield Buffer.from('new');
    throw new Error('lost');
  }
  const again = new TargetFolder(root).save('file', async () => Readable.from(broken()));
  await assert.rejects(again, { message: 'lost' });
  assert.deepEqual(readdirSync(root), ['file']);
  assert.equal(readFileSync(join(root, 'file'), 'utf8'), 'old');
});

test('names of devices, drives and streams are unusable on Windows alone', () => {
  const names = ['C:', 'a:stream', 'NUL', 'com1.txt', 'dot.', '.. ', 'console.log', '.env'];
  const usableOn = (platform: string) => names.filter((name) => isUsableName(name, platform));
  assert.deepEqual(usableOn('win32'), ['console.log', '.env']);
  assert.deepEqual(usableOn('linux'), names);
});
