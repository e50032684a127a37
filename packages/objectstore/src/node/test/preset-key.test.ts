import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { startObjectStore } from '../embedded.js';

test('white space around a preset key is removed, and a warning hides the secret', async () => {
  const lines: string[] = [];
  const logger = { ...NULL_LOGGER, log: (_: string, line: string) => void lines.push(line) };
  const accessKey = { id: '\ufeffmy-key\r\n', secret: ' my secret\n' };
  await using store = await startObjectStore({ accessKey, logger });
  assert.equal((await store.client.admin.getAccessKey('my-key')).secret, 'my secret');
  assert.equal(store.config.credentials.secretAccessKey, 'my secret');
  assert.equal(lines.filter((line) => /white space around the secret/.test(line)).length, 1);
  assert.doesNotMatch(lines.join(), /my secret/);
});

test('a start that replaces the secret, or adds a disk, says so', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'kontiki-preset-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const warningsWith = async (secret: string, ...names: string[]) => {
    const lines: string[] = [];
    const logger = { ...NULL_LOGGER, log: (_: string, line: string) => void lines.push(line) };
    const disks = names.map((name) => join(directory, name));
    const options = { directory: join(directory, 'meta'), disks, buckets: ['data'], logger };
    await using store = await startObjectStore({ ...options, accessKey: { id: 'key', secret } });
    await store.client.put('data', 'key', Buffer.alloc(100_000));
    return lines.flatMap(
      (line) => /secret of the key key is replaced|\w+ is new\./.exec(line) ?? [],
    );
  };
  assert.deepEqual(await warningsWith('first secret', 'a'), []);
  assert.deepEqual(await warningsWith('other secret', 'a', 'b'), [
    'b is new.',
    'secret of the key key is replaced',
  ]);
});

test('a preset secret that is blank, or has several lines, is refused', async () => {
  const start = (secret: string) => startObjectStore({ accessKey: { id: 'key', secret } });
  await assert.rejects(start('\r\n'), /secret key .* is empty/);
  await assert.rejects(start('one\ntwo'), /secret key .* has a line break/);
});
