import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

test('the runner learns of too many listeners in a process that a test has started', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-warnings-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const script = join(folder, 'dist', 'leak.cjs');
  const warnings = join(folder, 'warnings');
  mkdirSync(join(folder, 'dist'));
  writeFileSync(script, "for (let n = 0; n < 11; n++) process.on('leak', () => n);");
  const env = { ...process.env, KONTIKI_TEST_WARNINGS: warnings };
  execFileSync(process.execPath, [script], { env, stdio: 'ignore' });
  assert.match(readFileSync(warnings, 'utf8'), /leak\.cjs\nMaxListenersExceededWarning/);
});
