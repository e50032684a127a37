/** Runs the steps of an import in this process. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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

export async function inventoryOf(drives: readonly string[], keys = [KMS_KEY], variables = {}) {
  const remarks: Remark[] = [];
  const report = (remark: Remark): void => void remarks.push(remark);
  const secrets = { root: ROOT, masterKeys: parseMasterKeys(keys) };
  const options = { secrets, variables, report, signal: new AbortController().signal, onKey() {} };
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

/** A MinIO in the file system mode, which has these files below `.minio.sys`. */
export function minioWith(t: TestContext, files: Record<string, object | string>): string[] {
  const root = mkdtempSync(join(tmpdir(), 'kontiki-minio-'));
  t.after(() => rmSync(root, { recursive: true }));
  const format = { version: '1', format: 'fs', fs: { version: '2' } };
  mkdirSync(join(root, 'photos'));
  for (const [name, content] of Object.entries({ ...files, 'format.json': format })) {
    const path = join(root, '.minio.sys', name);
    mkdirSync(join(path, '..'), { recursive: true });
    writeFileSync(
      path,
      typeof content === 'string' || content instanceof Buffer ? content : JSON.stringify(content),
    );
  }
  return [root];
}

/** The file of `mc admin config`, with the default target of each subsystem. */
export function storedSettings(subsystems: Record<string, Record<string, string>>) {
  const listOf = (values: object) => Object.entries(values).map(([key, value]) => ({ key, value }));
  const entries = Object.entries(subsystems).map(([name, values]) => [name, { _: listOf(values) }]);
  return { 'config/config.json': Object.fromEntries(entries) as object };
}
