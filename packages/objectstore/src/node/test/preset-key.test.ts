import assert from 'node:assert/strict';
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

test('a preset secret that is blank, or has several lines, is refused', async () => {
  const start = (secret: string) => startObjectStore({ accessKey: { id: 'key', secret } });
  await assert.rejects(start('\r\n'), /secret key .* is empty/);
  await assert.rejects(start('one\ntwo'), /secret key .* has a line break/);
});
