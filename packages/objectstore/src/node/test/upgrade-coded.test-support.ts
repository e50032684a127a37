/** Fills, harms and checks a coded store whose nodes may run several releases. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from 'kontiki/testing';
import type { ObjectStore } from '../../client/object-store.js';
import { WAIT_MS } from './cluster.test-support.js';

const SIZES = [1, 4096, 100_000, 300_000, 3_000_000];
export const QUICK = [
  'scm.heartbeatMs=100',
  'scm.closeTimeoutMs=3000',
  'scm.syncRetryMs=200',
  'scm.trimDelayMs=300',
  'scm.containerBytes=2000000',
  'datanode.diskCheckMs=200',
].flatMap((setting) => ['--set', setting]);

export async function fill(store: ObjectStore, bodies: Map<string, Buffer>): Promise<number> {
  for (const size of SIZES) {
    const body = randomBytes(size);
    await store.put('data', `key${bodies.size}`, body);
    bodies.set(`key${bodies.size}`, body);
  }
  return [...bodies.values()].reduce((sum, { length }) => sum + length, 0);
}

/** Waits until `status` finds nothing and `fsck` has read every piece, and then reads every key. */
export async function assertWhole(store: ObjectStore, bodies: Map<string, Buffer>): Promise<void> {
  let last: unknown;
  const isWhole = async () => {
    last = (await store.admin.status()).findings;
    if ((last as []).length > 0) return false;
    last = (await store.admin.fsck()).problems;
    return (last as []).length === 0;
  };
  await eventually(() => `all is whole: ${JSON.stringify(last)}`, isWhole, WAIT_MS);
  for (const [key, body] of bodies) assert.ok(body.equals(await store.getBytes('data', key)), key);
}

/** Deletes the files of all blocks on a disk, and leaves their folders. */
export function deleteFiles(disk: string): void {
  const names = readdirSync(join(disk, 'containers'), { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => /\.(block|pack)$/.test(name));
  assert.notEqual(files.length, 0);
  for (const name of files) rmSync(join(disk, 'containers', name));
}
