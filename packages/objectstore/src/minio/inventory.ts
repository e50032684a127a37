/**
 * The first step of an import: what MinIO's drives hold. It needs no store, and changes nothing.
 */
import { withNextStep } from '../model/errors.js';
import type { MasterKey } from '../model/master-keys.js';
import { MINIO_FOLDER } from '../model/minio-volume.js';
import type { BucketSettings } from '../model/namespace.js';
import type { ImportReview } from '../rpc/om/imports.js';
import {
  type Configuration,
  type ConfiguredBucket,
  type ReadingOptions,
  readConfiguration,
} from './configuration.js';
import { entriesOf } from './drives/files.js';
import { openDrives } from './drives/open.js';
import { findRunningMinio } from './drives/running.js';
import type { Source } from './drives/source.js';
import { Tally } from './records.js';
import type { Report } from './report.js';
import { type BucketSurvey, surveyBucket } from './survey.js';

export type FoundBucket = ConfiguredBucket & BucketSurvey;

export interface Inventory extends Configuration {
  readonly source: Source;
  readonly masterKeys: readonly MasterKey[];
  readonly buckets: readonly FoundBucket[];
  /** The buckets that were not chosen. Their objects were not read. */
  readonly deferred: readonly ConfiguredBucket[];
  /** Of all that is no object. */
  readonly review: ImportReview;
}

export interface InventoryOptions extends ReadingOptions {
  /** Default: all buckets. */
  readonly only?: readonly string[] | undefined;
  /** May throw, before the long survey of the objects begins. */
  onConfiguration?: ((configuration: Configuration) => void) | undefined;
  onKey(): void;
}

export async function openStoppedMinio(drives: readonly string[], report: Report): Promise<Source> {
  const processId = await findRunningMinio(drives);
  if (processId === undefined) return await openDrives(drives, report);
  const problem = `MinIO still runs on these drives, as the process ${processId}`;
  throw withNextStep('PreconditionFailed', problem, 'Stop it, and repeat the import');
}

export async function takeInventory(
  drives: readonly string[],
  options: InventoryOptions,
): Promise<Inventory> {
  const tally = new Tally(options.report);
  const { report } = tally;
  const source = await openStoppedMinio(drives, report);
  const configuration = await readConfiguration(source, { ...options, report });
  options.onConfiguration?.(configuration);
  const buckets: FoundBucket[] = [];
  const chosen = chooseBuckets(configuration.buckets, options.only);
  for (const one of chosen) buckets.push(await findBucket(source, one, options));
  checkEnoughDrives(source, buckets);
  if ((await Promise.all(drives.map(hasUploads))).includes(true)) {
    const text = 'they are not imported, so their clients must start them again';
    report({ kind: 'note', subject: 'unfinished multipart uploads', text });
  }
  const deferred = configuration.buckets.filter((one) => !chosen.includes(one));
  const { masterKeys } = options.secrets;
  return { ...configuration, source, masterKeys, buckets, deferred, review: tally.review };
}

export function chooseBuckets<Bucket extends { readonly name: string }>(
  all: readonly Bucket[],
  only: readonly string[] | undefined,
): Bucket[] {
  const unknown = only?.find((name) => !all.some((one) => one.name === name));
  if (unknown === undefined) return all.filter(({ name }) => only?.includes(name) ?? true);
  const problem = `MinIO's drives have no bucket ${JSON.stringify(unknown)}`;
  throw withNextStep('InvalidArgument', problem, '`import-minio --dry-run` lists their buckets');
}

async function findBucket(
  source: Source,
  { name, createdMs, settings: stored }: ConfiguredBucket,
  options: InventoryOptions,
): Promise<FoundBucket> {
  const survey = await surveyBucket(source, name, options);
  // The versions count more than settings that were lost: no lock may end with those.
  const objectLock = stored.objectLock ?? (survey.hasLocks ? {} : undefined);
  if (objectLock !== stored.objectLock) {
    const why = 'some of its objects have a lock, which a copy at MinIO takes along';
    const text = `it gets object lock and versioning permanently, because ${why}`;
    options.report({ kind: 'note', subject: `the bucket ${name}`, text });
  }
  const fallback = survey.hasVersions ? 'suspended' : undefined;
  const versioning = objectLock ? 'enabled' : (stored.versioning ?? fallback);
  const settings: BucketSettings = {
    ...stored,
    ...(versioning && { versioning }),
    ...(objectLock && { objectLock }),
  };
  return { ...survey, name, createdMs, settings };
}

async function hasUploads(drive: string): Promise<boolean> {
  const folder = `${drive}/${MINIO_FOLDER}/multipart`;
  for await (const { name } of entriesOf(folder)) {
    for await (const _ of entriesOf(`${folder}/${name}`)) return true;
  }
  return false;
}

/** Whoever has forgotten drives would otherwise get buckets that are nearly empty. */
function checkEnoughDrives({ missingDrives }: Source, buckets: readonly FoundBucket[]): void {
  const surplus = buckets.reduce((sum, one) => sum + one.objects - one.lost, 0);
  if (missingDrives === 0 || surplus >= 0) return;
  const problem = `most objects cannot be read without the ${missingDrives} missing drives`;
  throw withNextStep('InvalidArgument', problem, 'Name all directories that MinIO was given');
}
