import type {
  BucketListing,
  BucketSummary,
  ListQuery,
  ObjectListing,
  ObjectName,
  ObjectPlacement,
  ObjectReport,
  ObjectSummary,
  Page,
  VisibleBucket,
} from 'kontiki-console';
import { checkedBucketPolicy } from '../client/admin/redundancy.js';
import type { ClusterClient } from '../client/cluster-client.js';
import { compareNames } from '../client/pages.js';
import { pacer } from '../common/time.js';
import type { AccessKey } from '../model/access/access-key.js';
import { reachesOtherUsers } from '../model/access/principal.js';
import { isBucketShown } from '../model/access/rights.js';
import { fromErrorRecord, StoreError } from '../model/errors.js';
import { type BucketInfo, isVersionId, type KeySummary, S3_VOLUME } from '../model/namespace.js';
import { isSnapshotPath } from '../model/snapshots.js';
import type { BucketRef, Listing } from '../rpc/api/om-api.js';
import { type Authorizer, listingValues } from './authorizer.js';
import { missing } from './errors.js';
import { type FolderPage, searchFolder } from './folder-search.js';
import { changeablePartsOf } from './object-changes.js';
import { offers } from './offers.js';
import { placesOf } from './places.js';
import { isPublic } from './setting-changes.js';
import { requireAdministrator } from './settings.js';
import { containerOf } from './status.js';

const BUCKETS_PER_PAGE = 100;
const MAX_VERSIONS = 100;
const MAX_CONTAINERS = 20;

type Listed = KeySummary & { readonly isLatest?: boolean };

function summaryOf(item: Listed): ObjectSummary {
  const { key, size, modifiedMs, versionId, isLatest = true, isDeleteMarker = false } = item;
  return { key, size, modifiedMs, versionId, isLatest, isDeleteMarker };
}

/** A version id, which has no space, and a name. */
function cursorAfter({ items, prefixes, isTruncated }: Listing<Listed>): string | null {
  const [item, prefix = ''] = [items.at(-1), prefixes.at(-1)];
  if (!isTruncated) return null;
  return item && compareNames(item.key, prefix) > 0
    ? `${item.versionId} ${item.key}`
    : ` ${prefix}`;
}

/** The buckets of S3's volume, within the limits of one access key. */
export class Objects {
  readonly #cluster: Pick<ClusterClient, 'om' | 'scm' | 'runtime'>;
  readonly #key: AccessKey;
  readonly #access: Authorizer;

  constructor(cluster: Pick<ClusterClient, 'om' | 'scm' | 'runtime'>, access: Authorizer) {
    this.#cluster = cluster;
    this.#key = access.key;
    this.#access = access;
  }

