/** Runs the steps of an import in this process. */
import { rmSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { parseMasterKeys } from '../../model/master-keys.js';
import type { EmbeddedStore } from '../../node/embedded.js';
import { Importer, type ImportOptions } from '../importer.js';
import { takeInventory } from '../inventory.js';
import type { Remark } from '../report.js';
import type { Amounts } from '../survey.js';
import { KMS_KEY, ROOT } from './content.test-support.js';
import { unpackFixture } from './fixture.test-support.js';

/** The fixture's drives, until the end of the test. */
export function drivesFor(t: TestContext, buckets?: RegExp): string[] {
  const { folder, drives } = unpackFixture(buckets);
  t.after(() => rmSync(folder, { recursive: true }));
  return drives;
}

export async function inventoryOf(drives: readonly string[], keys = [KMS_KEY]) {
  const remarks: Remark[] = [];
  const report = (remark: Remark): void => void remarks.push(remark);
  const secrets = { root: ROOT, masterKeys: parseMasterKeys(keys) };
  const options = { secrets, report, signal: new AbortController().signal, onKey() {} };
  return { inventory: await takeInventory(drives, options), remarks, report };
}

export const leftOutIn = (remarks: readonly Remark[]): string[] =>
  remarks.flatMap(({ kind, subject }) => (kind === 'left-out' ? [subject] : [])).sort();

interface Options extends Partial<Omit<ImportOptions, 'report'>> {
  onProgress?(amounts: Partial<Amounts>): void;
}

export async function runImport(store: EmbeddedStore, drives: string[], options: Options = {}) {
  const { inventory, remarks, report } = await inventoryOf(drives);
  const { signal = new AbortController().signal, onProgress = () => undefined } = options;
  const { cluster } = store.client.admin;
  const importer = new Importer(cluster, inventory, { ...options, report, signal });
  const space = await importer.prepare();
  await importer.copy(onProgress);
  await importer.importIdentities();
  await importer.publish();
  return { remarks, leftOut: leftOutIn(remarks), space };
}
