import { createHash } from 'node:crypto';
import type {
  BucketSummary,
  Credentials,
  ListQuery,
  ObjectContent,
  ObjectListing,
  ObjectName,
  ObjectPlacement,
  ObjectReport,
  ObjectSummary,
  Page,
  ShareRequest,
  UploadRequest,
  VisibleBucket,
} from 'kontiki-console';
import type { ClusterClient } from '../client/cluster-client.js';
import { dataKeyOf, encrypt, newStoreCipher, readContent } from '../client/encryption.js';
import { compareNames } from '../client/pages.js';
import { attributesOf } from '../client/put.js';
import { ACTIONS, type Action, forVersion } from '../model/access/actions.js';
import { type AccessRequest, decideAccess } from '../model/access/decide.js';
import { decideRead, isBucketShown } from '../model/access/rights.js';
import { fromErrorRecord, StoreError } from '../model/errors.js';
import {
  type AccessKey,
  type BucketInfo,
  isVersionId,
  type KeySummary,
  S3_VOLUME,
} from '../model/namespace.js';
import { type BucketRef, CURRENT, callerOf, type FoundKey, type Listing } from '../rpc/om-api.js';
import { containerOf } from './status.js';

/** Makes a presigned URL. Absent on a node that knows no S3 gateway. */
export type Presign = (request: ShareRequest, credentials: Credentials) => string;

const BUCKETS_PER_PAGE = 100;
const MAX_VERSIONS = 100;
const MAX_CONTAINERS = 20;

/** The browser's connection, for the conditions of policies. */
export interface Client {
  readonly address?: string | undefined;
  readonly isSecure?: boolean | undefined;
}

