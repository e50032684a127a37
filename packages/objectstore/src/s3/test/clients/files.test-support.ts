import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Files with awkward names; the last one is large enough for a multipart upload. */
export const FILES = new Map([
  ['empty', Buffer.alloc(0)],
  ['dir/a b+c&é%.txt', Buffer.from('text')],
  ['dir/sub/medium', randomBytes(700_000)],
  ['large', randomBytes(9_000_000)],
]);

export function writeFiles(folder: string): void {
  for (const [name, bytes] of FILES) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), bytes);
  }
}

export function assertFiles(folder: string): void {
  for (const [name, bytes] of FILES)
    assert.ok(readFileSync(join(folder, name)).equals(bytes), name);
}
