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
import { type VerifyOptions, verifyImport } from '../verify/verify.js';
import { KMS_KEY, ROOT } from './content.test-support.js';
import { unpackFixture } from './fixture.test-support.js';

/** The fixture's drives, until the end of the test. */
export function drivesFor(t: TestContext, buckets?: RegExp): string[] {
  const { folder, drives } = unpackFixture(buckets);
  t.after(() => rmSync(folder, { recursive: true }));
  return drives;
}

function reading(keys: readonly string[], variables = {}) {
  const remarks: Remark[] = [];
  const report = (remark: Remark): void => void remarks.push(remark);
  const secrets = { root: ROOT, masterKeys: parseMasterKeys(keys) };
  return { secrets, variables, remarks, report, signal: new AbortController().signal, onKey() {} };
}

export async function inventoryOf(drives: readonly string[], keys = [KMS_KEY], variables = {}) {
  const options = reading(keys, variables);
  return { ...options, inventory: await takeInventory(drives, options) };
}

export async function runVerify(
  store: EmbeddedStore,
  drives: readonly string[],
  more: Partial<VerifyOptions> = {},
) {
  const { remarks, ...options } = reading([KMS_KEY]);
  const counts = { equal: 0, repaired: 0, superseded: 0, failed: 0 };
  const onOutcome = (outcome: keyof typeof counts): void => void counts[outcome]++;
  await verifyImport(store.client.admin.cluster, drives, { ...options, onOutcome, ...more });
  return { ...counts, remarks, leftOut: leftOutIn(remarks) };
}

export async function importWarnings(store: EmbeddedStore): Promise<string[]> {
  const { findings } = await store.client.admin.status();
  return findings
    .map(({ code }) => code)
    .filter((code) => code.startsWith('Import'))
    .sort();
}

export const leftOutIn = (remarks: readonly Remark[]): string[] =>
  remarks.flatMap(({ kind, subject }) => (kind === 'left-out' ? [subject] : [])).sort();

interface Options extends Partial<Omit<ImportOptions, 'report'>> {
  readonly only?: readonly string[];
  readonly masterKeys?: readonly string[];
  onProgress?(amounts: Partial<Amounts>): void;
}

export async function runImport(store: EmbeddedStore, drives: string[], options: Options = {}) {
  const { remarks, ...given } = reading(options.masterKeys ?? [KMS_KEY]);
  const { report } = given;
  const inventory = await takeInventory(drives, { ...given, only: options.only });
  const { signal = new AbortController().signal, onProgress = () => undefined } = options;
  const { cluster } = store.client.admin;
  const importer = new Importer(cluster, inventory, { ...options, report, signal });
  const space = await importer.prepare();
  await importer.copy(onProgress);
  await importer.importIdentities();
  await importer.publish();
  return { inventory, remarks, leftOut: leftOutIn(remarks), space };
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
