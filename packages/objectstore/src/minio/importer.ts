/**
 * Brings an inventory into a store, in steps that an interruption may end anywhere:
 *
 * 1. `prepare` reserves the names of the buckets, and checks their settings and the free space.
 * 2. `copy` fills the buckets, which stay hidden. A repetition continues it.
 * 3. `importIdentities` creates the users.
 * 4. `publish` makes each bucket appear whole, and records that it is never to be imported again.
 */
import { findStoredKey } from '../client/access/replaced-keys.js';
import type { ClusterClient } from '../client/cluster-client.js';
import { requireCurrentOm } from '../client/keys/protection.js';
import { DEFAULT_USER } from '../client/object-store.js';
import { allPages, PAGE_SIZE } from '../client/pages.js';
import { isStoreError, StoreError, withNextStep } from '../model/errors.js';
import { type BucketInfo, type BucketSettings, S3_VOLUME } from '../model/namespace.js';
import { codeOf } from '../model/redundancy.js';
import { sizeText } from '../model/text.js';
import type { OmClient } from '../rpc/api/om-api.js';
import type { StorageStatus } from '../rpc/api/scm-api.js';
import {
  DEFERRED,
  type ImportRecord,
  type ImportRef,
  isBucketOf,
  type UnfinishedImport,
} from '../rpc/om/imports.js';
import { BucketCopy, type Copied, type CopyContext, discardImport } from './bucket-copy.js';
import type { ConfiguredBucket } from './configuration.js';
import {
  type IdentityContext,
  IdentityImport,
  importWebhooks,
  withdrawIdentities,
} from './identity-import.js';
import type { FoundBucket, Inventory } from './inventory.js';
import {
  GONE_BEFORE_IMPORT,
  hasSameVersions,
  isItemized,
  PROVED,
  requireRecords,
  settingsSubject,
  Tally,
  unfinishedImports,
} from './records.js';
import type { Report } from './report.js';
import { hasSettingsOf } from './state-digest.js';
import type { Amounts } from './survey.js';

const LEVEL = 3;
const VERIFY_IT = 'Run `import-minio --verify --repair`';
/** A guess of what the metadata of a version takes, with its logs and backups. */
const BYTES_PER_VERSION = 1024;

/** MinIO ignores the ACL of an upload, so applications send `public-read` to private buckets. */
const IGNORE_PUBLIC_ACLS = {
  blockPublicAcls: false,
  ignorePublicAcls: true,
  blockPublicPolicy: false,
  restrictPublicBuckets: false,
};

export interface ImportOptions {
  readonly report: Report;
  readonly signal: AbortSignal;
  /** Buckets to import although an earlier import has brought them, and they were deleted since. */
  readonly again?: readonly string[] | undefined;
  /** Lets imported keys get rights to the buckets that the store has from elsewhere. */
  readonly sharesBuckets?: boolean | undefined;
  /** The store serves nobody before this import has ended. */
  readonly isFirstStart?: boolean;
}

export interface Space {
  /** Of all that is left to copy, with the store's redundancy. */
  readonly neededBytes: number;
  readonly freeBytes: number;
}

interface Job {
  readonly found: FoundBucket;
  readonly ref: ImportRef;
  readonly settings: BucketSettings;
  readonly settingsTally: Tally;
  readonly isResumed: boolean;
  readonly usedBytes: number;
  copied?: Copied;
}

/** Removes the buckets of unfinished imports, and resolves to their names. */
export async function discardUnfinished(
  om: OmClient,
  isMeant: (one: UnfinishedImport) => boolean,
): Promise<string[]> {
  await requireCurrentOm(om, 'an import', LEVEL);
  const meant = (await unfinishedImports(om)).filter(isMeant);
  for (const { source, bucket, bucketId, fingerprint } of meant) {
    if (fingerprint === DEFERRED) {
      // The store serves the other buckets, so `status` must remember that this one is missing.
      const review = { state: 'incomplete', lost: { count: 1, names: [bucket] } } as const;
      await om.call('reviewImport', { source, subject: settingsSubject(bucket), review });
    }
    await discardImport(om, { volume: S3_VOLUME, bucket, bucketId });
  }
  return meant.map(({ bucket }) => bucket);
}