  async listBuckets(prefix: string, cursor: string | undefined): Promise<BucketListing> {
    const named = cursor === undefined ? await placesOf(this.#access, prefix) : [];
    if (!this.#access.may('ListAllMyBuckets', {})) {
      return { items: [], next: null, isRefused: true, places: named };
    }
    const page = await this.#pageOfBuckets(prefix, cursor);
    const places = named.filter(({ prefix: folder }) => folder !== '');
    return { ...page, ...(places.length > 0 && { places }) };
  }

  async #pageOfBuckets(prefix: string, cursor: string | undefined): Promise<Page<BucketSummary>> {
    const scope = {
      volume: S3_VOLUME,
      prefix,
      limit: 1000,
      ...(!reachesOtherUsers(this.#key) && { owner: this.#key.user }),
    };
    const found: BucketInfo[] = [];
    // Each bucket is compared with the key's policy, and each that is shown with its own.
    const pace = pacer(this.#cluster.runtime);
    let after: string | undefined = cursor ?? '';
    while (after !== undefined && found.length <= BUCKETS_PER_PAGE) {
      const args: typeof scope & { after: string } = { ...scope, after };
      const { items, isTruncated } = await this.#cluster.om.call('listBuckets', args);
      for (const bucket of items) {
        if (isBucketShown(this.#key, bucket)) found.push(bucket);
        await pace();
      }
      after = isTruncated ? items.at(-1)?.name : undefined;
    }
    const items: BucketSummary[] = [];
    for (const bucket of found.slice(0, BUCKETS_PER_PAGE)) {
      items.push(this.#summaryOf(bucket));
      await pace();
    }
    return { items, next: found.length > items.length ? (items.at(-1)?.name ?? null) : null };
  }

  async createBucket(bucket: string, isVersioned: boolean, policy?: string): Promise<void> {
    const owner = this.#key.user;
    this.#access.authorize('CreateBucket', { bucket: { name: bucket, owner } });
    if (isVersioned)
      this.#access.authorize('PutBucketVersioning', { bucket: { name: bucket, owner } });
    if (policy !== undefined) requireAdministrator(this.#key, 'a redundancy policy');
    const redundancy = await checkedBucketPolicy(this.#cluster, policy);
    const settings = {
      ...(isVersioned && ({ versioning: 'enabled' } as const)),
      ...(redundancy && { redundancy }),
    };
    const args = { volume: S3_VOLUME, bucket, owner, layout: 'flat', settings } as const;
    await this.#cluster.om.call('createBucket', { ...args, ...this.#access.caller });
  }

  async deleteBucket(bucket: string): Promise<void> {
    await this.#cluster.om.call(
      'deleteBucket',
      (await this.#access.open('DeleteBucket', { bucket })).ref,
    );
  }

  async list(query: ListQuery): Promise<ObjectListing> {
    const { bucket: name, prefix, cursor, limit, search = '', order = 'name' } = query;
    const { bucket, ref } = await this.#access.lookUp({ bucket: name });
    const action = query.versions || query.deleted ? 'ListBucketVersions' : 'ListBucket';
    const read = (prefix: string, cursor: string | undefined, count: number) => {
      this.#access.authorize(action, { bucket, ...listingValues(prefix, limit, '/') });
      return this.#readPage(ref, { ...query, prefix, cursor, limit: count });
    };
    const isPlain = search === '' && order === 'name';
    const page = await (isPlain ? read(prefix, cursor, limit) : searchFolder(query, read));
    return { bucket: this.#visible(bucket, prefix.slice(0, prefix.lastIndexOf('/') + 1)), ...page };
  }

  async #readPage(ref: BucketRef, query: ListQuery): Promise<FolderPage> {
    const { prefix, cursor, limit, versions, deleted } = query;
    const [, afterVersionId, after = ''] = /^(\S*) (.*)$/s.exec(cursor ?? '') ?? [];
    const args = { ...ref, prefix, delimiter: '/', after, limit };
    const { om } = this.#cluster;
    const page =
      versions || deleted
        ? await om.call('listVersions', {
            ...args,
            ...(!deleted && afterVersionId && { afterVersionId }),
          })
        : await om.call('listKeys', args);
    const items = page.items.map(summaryOf).filter(({ isLatest }) => isLatest || !deleted);
    return { folders: page.prefixes, items, next: cursorAfter(page) };
  }

  async describe(name: ObjectName): Promise<ObjectReport> {
    const { bucket, ref, object } = await this.#access.open('GetObject', name);
    const listing = { bucket, values: { 's3:prefix': name.key } };
    const mayList = this.#access.may('ListBucket', listing);
    const hasVersions =
      bucket.versioning &&
      !isSnapshotPath(bucket, name.key) &&
      this.#access.may('ListBucketVersions', listing);
    const args = { ...ref, prefix: name.key, limit: MAX_VERSIONS + 1 };
    const listed = hasVersions ? (await this.#cluster.om.call('listVersions', args)).items : [];
    const versions = listed.filter(({ key }) => key === name.key).map(summaryOf);
    if (object === undefined && versions.length === 0) throw missing(name);
    const current = object && {
      ...summaryOf(object),
      etag: object.etag,
      owner: mayList ? object.owner : '',
      contentType: new Map(object.headers).get('content-type') ?? null,
      headers: (object.headers ?? []).filter(([header]) => header !== 'content-type'),
      metadata: object.metadata ?? [],
      ...(object.encryption && { encryption: object.encryption }),
      ...changeablePartsOf(this.#access, bucket, object),
    };
    return {
      bucket: this.#visible(bucket, name.key),
      current: current ?? null,
      versions: versions.slice(0, MAX_VERSIONS),
      hasMoreVersions: versions.length > MAX_VERSIONS,
    };
  }

  async locate(name: ObjectName): Promise<ObjectPlacement> {
    const { scm } = this.#cluster;
    const bytesIn = new Map<number, number>();
    const { object } = await this.#access.open('GetObjectTagging', name, { withBlocks: true });
    if (object === undefined) throw missing(name);
    const { blocks } = object;
    for (const { containerId, length } of blocks.filter(({ inline }) => inline === undefined)) {
      bytesIn.set(containerId, (bytesIn.get(containerId) ?? 0) + length);
    }
    const { nodes: all } = await scm.call('getStatus', {});
    // Only an administrator learns the paths of the disks.
    const nodes = this.#key.isAdmin ? all : all.map((node) => ({ ...node, disks: [] }));
    const describe = async ([id, objectBytes]: [number, number]) => {
      const [found] = (await scm.call('listContainers', { after: id - 1, limit: 1 })).items;
      if (found?.containerId === id) return { ...containerOf(found, nodes), objectBytes };
      return {
        id,
        state: 'deleted',
        health: 'missing',
        usedBytes: 0,
        replicas: [],
        objectBytes,
      } as const;
    };
    const containers = await Promise.all([...bytesIn].slice(0, MAX_CONTAINERS).map(describe));
    return { containerCount: bytesIn.size, containers };
  }

  async delete({ bucket, key, versionId }: ObjectName): Promise<void> {
    const { ref } = await this.#access.open('DeleteObject', { bucket, key, versionId });
    if (versionId !== undefined && !isVersionId(versionId)) {
      throw new StoreError('InvalidArgument', 'no version can have this id: choose a listed one');
    }
    const keys = [{ key, ...(versionId !== undefined && { versionId }) }];
    const args = { ...ref, keys, owner: this.#key.user };
    const [result] = (await this.#cluster.om.call('deleteKeys', args)).results;
    if (result?.error !== undefined) throw fromErrorRecord(result.error);
  }

  /** As over S3, what is public in a bucket tells nothing about the bucket itself. */
  #visible(bucket: BucketInfo, path: string): VisibleBucket {
    const access = this.#access;
    const { name, isPublic = false, versioning = null } = bucket;
    const isLive = !isSnapshotPath(bucket, path);
    const isShown = access.may('GetBucketVersioning', { bucket });
    const knowsVersions =
      isShown || access.may('ListBucketVersions', { bucket, ...listingValues(path, 1, '/') });
    return {
      ...(isShown ? this.#summaryOf(bucket) : { name, isPublic }),
      versioning: isLive && knowsVersions ? versioning : null,
      canWrite: isLive && offers(access, 'PutObject', bucket, path),
      canDelete: isLive && offers(access, 'DeleteObject', bucket, path),
      canDeleteVersions: isLive && offers(access, 'DeleteObjectVersion', bucket, path),
    };
  }

  #summaryOf(bucket: BucketInfo): BucketSummary {
    const { name, owner, createdMs, keyCount, usedBytes, versioning = null } = bucket;
    const canWrite = offers(this.#access, 'PutObject', bucket);
    const usage = { objects: keyCount, usedBytes };
    return { name, owner, createdMs, ...usage, versioning, isPublic: isPublic(bucket), canWrite };
  }
}
