import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { nodeFileSystem } from 'kontiki';
import { type BackupPage, encodeBackup, verifyBackup } from './backup-file.js';
import { encodeRecord } from './records.js';

const cluster = { id: randomUUID(), founders: [], om: [], scm: [] };
const header = { createdMs: 1, cluster, databases: ['om', 'scm'] } as const;
const pageOf = (database: 'om' | 'scm', key: string): BackupPage => ({
  database,
  rows: [[key, encodeRecord(key, { key })]],
});
const framesOf = (...pages: BackupPage[]): Promise<Buffer[]> =>
  Readable.from(encodeBackup(header, Readable.from(pages))).toArray();

test('every change to a backup is refused by name', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-backup-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const verify = (...parts: Buffer[]) => {
    writeFileSync(join(folder, 'file'), Buffer.concat(parts));
    return verifyBackup(nodeFileSystem(), join(folder, 'file'));
  };
  const frames = await framesOf(pageOf('om', 'a'), pageOf('om', 'é\0'), pageOf('scm', 'c'));
  const whole = Buffer.concat(frames);
  assert.deepEqual(await verify(whole), header);
  const refusal = { reason: /^(Corrupt|UnsupportedFormat)$/, message: /file/ };
  for (let at = 0; at < whole.length; at++) {
    await assert.rejects(verify(whole.subarray(0, at)), refusal);
    await assert.rejects(verify(Buffer.from(whole.with(at, whole[at]! ^ 4))), refusal);
  }
  await assert.rejects(verify(...frames.toSpliced(2, 1)), /fails its checksum/);
  await assert.rejects(verify(whole, whole), /other bytes follow its end/);
  await assert.rejects(verify(gzipSync(whole)), /If it was compressed/);
  await assert.rejects(verify(...(await framesOf(pageOf('om', 'a')))), /lacks the scm/);
  await assert.rejects(verifyBackup(nodeFileSystem(), folder), /it is a directory/);
});

test('a corrupt row does not get into a backup', async () => {
  const rows = [['a', encodeRecord('b', 1)]] as const;
  await assert.rejects(framesOf({ database: 'om', rows }), { reason: 'Corrupt' });
});