type Subject = Pick<AccessRequest, 'bucket' | 'key' | 'object'> & {
  readonly values?: Readonly<Record<string, string | undefined>>;
};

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
  readonly #cluster: Pick<ClusterClient, 'om' | 'scm' | 'data' | 'runtime'>;
  readonly #key: AccessKey;
  readonly #client: Client;

  constructor(
    cluster: Pick<ClusterClient, 'om' | 'scm' | 'data' | 'runtime'>,
    key: AccessKey,
    client: Client = {},
  ) {
    this.#client = client;
    this.#cluster = cluster;
    this.#key = key;
  }

  async listBuckets(prefix: string, cursor: string | undefined): Promise<Page<BucketSummary>> {
    const { isAdmin, user, policy } = this.#key;
    this.#authorize('ListAllMyBuckets', {});
    const scope = {
      volume: S3_VOLUME,
      prefix,
      limit: 1000,
      ...(!isAdmin && !policy && { owner: user }),
    };
    const found: BucketInfo[] = [];
    let after: string | undefined = cursor ?? '';
    while (after !== undefined && found.length <= BUCKETS_PER_PAGE) {
      const args: typeof scope & { after: string } = { ...scope, after };
      const { items, isTruncated } = await this.#cluster.om.call('listBuckets', args);
      found.push(...items.filter((bucket) => isBucketShown(this.#key, bucket)));
      after = isTruncated ? items.at(-1)?.name : undefined;
    }
    const items = found.slice(0, BUCKETS_PER_PAGE).map((bucket) => this.#summaryOf(bucket));
    return { items, next: found.length > items.length ? (items.at(-1)?.name ?? null) : null };
  }

  async createBucket(bucket: string, isVersioned: boolean): Promise<void> {
    const owner = this.#key.user;
    this.#authorize('CreateBucket', { bucket: { name: bucket, owner } });
    if (isVersioned) this.#authorize('PutBucketVersioning', { bucket: { name: bucket, owner } });
    const settings = isVersioned ? ({ versioning: 'enabled' } as const) : {};
    const args = { volume: S3_VOLUME, bucket, owner, layout: 'flat', settings } as const;
    await this.#cluster.om.call('createBucket', { ...args, ...callerOf(this.#key) });
  }

  async deleteBucket(bucket: string): Promise<void> {
    await this.#cluster.om.call('deleteBucket', (await this.#open('DeleteBucket', { bucket })).ref);
  }

  async list({ bucket: name, prefix, cursor, limit, versions }: ListQuery): Promise<ObjectListing> {
    const { bucket, ref } = await this.#open(
      versions ? 'ListBucketVersions' : 'ListBucket',
      { bucket: name },
      { values: { 's3:prefix': prefix, 's3:delimiter': '/', 's3:max-keys': `${limit}` } },
    );
    const [, afterVersionId, after = ''] = /^(\S*) (.*)$/s.exec(cursor ?? '') ?? [];
    const args = { ...ref, prefix, delimiter: '/', after, limit };
    const { om } = this.#cluster;
    const page = versions
      ? await om.call('listVersions', { ...args, ...(afterVersionId && { afterVersionId }) })
      : await om.call('listKeys', args);
    const items = page.items.map(summaryOf);
    return {
      bucket: this.#visible(bucket),
      folders: page.prefixes,
      items,
      next: cursorAfter(page),
    };
  }

  async describe(name: ObjectName): Promise<ObjectReport> {
    const { bucket, ref, object } = await this.#open('GetObject', name);
    const listing = { bucket, values: { 's3:prefix': name.key } };
    const mayList = this.#may('ListBucket', listing);
    const hasVersions = bucket.versioning && this.#may('ListBucketVersions', listing);
    const args = { ...ref, prefix: name.key, limit: MAX_VERSIONS + 1 };
    const listed = hasVersions ? (await this.#cluster.om.call('listVersions', args)).items : [];
    const versions = listed.filter(({ key }) => key === name.key).map(summaryOf);
    if (object === undefined && versions.length === 0) throw missing(name);
    const current = object && {
      ...summaryOf(object),
      etag: object.etag,
      owner: mayList ? object.owner : '',
      contentType: new Map(object.headers).get('content-type') ?? null,
      metadata: object.metadata ?? [],
      tags: this.#may('GetObjectTagging', { bucket, key: name.key, object })
        ? (object.tags ?? [])
        : [],
    };
    return {
      bucket: this.#visible(bucket),
      current: current ?? null,
      versions: versions.slice(0, MAX_VERSIONS),
      hasMoreVersions: versions.length > MAX_VERSIONS,
    };
  }

  async locate(name: ObjectName): Promise<ObjectPlacement> {
    const { scm } = this.#cluster;
    const bytesIn = new Map<number, number>();
    for (const { containerId, length } of (await this.#find('GetObjectTagging', name)).blocks) {
      bytesIn.set(containerId, (bytesIn.get(containerId) ?? 0) + length);
    }
    const { nodes } = await scm.call('getStatus', {});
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

  async upload(request: UploadRequest, signal: AbortSignal): Promise<void> {
    const { key, body, contentType, replace } = request;
    const { om, data: access, runtime } = this.#cluster;
    const { ref, object, bucket } = await this.#open('PutObject', request);
    const made = bucket.isEncrypted ? newStoreCipher(runtime.random) : undefined;
    if (object !== undefined && !replace) {
      throw new StoreError('KeyExists', `the key ${key} exists: replace it, or use another name`);
    }
    const md5 = createHash('md5');
    async function* hashed(): AsyncGenerator<Uint8Array> {
      for await (const chunk of body) {
        md5.update(chunk);
        yield chunk;
      }
    }
    const data = await access.write(
      made ? encrypt(hashed(), { ...made, partNumber: 0 }, runtime.random) : hashed(),
      { signal },
    );
    const owner = bucket.objectOwnership === 'BucketOwnerEnforced' ? bucket.owner : this.#key.user;
    const rest = {
      owner,
      ...(made && { cipher: made.cipher }),
      attributes: attributesOf({ contentType }),
    };
    const conditions = replace ? {} : { conditions: { ifNoneMatch: ['*'] } };
    try {
      await om.call('commitKey', {
        ...ref,
        key,
        data,
        etag: md5.digest('hex'),
        ...rest,
        ...conditions,
      });
    } catch (error) {
      access.discard(data);
      throw error;
    }
  }

  async download(name: ObjectName, signal: AbortSignal): Promise<ObjectContent> {
    const object = await this.#find('GetObject', name);
    const [{ size }, dataKey] = [object, dataKeyOf(object)];
    return {
      size,
      read: () => readContent(this.#cluster.data, object, dataKey, { start: 0, end: size, signal }),
    };
  }

  async delete({ bucket, key, versionId }: ObjectName): Promise<void> {
    const { ref } = await this.#open('DeleteObject', { bucket, key, versionId });
    if (versionId !== undefined && !isVersionId(versionId)) {
      throw new StoreError('InvalidArgument', 'no version can have this id: choose a listed one');
    }
    const keys = [{ key, ...(versionId !== undefined && { versionId }) }];
    const args = { ...ref, keys, owner: this.#key.user };
    const [result] = (await this.#cluster.om.call('deleteKeys', args)).results;
    if (result?.error !== undefined) throw fromErrorRecord(result.error);
  }

  async share(request: ShareRequest, presign: Presign | undefined): Promise<string> {
    await this.#find('GetObject', request);
    if (presign !== undefined) return presign(request, this.#key);
    const next = 'use the console of a node with the role s3, or pass --console-s3-url';
    throw new StoreError('NotSupported', `a share link needs an S3 gateway: ${next}`);
  }

  #requestOf(action: Action, { values = {}, ...subject }: Subject): AccessRequest {
    const nowMs = this.#cluster.runtime.clock.wallTimeMs();
    const all: typeof values = {
      ...{
        'aws:sourceip': this.#client.address,
        'aws:securetransport': `${this.#client.isSecure ?? false}`,
      },
      ...{
        'aws:currenttime': new Date(nowMs).toISOString(),
        'aws:epochtime': `${Math.floor(nowMs / 1000)}`,
      },
      ...values,
    };
    return {
      principal: this.#key,
      action,
      ...subject,
      values: (name) => [all[name.toLowerCase()] ?? []].flat(),
    };
  }

  #may(action: Action, subject: Subject): boolean {
    return decideAccess(this.#requestOf(action, subject)).isAllowed;
  }

  #authorize(action: Action, subject: Subject): void {
    const { isAllowed, reason } = (ACTIONS[action].isWrite ? decideAccess : decideRead)(
      this.#requestOf(action, subject),
    );
    if (!isAllowed) throw new StoreError('AccessDenied', reason);
  }

  /** With `ref`, the OM refuses a call if the bucket was replaced or the key revoked meanwhile. */
  async #open(
    action: Action,
    { bucket: name, key, versionId }: Partial<ObjectName> & { readonly bucket: string },
    { withBlocks = false, values = {} }: Pick<Subject, 'values'> & { withBlocks?: boolean } = {},
  ): Promise<{ bucket: BucketInfo; ref: BucketRef; object: FoundKey | undefined }> {
    const where = { volume: S3_VOLUME, bucket: name };
    const what = { ...(key && { key }), ...(versionId && { versionId }), withBlocks };
    const found = await this.#cluster.om.call('lookup', { ...where, ...what, ...CURRENT });
    const { bucket } = found;
    if (bucket === undefined) {
      throw new StoreError('NoSuchBucket', `there is no bucket ${name}: choose one from the list`);
    }
    const object = found.key?.isDeleteMarker || found.key?.isDirectory ? undefined : found.key;
    this.#authorize(forVersion(action, versionId), {
      bucket,
      key,
      object,
      values: { ...values, 's3:versionid': versionId },
    });
    return { bucket, object, ref: { ...where, bucketId: bucket.id, ...callerOf(this.#key) } };
  }

  async #find(action: Action, name: ObjectName): Promise<FoundKey> {
    const { object } = await this.#open(action, name, { withBlocks: true });
    if (object === undefined) throw missing(name);
    return object;
  }

  /** As over S3, what is public in a bucket tells nothing about the bucket itself. */
  #visible(bucket: BucketInfo): VisibleBucket {
    if (this.#may('GetBucketVersioning', { bucket })) return this.#summaryOf(bucket);
    const { name, isPublic = false } = bucket;
    return { name, versioning: null, isPublic, canWrite: this.#canWrite(bucket) };
  }

  /** It only decides what the page offers. A policy may allow writes below one prefix alone. */
  #canWrite(bucket: BucketInfo): boolean {
    const { policy, isReadOnly } = this.#key;
    return policy === undefined ? this.#may('PutObject', { bucket }) : !isReadOnly;
  }

  #summaryOf(bucket: BucketInfo): BucketSummary {
    const { name, owner, createdMs, keyCount, usedBytes, versioning = null } = bucket;
    const canWrite = this.#canWrite(bucket);
    const isPublic = bucket.isPublic ?? false;
    return { name, owner, createdMs, objects: keyCount, usedBytes, versioning, isPublic, canWrite };
  }
}

function missing({ bucket, key }: ObjectName): StoreError {
  return new StoreError(
    'NoSuchKey',
    `there is no key ${key} in ${bucket}: it may have been deleted`,
  );
}
