/**
 * The first step of an import: what MinIO's drives hold. It needs no store, and changes nothing.
 */
import { withNextStep } from '../model/errors.js';
import { MINIO_FOLDER } from '../model/minio-volume.js';
import type { BucketSettings } from '../model/namespace.js';
import { isBucketName } from '../s3/http/request.js';
import { readBucket } from './bucket-settings.js';
import { entriesOf } from './drives/files.js';
import { openDrives } from './drives/open.js';
import { findRunningMinio } from './drives/running.js';
import type { Source } from './drives/source.js';
import { type Identities, IdentityReader } from './identities.js';
import { COPY_IT, type Report } from './report.js';
import { type BucketSurvey, surveyBucket } from './survey.js';
import type { MinioSecrets } from './system-files.js';

export interface FoundBucket extends BucketSurvey {
  readonly name: string;
  readonly createdMs: number;
  readonly settings: BucketSettings;
}

export interface Inventory {
  readonly source: Source;
  readonly buckets: readonly FoundBucket[];
  readonly identities: Identities;
}

export interface InventoryOptions {
  readonly secrets: MinioSecrets;
  readonly report: Report;
  readonly signal: AbortSignal;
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
  const { report, secrets, signal } = options;
  const source = await openStoppedMinio(drives, report);
  const buckets: FoundBucket[] = [];
  for (const { name, createdMs } of await source.buckets(report)) {
    if (name.startsWith('.') || name === 'lost+found') continue;
    if (isBucketName(name)) {
      buckets.push(await findBucket(source, name, Math.floor(Math.max(0, createdMs)), options));
    } else if (await hasKeys(source, name)) {
      const text = `no bucket of this store can have this name. ${COPY_IT} into another`;
      report({ kind: 'left-out', subject: `the bucket ${name}`, text });
    }
  }
  checkEnoughDrives(source, buckets);
  if ((await Promise.all(drives.map(hasUploads))).includes(true)) {
    const text = 'they are not imported, so their clients must start them again';
    report({ kind: 'note', subject: 'unfinished multipart uploads', text });
  }
  const identities = await new IdentityReader(source, secrets, report).read(signal);
  return { source, buckets, identities };
}

async function findBucket(
  source: Source,
  name: string,
  folderMs: number,
  options: InventoryOptions,
): Promise<FoundBucket> {
  const { createdMs = folderMs, settings: stored } = await readBucket(source, name, options.report);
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

async function hasKeys(source: Source, folder: string): Promise<boolean> {
  for await (const key of source.keys(folder, () => undefined)) if (key !== undefined) return true;
  return false;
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
