/** Uploads, downloads and restores, within the limits of one access key. */
import { createHash } from 'node:crypto';
import type { ObjectContent, ObjectName, UploadRequest } from 'kontiki-console';
import type { HeldRights } from '../client/access/held-rights.js';
import type { ClusterClient } from '../client/cluster-client.js';
import type { TransferQueue, WriteDataOptions } from '../client/data/data-access.js';
import { dataKeyOf, encrypt, newStoreCipher, readContent } from '../client/data/encryption.js';
import { attributesOf } from '../client/keys/put.js';
import { forVersion } from '../model/access/actions.js';
import { s3NameOf } from '../model/access/decide.js';
import { decideCarriedTags, ownershipOf } from '../model/access/rights.js';
import { fromErrorRecord, StoreError } from '../model/errors.js';
import type { KeyAttributes } from '../model/namespace.js';
import { storedSizeOf } from '../model/segments.js';
import type { Conditions } from '../rpc/api/om-api.js';
import type { Gateway } from './account.js';
import type { Authorizer, Found } from './authorizer.js';
import { missing } from './errors.js';

type Cluster = Pick<ClusterClient, 'om' | 'data' | 'runtime'>;

const NO_QUEUE: TransferQueue = {
  upload: (body, { signal }, write) => write(body, { signal }),
  download: (start, end, read) => read(start, end),
};

export class Content {
  readonly #cluster: Cluster;
  readonly #access: Authorizer;
  readonly #encryptsAll: boolean;
  readonly #queue: TransferQueue;

  constructor(cluster: Cluster, access: Authorizer, { autoEncrypt = false, queue }: Gateway) {
    this.#cluster = cluster;
    this.#access = access;
    this.#encryptsAll = autoEncrypt;
    this.#queue = queue ?? NO_QUEUE;
  }