export class Importer {
  readonly #cluster: Pick<ClusterClient, 'om' | 'scm' | 'data' | 'runtime'>;
  readonly #inventory: Inventory;
  readonly #options: ImportOptions;
  readonly #jobs: Job[] = [];
  /** Of all that belongs to none of the jobs. */
  readonly #tally: Tally;
  #isAfresh = false;

  constructor(
    cluster: Pick<ClusterClient, 'om' | 'scm' | 'data' | 'runtime'>,
    inventory: Inventory,
    options: ImportOptions,
  ) {
    this.#cluster = cluster;
    this.#inventory = inventory;
    this.#options = options;
    this.#tally = new Tally(options.report, inventory.review);
  }

  /** The buckets that this run brings. */
  get buckets(): FoundBucket[] {
    return this.#jobs.map(({ found }) => found);
  }

  async prepare(): Promise<Space> {
    const { om, scm } = this.#cluster;
    const { buckets, deferred, identities } = this.#inventory;
    const { signal } = this.#options;
    await requireRecords(om);
    await this.#discardStale();
    this.#isAfresh = await this.#hasNeverServed();
    if (this.#isAfresh) await withdrawIdentities(this.#identityContext);
    await importWebhooks(this.#identityContext, identities.webhooks);
    for (const found of buckets) {
      signal.throwIfAborted();
      await this.#begin(found);
    }
    for (const one of deferred) await this.#reserve(one);
    const left = this.#jobs.reduce((sum, { found, usedBytes }) => {
      const bytes = found.bytes + (found.objects + found.markers) * BYTES_PER_VERSION;
      return sum + (usedBytes > 0 ? Math.max(0, found.bytes - usedBytes) : bytes);
    }, 0);
    return spaceFor(left, await scm.call('getStatus', {}, { signal }));
  }

  async copy(onProgress: (amounts: Partial<Amounts>) => void): Promise<void> {
    const { source, masterKeys } = this.#inventory;
    const context: CopyContext = {
      ...this.#options,
      source,
      masterKeys,
      target: this.#cluster,
      onProgress,
    };
    for (const job of this.#jobs) {
      job.copied = await new BucketCopy(context, job.ref, job.isResumed).run(job.found.fingerprint);
    }
  }

