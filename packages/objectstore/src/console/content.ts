/** Uploads, downloads and restores, within the limits of one access key. */
import { createHash } from 'node:crypto';
import type { ObjectContent, ObjectName, UploadRequest } from 'kontiki-console';
import type { HeldRights } from '../client/access/held-rights.js';
import type { ClusterClient } from '../client/cluster-client.js';
import { dataKeyOf, encrypt, newStoreCipher, readContent } from '../client/data/encryption.js';
import { attributesOf } from '../client/keys/put.js';
import { s3NameOf } from '../model/access/decide.js';
import { decideCarriedTags, ownershipOf } from '../model/access/rights.js';
import { StoreError } from '../model/errors.js';
import type { KeyAttributes } from '../model/namespace.js';
import type { Conditions } from '../rpc/api/om-api.js';
import type { Authorizer, Found } from './authorizer.js';
import { missing } from './errors.js';

type Cluster = Pick<ClusterClient, 'om' | 'data' | 'runtime'>;

export class Content {
  readonly #cluster: Cluster;
  readonly #access: Authorizer;
  readonly #encryptsAll: boolean;

  constructor(cluster: Cluster, access: Authorizer, encryptsAll = false) {
    this.#cluster = cluster;
    this.#access = access;
    this.#encryptsAll = encryptsAll;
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
    const readRange = (start: number, end: number): AsyncIterable<Uint8Array> =>
      rights.guard(
        this.#access.key,
        readContent(this.#cluster.data, object, dataKey, { start, end, signal }),
      );
    return {
      size,
      modifiedMs,
      contentType: new Map(headers).get('content-type'),
      readRange,
      read: () => readRange(0, size),
    };
  }

  /** Copies a version onto its key, as CopyObject does: with its tags, and without ACL and lock. */
  async restore(name: ObjectName & { readonly versionId: string }): Promise<void> {
    const { key, versionId } = name;
    const access = this.#access;
    const found = await access.lookUp(name);
    const { bucket, ref, object } = found;
    const values = {
      's3:VersionId': versionId,
      's3:x-amz-copy-source': `${s3NameOf(bucket)}/${key}`,
      's3:ObjectCreationOperation': 'true',
    };
    const source = { bucket, key, object, values };
    access.authorize('GetObjectVersion', source);
    if (object === undefined) throw missing(name);
    const { headers = [], metadata = [], tags = [], encryption } = object;
    const target = { bucket, key, values, tags };
    const rights = access.authorize('PutObject', target);
    if (tags.length > 0) {
      access.authorize('GetObjectVersionTagging', source, decideCarriedTags);
      access.authorize('PutObjectTagging', target, decideCarriedTags);
    }
    if (bucket.versioning !== 'enabled') {
      throw new StoreError(
        'PreconditionFailed',
        'a restore could destroy the present version: enable versioning first',
      );
    }
    const version = { key, attributes: { headers, metadata, tags } };
    if (encryption === 'customer' || (!encryption && (this.#encryptsAll || bucket.isEncrypted))) {
      return await this.#write({ ...found, rights }, version, (await this.download(name)).read());
    }
    await this.#cluster.om.call('copyKey', {
      ...ref,
      ...version,
      owner: ownershipOf(bucket, access.key).owner,
      source: { ...ref, key, versionId },
      sourceObjectId: object.objectId,
      sourceTags: tags,
    });
  }

  async #write(
    { bucket, ref, rights }: Found & { readonly rights: HeldRights },
    version: { key: string; attributes: KeyAttributes; conditions?: Conditions },
    body: AsyncIterable<Uint8Array>,
    signal?: AbortSignal,
  ): Promise<void> {
    const { om, data: blocks, runtime } = this.#cluster;
    if (this.#encryptsAll) await om.call('prepareEncryption', {});
    const made =
      this.#encryptsAll || bucket.isEncrypted ? newStoreCipher(runtime.random) : undefined;
    const md5 = createHash('md5');
    async function* hashed(): AsyncGenerator<Uint8Array> {
      for await (const chunk of body) {
        md5.update(chunk);
        yield chunk;
      }
    }
    const data = await blocks.write(
      made ? encrypt(hashed(), { ...made, partNumber: 0 }, runtime.random) : hashed(),
      { signal, redundancy: bucket.redundancy },
    );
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
