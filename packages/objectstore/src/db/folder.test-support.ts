import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { CopyPage } from './copy.js';
import { Database, type DatabaseOptions } from './database.js';
import { simulatedEngine } from './engine/simulated-engine.test-support.js';
import { FORMAT } from './format.js';
import { numberKey } from './keys.js';
import { ManualRuntime } from './manual-runtime.test-support.js';
import { APPLIED } from './positions.js';
import { encodeRecord } from './records.js';
import { storageOf } from './storage.js';

const OM_FORMAT = { name: 'om', version: 1 };

/** A role's temporary folder. Its databases use the simulator's engine and a manual clock. */
export function roleFolder(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-role-'));
  const directory = join(folder, 'db');
  const storage = storageOf({ databaseEngine: simulatedEngine() });
  const runtime = new ManualRuntime();
  const failures: Error[] = [];
  const onFailure = (error: Error): void => void failures.push(error);
  t.after(() => rmSync(folder, { recursive: true }));
  const options = { directory, storage, runtime, onFailure };
  return {
    folder,
    failures,
    ...options,
    names: (): string[] => readdirSync(folder).sort(),
    open: (more: Partial<DatabaseOptions> = {}) =>
      Database.open({ ...options, format: OM_FORMAT, ...more }),
  };
}

/** Gives the pages of a copy of an OM's database that has applied the entries up to `index`. */
export function copyAt(index: number): () => Promise<CopyPage> {
  const rows: [string, unknown][] = [
    [APPLIED.prefix, { term: 1, index }],
    [`_flush/${numberKey(1)}`, true],
    [FORMAT.prefix, OM_FORMAT],
  ];
  return async () => rows.splice(0, 2).map(([key, row]) => [key, encodeRecord(key, row)]);
}
