import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { cp, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually } from 'kontiki/testing';
import type { ObjectStore } from '../../client/object-store.js';
import { WAIT_MS } from './cluster.test-support.js';

/** Writes small and large keys in turn, and returns a check that reads them back. */
export async function fill(store: ObjectStore, name: string, count = 2, largeBytes = 600_000) {
  const bodies = Array.from({ length: count }, (_, n) => randomBytes(n % 2 ? largeBytes : 1000));
  await store.createBucket('data', { ifMissing: true });
  for (const [n, body] of bodies.entries()) await store.put('data', `${name}${n}`, body);
  return async (reader: ObjectStore) => {
    for (const [n, body] of bodies.entries()) {
      assert.ok(body.equals(await reader.getBytes('data', `${name}${n}`)), `${name}${n}`);
    }
  };
}

export function untilFinding(store: ObjectStore, pattern: RegExp) {
  let last: unknown;
  return eventually(
    () => `status finds ${pattern}: ${JSON.stringify(last)}`,
    async () => {
      const { findings } = await store.admin.status();
      last = findings;
      return findings.find(({ what }) => pattern.test(what));
    },
    WAIT_MS,
  );
}

export function untilNoFinding(store: ObjectStore) {
  let last: unknown;
  return eventually(
    () => `status finds nothing: ${JSON.stringify(last)}`,
    async () => {
      const { findings } = await store.admin.status();
      last = findings;
      return findings.length === 0;
    },
    WAIT_MS,
  );
}

/** Begins again when the running node removes a folder below `directory` during the walk. */
export async function blockFilesIn(directory: string): Promise<string[]> {
  const names = await eventually(`a listing of ${directory}`, () =>
    readdir(directory, { recursive: true }).catch((error) => {
      if (error.code !== 'ENOENT' || error.path === directory) throw error;
      return undefined;
    }),
  );
  return names.filter((name) => name.endsWith('.block')).map((name) => join(directory, name));
}

export async function replace(directory: string, copy: string): Promise<void> {
  await rm(directory, { recursive: true });
  await cp(copy, directory, { recursive: true });
}

/** Begins again when the running node removes a file between its listing and its copy. */
export function copyWhileInUse(directory: string, copy: string) {
  return eventually(`a copy of ${directory}`, async () => {
    await rm(copy, { recursive: true, force: true });
    return await cp(directory, copy, { recursive: true }).then(
      () => true,
      (error) => (error.code === 'ENOENT' ? false : Promise.reject(error)),
    );
  });
}
