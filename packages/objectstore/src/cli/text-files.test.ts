import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { masterKeysIn, readDeclarations, readPolicyFile, readTextFile } from './text-files.js';

const folder = mkdtempSync(join(tmpdir(), 'kontiki-text-'));
after(() => rmSync(folder, { recursive: true }));

function fileOf(content: string | Buffer, name = 'file'): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

test('a file is read as editors and shells save it, or refused by name', () => {
  const text = '\ufeff# new\r\nonë # current\r\n\r\ntwo\r\n';
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ]) {
    assert.deepEqual(masterKeysIn('keys', readTextFile('keys', fileOf(bytes))), ['onë', 'two']);
  }
  assert.throws(
    () => readTextFile('keys', fileOf(Buffer.from('onë', 'latin1'))),
    /not text in UTF-8/,
  );
  assert.throws(
    () => readTextFile('keys', 'the-secret'),
    (error) => !`${error}`.includes('the-secret'),
  );
});

test('declarations take secrets from files, and their errors quote none', async () => {
  fileOf('hush\n', 'secret');
  const declared = await readDeclarations(fileOf('keys: [{ id: a, secretFile: secret }]'));
  assert.deepEqual(declared, { keys: [{ id: 'a', secret: 'hush' }] });
  for (const [text, message] of [
    ['keys:\n  - secret: hush\n    secret: hush', /line 3, column 5: a name is repeated/],
    ['keys: [{ id: a, secretEnv: KONTIKI_TEST_UNSET }]', /KONTIKI_TEST_UNSET, which is not set/],
    [`keys: [{ id: a, secret: "\${HUSH}" }]`, /Write secretEnv/],
    ['keys: [{ id: a, secretFile: null }]', /take a name/],
    ['', /is empty/],
  ] as const) {
    await assert.rejects(readDeclarations(fileOf(text)), message);
  }
});

test('a word that is neither a file nor a policy is refused with what to do instead', () => {
  assert.equal(readPolicyFile(fileOf('{}', 'private'), 'bucket'), '{}');
  assert.throws(() => readPolicyFile('private', 'bucket'), /policy remove BUCKET/);
  assert.throws(() => readPolicyFile('public', 'bucket'), /With `download` anyone may read/);
  assert.throws(() => readPolicyFile('consoleAdmin', 'key'), /--admin/);
  assert.throws(() => readPolicyFile('read-only', 'key'), /or readonly, writeonly, readwrite/);
});