  async importIdentities(): Promise<void> {
    const { om } = this.#cluster;
    const { identities } = this.#inventory;
    const { signal, sharesBuckets } = this.#options;
    const all = await allPages((last: BucketInfo | undefined) =>
      om.call('listBuckets', { volume: S3_VOLUME, after: last?.name ?? '', limit: PAGE_SIZE }),
    );
    const own: string[] = [];
    for (const bucket of sharesBuckets ? [] : all) {
      const record = await this.#recordOf(bucket.name);
      if (record === undefined || !isBucketOf(record, bucket)) own.push(bucket.name);
    }
    await new IdentityImport(this.#identityContext, identities, own).run(signal);
    const root = this.#inventory.refusedRoot;
    if (root !== undefined && (await findStoredKey(om, root.id))?.secret === root.secret) {
      const text = `the store accepts the key ${root.id}. Revoke it if MinIO has refused it`;
      this.#tally.report({ kind: 'left-out', subject: 'the setting api root_access', text });
    }
  }

  async publish(): Promise<void> {
    const { om } = this.#cluster;
    const record = (subject: string, { review }: Tally) =>
      om.call('reviewImport', { source: this.#inventory.source.id, subject, review });
    await record("MinIO's configuration", this.#tally);
    for (const { ref, settings, settingsTally, copied } of this.#jobs) {
      if (copied === undefined) throw new StoreError('Internal', `${ref.bucket} was not copied`);
      await record(settingsSubject(ref.bucket), settingsTally);
      await om.call('finishImport', { ...ref, settings, ...copied });
    }
  }

  async #discardStale(): Promise<void> {
    const { source, buckets, deferred } = this.#inventory;
    const prints = new Map(buckets.map((one) => [one.name, fingerprintOf(one)]));
    const isStale = (one: UnfinishedImport): boolean =>
      one.source === source.id &&
      prints.get(one.bucket) !== one.fingerprint &&
      !deferred.some(({ name }) => name === one.bucket);
    const { om } = this.#cluster;
    for (const { bucket, bucketId, fingerprint } of (await unfinishedImports(om)).filter(isStale)) {
      const subject = `the bucket ${bucket}`;
      const isReserved = fingerprint === DEFERRED;
      if (isReserved && !prints.has(bucket) && (await hasSettingsOf(source, bucket))) {
        this.#options.report({ kind: 'left-out', subject, text: GONE_BEFORE_IMPORT });
        continue;
      }
      await discardImport(om, { volume: S3_VOLUME, bucket, bucketId });
      if (isReserved && prints.has(bucket)) continue;
      const text = prints.has(bucket)
        ? 'its import begins again, since it has changed at MinIO or an earlier release began it'
        : 'MinIO no longer has it, so its unfinished import is discarded';
      this.#options.report({ kind: 'note', subject, text });
    }
  }

  /** An application that misses its bucket would create it, and so block its import. */
  async #reserve({ name: bucket, createdMs }: ConfiguredBucket): Promise<void> {
    if ((await this.#recordOf(bucket)) !== undefined) return;
    const text = 'it was not chosen, and waits for a later `import-minio`';
    this.#options.report({ kind: 'note', subject: `the bucket ${bucket}`, text });
    const args = { source: this.#inventory.source.id, fingerprint: DEFERRED, bucket, createdMs };
    try {
      await this.#cluster.om.call('beginImport', {
        ...args,
        owner: DEFAULT_USER,
        hasVersions: false,
      });
    } catch (error) {
      if (!isStoreError(error, 'BucketExists', 'InvalidName')) throw error;
      // Without an owner, it is an unfinished import that has the name.
      if (isTaken(error) || error.reason === 'InvalidName') this.#reportName(bucket, error);
    }
  }

  #reportName(bucket: string, error: StoreError): void {
    const next =
      'If nobody needs its objects, delete it and repeat the import. ' +
      'Otherwise start MinIO and use `mc mirror`';
    const text = isTaken(error) ? `the store has a bucket with this name. ${next}` : error.message;
    this.#tally.report({ kind: 'left-out', subject: `the bucket ${bucket}`, text });
  }

  get #identityContext(): IdentityContext {
    const { om } = this.#cluster;
    const { report } = this.#tally;
    return { om, source: this.#inventory.source.id, report, isAfresh: this.#isAfresh };
  }

  /**
   * A store that has served comes here too, if it has lost the file that marks the import's end.
   */
  async #hasNeverServed(): Promise<boolean> {
    if (!this.#options.isFirstStart) return false;
    for (const { name } of [...this.#inventory.buckets, ...this.#inventory.deferred]) {
      if ((await this.#recordOf(name)) !== undefined) return false;
    }
    const args = { volume: S3_VOLUME, after: '', limit: 1 };
    return (await this.#cluster.om.call('listBuckets', args)).items.length === 0;
  }

  async #recordOf(bucket: string): Promise<ImportRecord | undefined> {
    const args = { source: this.#inventory.source.id, subject: bucket };
    return (await this.#cluster.om.call('getImportRecord', args)).record;
  }

  async #begin(found: FoundBucket): Promise<void> {
    const { name: bucket, createdMs, settings } = found;
    const { report, again } = this.#options;
    const isAgain = again?.includes(bucket) ?? false;
    const record = await this.#recordOf(bucket);
    if (record !== undefined && !isAgain) {
      reportFinished(found, record, report);
      return;
    }
    try {
      const { bucketId, isNew, usedBytes } = await this.#cluster.om.call('beginImport', {
        source: this.#inventory.source.id,
        fingerprint: fingerprintOf(found),
        bucket,
        owner: DEFAULT_USER,
        createdMs,
        hasVersions: settings.versioning !== undefined,
        isAgain,
      });
      const ref = { volume: S3_VOLUME, bucket, bucketId };
      const settingsTally = new Tally(report);
      const accepted = await this.#acceptedSettings(ref, settings, settingsTally.report);
      this.#jobs.push({
        found,
        ref,
        settings: accepted,
        settingsTally,
        isResumed: !isNew,
        usedBytes,
      });
    } catch (error) {
      if (!isStoreError(error, 'BucketExists', 'InvalidName')) throw error;
      this.#reportName(bucket, error);
    }
  }

  /** Tries them one by one, so that a refusal costs only the setting that it is about. */
  async #acceptedSettings(
    ref: ImportRef,
    wanted: BucketSettings,
    report: Report,
  ): Promise<BucketSettings> {
    const { versioning, objectLock, notifications = [], isEncrypted, encryptionRule } = wanted;
    let settings: BucketSettings = {
      publicAccessBlock: IGNORE_PUBLIC_ACLS,
      ...(versioning && { versioning }),
      ...(objectLock && { objectLock: {} }),
    };
    const attempt = async (what: string, more: BucketSettings): Promise<void> => {
      const next = { ...settings, ...more };
      try {
        if (more.isEncrypted) await this.#cluster.om.call('prepareEncryption', {});
        const args = { ...ref, settings: next, objects: 0, isCheck: true };
        await this.#cluster.om.call('finishImport', args);
        settings = next;
      } catch (error) {
        if (!isStoreError(error, 'InvalidArgument', 'NotSupported')) throw error;
        const subject = `the ${what} of ${ref.bucket}`;
        report({ kind: 'left-out', subject, text: error.message });
      }
    };
    if (objectLock?.defaultRetention) await attempt('default retention', { objectLock });
    for (const name of ['policy', 'lifecycle', 'tags', 'quota'] as const) {
      if (wanted[name] !== undefined) await attempt(name, { [name]: wanted[name] });
    }
    if (isEncrypted) {
      await attempt('default encryption', {
        isEncrypted,
        ...(encryptionRule && { encryptionRule }),
      });
    }
    for (const rule of notifications) {
      const all = [...(settings.notifications ?? []), rule];
      await attempt(`notification to ${rule.webhook}`, { notifications: all });
    }
    return settings;
  }
}

const isTaken = (error: StoreError): boolean => error.details['owner'] !== undefined;

/** Whether a bucket has versions is fixed when its import begins. */
const kindOf = ({ settings }: FoundBucket): string =>
  settings.versioning === undefined ? 'plain' : 'versions';

const fingerprintOf = (found: FoundBucket): string =>
  `${found.contentFingerprint} ${kindOf(found)}${PROVED}`;

function reportFinished(found: FoundBucket, record: ImportRecord, report: Report): void {
  const subject = `the bucket ${found.name}`;
  const when = new Date(record.finishedMs).toISOString();
  report({ kind: 'note', subject, text: `it was imported at ${when}, and is not imported again` });
  if (!hasSameVersions(record, found) || !record.fingerprint?.includes(kindOf(found))) {
    const text = 'it has changed at MinIO since then. Start MinIO, and catch up with `mc mirror`';
    report({ kind: 'left-out', subject: `the later changes of ${found.name}`, text });
  }
  const { review } = record;
  if (review !== undefined && review.state !== 'incomplete') return;
  if (review === undefined && !isItemized(record)) {
    const text = `release 0.3.0 may have left out objects or stored wrong bytes. ${VERIFY_IT}`;
    report({ kind: 'left-out', subject, text });
  }
  const { count = 0, names = [] } = (review ?? record).lost ?? {};
  const text = `that import could not read or prove it. ${VERIFY_IT}`;
  for (const name of names) report({ kind: 'left-out', subject: name, text });
  if (count > names.length) {
    report({ kind: 'left-out', subject: `${count - names.length} more of ${found.name}`, text });
  }
}

function spaceFor(bytes: number, { nodes, replicas, redundancy }: StorageStatus): Space {
  const code = codeOf(redundancy?.policy);
  const disks = nodes.flatMap((node) => (node.health === 'dead' ? [] : node.disks));
  return {
    neededBytes: Math.ceil(bytes * (code === undefined ? replicas : (code.k + code.m) / code.k)),
    freeBytes: disks.reduce((sum, disk) => sum + disk.freeBytes, 0),
  };
}

export function checkSpace({ neededBytes, freeBytes }: Space): void {
  if (neededBytes <= freeBytes) return;
  const sizes = `${sizeText(neededBytes)}, and the store has ${sizeText(freeBytes)} free`;
  const next =
    'Enlarge the volume, or move some buckets at a time with --buckets, ' +
    'and at a first start with KONTIKI_IMPORT_MINIO_BUCKETS';
  throw withNextStep('ClusterFull', `the import needs ${sizes}`, next);
}