  async upload(request: UploadRequest, signal: AbortSignal): Promise<void> {
    const { key, body, contentType, replace } = request;
    const values = {
      's3:ObjectCreationOperation': 'true',
      's3:if-none-match': replace ? undefined : '*',
    };
    const found = await this.#access.open('PutObject', request, { values });
    if (found.object !== undefined && !replace) {
      throw new StoreError('KeyExists', `the key ${key} exists: replace it, or use another name`);
    }
    const conditions = !replace && { conditions: { ifNoneMatch: ['*'] } };
    await this.#write(
      found,
      { key, attributes: attributesOf({ contentType }), ...conditions },
      body,
      signal,
    );
  }

  async download(
    name: ObjectName,
    signal?: AbortSignal,
  ): Promise<ObjectContent & { readonly modifiedMs: number }> {
    const { object, rights } = await this.#access.open('GetObject', name, { withBlocks: true });
    if (object === undefined) throw missing(name);
    const { size, modifiedMs, headers } = object;
    const dataKey = dataKeyOf(object);
    const read = (start: number, end: number): AsyncIterable<Uint8Array> =>
      readContent(this.#cluster.data, object, dataKey, { start, end, signal });
    const readRange = (start: number, end: number): AsyncIterable<Uint8Array> =>
      rights.guard(this.#access.key, this.#queue.download(start, end, read));
    return {
      size,
      modifiedMs,
      contentType: new Map(headers).get('content-type'),
      readRange,
      read: () => readRange(0, size),
    };
  }

  /** Copies a version onto its key. */
  async restore(name: ObjectName & { readonly versionId: string }): Promise<void> {
    const found = await this.#access.lookUp(name);
    const copy = this.#authorizeCopy(found, name, name.key);
    if (found.bucket.versioning !== 'enabled') {
      throw new StoreError(
        'PreconditionFailed',
        'a restore could destroy the present version: enable versioning first',
      );
    }
    await copy();
  }

  /** S3 has no rename, so it takes the rights of a copy and a deletion, and has their effects. */
  async rename({ to, ...name }: ObjectName & { readonly to: string }): Promise<void> {
    const { key } = name;
    if (to.endsWith('/') && !key.endsWith('/')) {
      throw new StoreError('InvalidName', `${to} is the name of a folder: add that of the file`);
    }
    const found = await this.#access.open('DeleteObject', name);
    const copy = this.#authorizeCopy(found, name, to, { ifNoneMatch: ['*'] });
    if ((await this.#access.lookUp({ ...name, key: to })).object !== undefined) {
      throw new StoreError('KeyExists', `the key ${to} exists: delete it, or use another name`);
    }
    await copy();
    // An object that has replaced the copied one meanwhile stays.
    const keys = [{ key, ifMatch: [found.object?.etag ?? ''] }];
    const args = { ...found.ref, keys, owner: this.#access.key.user };
    const [result] = (await this.#cluster.om.call('deleteKeys', args)).results;
    if (result?.error === undefined) return;
    const why = fromErrorRecord(result.error).message;
    throw new StoreError('PreconditionFailed', `${to} was made, but ${key} stays: ${why}`);
  }

  /** The result copies as CopyObject does: with the tags, and without the ACL and the lock. */
  #authorizeCopy(
    found: Found,
    name: ObjectName,
    to: string,
    conditions?: Conditions,
  ): () => Promise<unknown> {
    const { key, versionId } = name;
    const access = this.#access;
    const { bucket, ref, object } = found;
    const values = {
      's3:VersionId': versionId,
      's3:x-amz-copy-source': `${s3NameOf(bucket)}/${key}`,
      's3:ObjectCreationOperation': 'true',
      's3:if-none-match': conditions?.ifNoneMatch?.[0],
    };
    const source = { bucket, key, object, values };
    access.authorize(forVersion('GetObject', versionId), source);
    if (object === undefined) throw missing(name);
    const { headers = [], metadata = [], tags = [], encryption } = object;
    const target = { bucket, key: to, values, tags };
    const rights = access.authorize('PutObject', target);
    if (tags.length > 0) {
      access.authorize(forVersion('GetObjectTagging', versionId), source, decideCarriedTags);
      access.authorize('PutObjectTagging', target, decideCarriedTags);
    }
    const attributes = { headers, metadata, tags };
    const version = { key: to, attributes, ...(conditions && { conditions }) };
    if (encryption === 'customer' || (!encryption && (this.#encryptsAll || bucket.isEncrypted))) {
      return async () =>
        this.#write({ ...found, rights }, version, (await this.download(name)).read());
    }
    return () =>
      this.#cluster.om.call('copyKey', {
        ...ref,
        ...version,
        owner: ownershipOf(bucket, access.key).owner,
        source: { ...ref, key, ...(versionId && { versionId }) },
        sourceObjectId: object.objectId,
        sourceTags: tags,
      });
  }

  async #write(
    { bucket, ref, rights }: Found & { readonly rights: HeldRights },
    version: { key: string; attributes: KeyAttributes; conditions?: Conditions },
    body: AsyncIterable<Uint8Array>,
    signal = new AbortController().signal,
  ): Promise<void> {
    const { om, data: blocks, runtime } = this.#cluster;
    if (this.#encryptsAll) await om.call('prepareEncryption', {});
    const made =
      this.#encryptsAll || bucket.isEncrypted ? newStoreCipher(runtime.random) : undefined;
    const md5 = createHash('md5');
    async function* hashed(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      for await (const chunk of source) {
        md5.update(chunk);
        yield chunk;
      }
    }
    const write = (source: AsyncIterable<Uint8Array>, how: WriteDataOptions) =>
      blocks.write(
        made ? encrypt(hashed(source), { ...made, partNumber: 0 }, runtime.random) : hashed(source),
        { ...how, redundancy: bucket.redundancy },
      );
    const storedBytesOf = made ? storedSizeOf : (bytes: number): number => bytes;
    const data = await this.#queue.upload(body, { signal, storedBytesOf }, write);
    const { owner } = ownershipOf(bucket, this.#access.key);
    try {
      await rights.confirm(this.#access.key);
      await om.call('commitKey', {
        ...ref,
        ...version,
        data,
        owner,
        etag: md5.digest('hex'),
        ...(made && { cipher: made.cipher }),
      });
    } catch (error) {
      blocks.discard(data);
      throw error;
    }
  }
}
