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
import type { ImportRecord, ImportRef, UnfinishedImport } from '../rpc/om/imports.js';
import { BucketCopy, type Copied, type CopyContext, discardImport } from './bucket-copy.js';
import {
  type IdentityContext,
  IdentityImport,
  importWebhooks,
  withdrawIdentities,
} from './identity-import.js';
import type { FoundBucket, Inventory } from './inventory.js';
import { COPY_IT, type Report } from './report.js';
import { type Amounts, keysOf, remarkOn } from './survey.js';

const LEVEL = 3;
/** Ends the fingerprint of an import that proves its bytes, which release 0.3.0 did not. */
const PROVED = ' proved';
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
  readonly isResumed: boolean;
  readonly usedBytes: number;
  copied?: Copied;
}

/**
 * Removes the buckets of unfinished imports that `isMeant` chooses, and resolves to their names.
 */
export async function discardUnfinished(
  om: OmClient,
  isMeant: (one: UnfinishedImport) => boolean,
): Promise<string[]> {
  await requireCurrentOm(om, 'an import', LEVEL);
  const all = await allPages((last: UnfinishedImport | undefined) =>
    om.call('listImports', { after: last?.bucket ?? '', limit: PAGE_SIZE }),
  );
  const meant = all.filter(isMeant);
  for (const { bucket, bucketId } of meant) {
    await discardImport(om, { volume: S3_VOLUME, bucket, bucketId });
  }
  return meant.map(({ bucket }) => bucket);
}

export class Importer {
  readonly #cluster: Pick<ClusterClient, 'om' | 'scm' | 'data'>;
  readonly #inventory: Inventory;
  readonly #options: ImportOptions;
  readonly #jobs: Job[] = [];
  #isAfresh = false;

  constructor(
    cluster: Pick<ClusterClient, 'om' | 'scm' | 'data'>,
    inventory: Inventory,
    options: ImportOptions,
  ) {
    this.#cluster = cluster;
    this.#inventory = inventory;
    this.#options = options;
  }

  /** The buckets that this run brings. */
  get buckets(): FoundBucket[] {
    return this.#jobs.map(({ found }) => found);
  }

  async prepare(): Promise<Space> {
    const { om, scm } = this.#cluster;
    const { source, buckets, identities } = this.#inventory;
    const { report, signal } = this.#options;
    const prints = new Map(buckets.map((one) => [one.name, fingerprintOf(one)]));
    const isStale = (one: UnfinishedImport): boolean =>
      one.source === source.id && prints.get(one.bucket) !== one.fingerprint;
    for (const bucket of await discardUnfinished(om, isStale)) {
      const text = prints.has(bucket)
        ? 'its import begins again, since it has changed at MinIO or an earlier release began it'
        : 'MinIO no longer has it, so its unfinished import is discarded';
      report({ kind: 'note', subject: `the bucket ${bucket}`, text });
    }
    this.#isAfresh = await this.#hasNeverServed();
    if (this.#isAfresh) await withdrawIdentities(this.#identityContext);
    await importWebhooks(this.#identityContext, identities.webhooks);
    for (const found of buckets) {
      signal.throwIfAborted();
      await this.#begin(found);
    }
    const left = this.#jobs.reduce((sum, { found, usedBytes }) => {
      const bytes = found.bytes + (found.objects + found.markers) * BYTES_PER_VERSION;
      return sum + (usedBytes > 0 ? Math.max(0, found.bytes - usedBytes) : bytes);
    }, 0);
    return spaceFor(left, await scm.call('getStatus', {}, { signal }));
  }

