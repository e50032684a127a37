import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FileTable } from './file-table.js';

function decode(saved: unknown): void {
  new FileTable().decode(Buffer.from(JSON.stringify(saved)), () => assert.fail('it has no files'));
}

test('a snapshot of an unknown version is rejected as unsupported, not as corrupt', () => {
  assert.throws(() => decode({ format: 2, entries: {} }), {
    code: 'KONTIKI_UNSUPPORTED_FORMAT',
    message: /file store snapshot has format version 2/,
  });
  for (const corrupt of [null, { files: [] }, { format: 1, files: [7] }]) {
    assert.throws(() => decode(corrupt), { code: 'KONTIKI_STORAGE_CORRUPTED' });
  }
});
