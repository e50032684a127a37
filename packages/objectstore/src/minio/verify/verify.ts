/** Compares a store with the drives that it has imported, and records the result (spec: O-100i). */
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { isBucketOf } from '../../rpc/om/imports.js';
import { importableBuckets, type ReadingOptions, readConfiguration } from '../configuration.js';
import type { Source } from '../drives/source.js';
import { chooseBuckets, openStoppedMinio } from '../inventory.js';
import { forEachKey } from '../key-tasks.js';
import {
  GONE_BEFORE_IMPORT,
  hasSameVersions,
  openImports,
  requireRecords,
  Tally,
  unfinishedImports,
} from '../records.js';
import type { Report } from '../report.js';
import { keysOf } from '../survey.js';
import type { Target } from '../version-writer.js';
import { isNamedBy, KeyCheck, type Outcome } from './key-check.js';
import { Repairs } from './repairs.js';

export interface VerifyOptions extends ReadingOptions {
  /** Default: all buckets. */
  readonly only?: readonly string[] | undefined;
  readonly isRepair?: boolean | undefined;
  /**
   * The keys that a repair may bring although a client could have deleted them, as `BUCKET/KEY`.
   * One that ends with a slash stands for all below it.
   */
  readonly restore?: readonly string[] | undefined;
  onOutcome(outcome: Outcome): void;
}

/** Resolves to the buckets that it has looked at. Each difference is reported as left out. */
export async function verifyImport(
  target: Target,
  drives: readonly string[],
  options: VerifyOptions,
): Promise<string[]> {
  const { report, only } = options;
  await requireRecords(target.om);
  // If a pool may be missing, no bucket is verified.
  const ofDrives = new Tally(report);
  const source = await openStoppedMinio(drives, ofDrives.report);
  if (source.missingDrives > 0) {
    const text = `only ${source.description} are compared. Name the others if they still exist`;
    report({ kind: 'note', subject: "MinIO's drives", text });
  }
  // Settings and users are changed here at will, so they are named and not compared.
  const asNote: Report = (remark) => report({ ...remark, kind: 'note' });
  const { buckets } = await readConfiguration(source, { ...options, report: asNote });
  if (only === undefined) {
    await importableBuckets(source, (remark) => remark.kind === 'left-out' && report(remark));
  }
  const names = chooseBuckets(buckets, only).map(({ name }) => name);
  const unmatched = new Set(options.restore);
  for (const name of names) {
    const tally = new Tally(report, ofDrives.review);
    await verifyBucket(target, source, name, tally, { ...options, unmatched });
  }
  for (const subject of unmatched) {
    const text = 'no key that was compared fits this --restore. A folder needs a final slash';
    report({ kind: 'note', subject, text });
  }
  if (only === undefined) await reportGone(target, source.id, new Set(names), report);
  return names;
}

/** A bucket that the drives no longer have must have been verified before. */
async function reportGone(
  { om }: Target,
  sourceId: string,
  present: ReadonlySet<string>,
  report: Report,
): Promise<void> {
  const fail = (name: string, text: string): void =>
    report({ kind: 'left-out', subject: `the bucket ${name}`, text });
  for (const { source, bucket } of await unfinishedImports(om)) {
    if (source === sourceId && !present.has(bucket)) fail(bucket, GONE_BEFORE_IMPORT);
  }
  for (const { source, subject } of await openImports(om)) {
    if (source !== sourceId || present.has(subject)) continue;
    const { record } = await om.call('getImportRecord', { source, subject });
    if (record?.fingerprint === undefined) continue;
    fail(subject, 'its files are gone, and it was not verified. Put them back, or use --accept');
  }
}

async function verifyBucket(
  target: Target,
  source: Source,
  name: string,
  tally: Tally,
  options: VerifyOptions & { readonly unmatched: Set<string> },
): Promise<void> {
  const { secrets, signal, isRepair, restore = [], unmatched, onOutcome } = options;
  const { om } = target;
  const { report } = tally;
  const fail = (text: string) => report({ kind: 'left-out', subject: `the bucket ${name}`, text });
  const about = { source: source.id, subject: name };
  const { record } = await om.call('getImportRecord', about, { signal });
  if (record === undefined) {
    const next = 'Check the drives and --node, or run `import-minio` without --verify';
    return fail(`it was not imported from this MinIO. ${next}`);
  }
  const bucketName = { volume: S3_VOLUME, bucket: name };
  const { bucket } = await om.call('lookup', { ...bucketName, ...CURRENT }, { signal });
  if (bucket === undefined || !isBucketOf(record, bucket)) {
    return fail('it was deleted here. Import it with --again, or verify the others with --buckets');
  }
  const ref = { ...bucketName, bucketId: bucket.id };
  const repairs = isRepair ? new Repairs(target, source.id, bucket, signal) : undefined;
  const { masterKeys } = secrets;
  const context = { target, ref, record, masterKeys, repairs, restore, report, signal, onOutcome };
  const keys = keysOf(source, name, report, signal);
  const found = await forEachKey(keys, (entry) => {
    for (const one of unmatched) if (isNamedBy(one, `${name}/${entry.key}`)) unmatched.delete(one);
    return new KeyCheck(context, entry).run();
  });
  if (!hasSameVersions(record, found)) {
    const what = 'it has changed at MinIO since the import, or other drives can be read than then';
    const risk = 'A version that is noted as deleted may never have been imported';
    fail(`${what}. ${risk}. Copy those that you need, and run --accept --buckets ${name}`);
  }
  await om.call('reviewImport', { ...about, review: tally.review }, { signal });
}