  async copy(onProgress: (amounts: Partial<Amounts>) => void): Promise<void> {
    const { source } = this.#inventory;
    const context: CopyContext = { ...this.#options, source, target: this.#cluster, onProgress };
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
    for (const { name, createdMs } of sharesBuckets ? [] : all) {
      // A bucket that was created after the import is another one with the same name.
      if (createdMs > ((await this.#recordOf(name))?.finishedMs ?? -1)) own.push(name);
    }
    await new IdentityImport(this.#identityContext, identities, own).run(signal);
    const root = this.#inventory.refusedRoot;
    if (root !== undefined && (await findStoredKey(om, root.id))?.secret === root.secret) {
      const text = `the store accepts the key ${root.id}. Revoke it if MinIO has refused it`;
      this.#options.report({ kind: 'left-out', subject: 'the setting api root_access', text });
    }
  }

  async publish(): Promise<void> {
    for (const { ref, settings, copied } of this.#jobs) {
      if (copied === undefined) throw new StoreError('Internal', `${ref.bucket} was not copied`);
      await this.#cluster.om.call('finishImport', { ...ref, settings, ...copied });
    }
  }

  get #identityContext(): IdentityContext {
    const { om } = this.#cluster;
    const { report } = this.#options;
    return { om, source: this.#inventory.source.id, report, isAfresh: this.#isAfresh };
  }

  /**
   * A store that has served comes here too, if it has lost the file that marks the import's end.
   */
  async #hasNeverServed(): Promise<boolean> {
    if (!this.#options.isFirstStart) return false;
    for (const { name } of this.#inventory.buckets) {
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
      if (!record.fingerprint?.endsWith(PROVED)) await this.#reportMisread(bucket);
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
      const accepted = await this.#acceptedSettings(ref, settings);
      this.#jobs.push({ found, ref, settings: accepted, isResumed: !isNew, usedBytes });
    } catch (error) {
      if (!isStoreError(error, 'BucketExists', 'InvalidName')) throw error;
      const isTaken = error.details['owner'] !== undefined;
      const next = 'Delete that and repeat the import, or start MinIO and use `mc mirror`';
      const text = isTaken ? `the store has a bucket with this name. ${next}` : error.message;
      report({ kind: 'left-out', subject: `the bucket ${bucket}`, text });
    }
  }

  /** Names the versions whose shards release 0.3.0 took in the order of their labels. */
  async #reportMisread(bucket: string): Promise<void> {
    const { source } = this.#inventory;
    const { report, signal } = this.#options;
    const problem = 'release 0.3.0 may have left it out or stored wrong bytes';
    const text = `${problem}. ${COPY_IT}, unless you have replaced or deleted it here since`;
    for await (const { key, versions } of keysOf(source, bucket, () => undefined, signal)) {
      for (const version of versions.filter((one) => one.hasMislabelledShards && one.size > 0)) {
        report({ kind: 'left-out', ...remarkOn(bucket, key, version), text });
      }
    }
  }

  /** Tries them one by one, so that a refusal costs only the setting that it is about. */
  async #acceptedSettings(ref: ImportRef, wanted: BucketSettings): Promise<BucketSettings> {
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
        this.#options.report({ kind: 'left-out', subject, text: error.message });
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

/** Whether a bucket has versions is fixed when its import begins. */
function fingerprintOf({ fingerprint, settings }: FoundBucket): string {
  return `${fingerprint} ${settings.versioning === undefined ? 'plain' : 'versions'}${PROVED}`;
}

function reportFinished(found: FoundBucket, record: ImportRecord, report: Report): void {
  const subject = `the bucket ${found.name}`;
  const when = new Date(record.finishedMs).toISOString();
  report({ kind: 'note', subject, text: `it was imported at ${when}, and is not imported again` });
  if (![record.fingerprint, record.fingerprint + PROVED].includes(fingerprintOf(found))) {
    const text = 'it has changed at MinIO since then. Start MinIO, and catch up with `mc mirror`';
    report({ kind: 'left-out', subject: `the later changes of ${found.name}`, text });
  }
  const { count = 0, names = [] } = record.lost ?? {};
  const text = `that import could not read or prove its bytes. ${COPY_IT}, or use a backup`;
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
  const next = 'Enlarge the volume, or import into a store on other drives';
  throw withNextStep('ClusterFull', `the import needs ${sizes}`, next);
}
