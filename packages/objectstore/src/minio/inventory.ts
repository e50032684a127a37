/**
 * The first step of an import: what MinIO's drives hold. It needs no store, and changes nothing.
 */
import { withNextStep } from '../model/errors.js';
import { MINIO_FOLDER } from '../model/minio-volume.js';
import type { BucketSettings } from '../model/namespace.js';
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
import type { Report } from './report.js';
import { type BucketSurvey, surveyBucket } from './survey.js';

export type FoundBucket = ConfiguredBucket & BucketSurvey;

export interface Inventory extends Configuration {
  readonly source: Source;
  readonly buckets: readonly FoundBucket[];
}

export interface InventoryOptions extends ReadingOptions {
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
  const { report } = options;
  const source = await openStoppedMinio(drives, report);
  const configuration = await readConfiguration(source, options);
  options.onConfiguration?.(configuration);
  const buckets: FoundBucket[] = [];
  for (const one of configuration.buckets) buckets.push(await findBucket(source, one, options));
  checkEnoughDrives(source, buckets);
  if ((await Promise.all(drives.map(hasUploads))).includes(true)) {
    const text = 'they are not imported, so their clients must start them again';
    report({ kind: 'note', subject: 'unfinished multipart uploads', text });
  }
  return { ...configuration, source, buckets };
}

async function findBucket(
  source: Source,
  { name, createdMs, settings: stored }: ConfiguredBucket,
  options: InventoryOptions,
): Promise<FoundBucket> {
  const survey = await surveyBucket(source, name, options);
  // The versions count more than settings that were lost: no lock may end with those.
  const objectLock = stored.objectLock ?? (survey.hasLocks ? {} : undefined);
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
