import { NULL_LOGGER, nodeRuntime, RaftProperties } from 'kontiki';
import { loanOf } from 'kontiki/internal';
import { checkOptions } from '../common/options.js';
import { DEFAULT_PORT } from '../model/address.js';
import { fromErrorRecord, StoreError } from '../model/errors.js';
import type { BucketEvent } from '../model/events.js';
import { type BucketInfo, type KeyInfo, S3_VOLUME, type VolumeInfo } from '../model/namespace.js';
import type { OmClient, Written } from '../rpc/api/om-api.js';
import { Connections } from '../rpc/control/connections.js';
import type { StoreRuntime } from '../rpc/transport.js';
import { ClusterAdmin } from './admin/admin.js';
import { ClusterClient, discoverCluster } from './cluster-client.js';
import type { ByteSource } from './data/data-access.js';
import { createBucket, updateBucket } from './keys/buckets.js';
import {
  type Download,
  describeKey,
  download,
  type ListEntry,
  listKeys,
  streamKey,
} from './keys/key-reads.js';
import { putKey, startMultipartUpload } from './keys/key-writes.js';
import { ALL_EVENTS, listen } from './keys/listening.js';
import type { MultipartUpload } from './keys/multipart-upload.js';
import { BucketSnapshots } from './keys/snapshots.js';
import {
  ABORTABLE,
  type Abortable,
  CONNECT_OPTIONS,
  type ConnectOptions,
  CREATE_BUCKET_OPTIONS,
  type CreateBucketOptions,
  DELETE_OPTIONS,
  type DeleteOptions,
  GET_OPTIONS,
  type GetOptions,
  LIST_OPTIONS,
  type ListOptions,
  PUT_OPTIONS,
  type PutOptions,
  RENAME_OPTIONS,
  type RenameOptions,
  UPDATE_BUCKET_OPTIONS,
  type UpdateBucketOptions,
  VERSION_OPTIONS,
  type VersionOptions,
  WATCH_OPTIONS,
  type WatchOptions,
} from './object-options.js';
import { allPages, PAGE_SIZE } from './pages.js';
import { parseBucket } from './paths.js';
import { transferSettingsOf } from './settings.js';

export type { Download, ListEntry };

/** The user of the first access key, and of clients that name none. */
export const DEFAULT_USER = 'admin';

/**
 * A client of the object store, over its cluster ports. It has the rights of an administrator. A
 * bucket is named `bucket`, in the volume that S3 serves, or `/volume/bucket`. Methods wait out
 * elections and failed nodes, and reject with StoreError.
 */
export class ObjectStore implements AsyncDisposable {
  /** Nodes, access keys, status and `fsck`. */
  readonly admin: ClusterAdmin;
  /** Creates, compares and restores the snapshots of buckets. */
  readonly snapshots: BucketSnapshots;
  readonly #cluster: ClusterClient;
  readonly #om: OmClient;
  readonly #user: string;
  readonly #release: () => Promise<void>;

  /** @internal */
  constructor(cluster: ClusterClient, user: string, release: () => Promise<void>) {
    this.#cluster = cluster;
    this.#om = cluster.om;
    this.#user = user;
    this.#release = release;
    this.admin = new ClusterAdmin(cluster);
    this.snapshots = new BucketSnapshots(cluster);
  }

  /** Connects through any of the nodes, as `host:port`, and finds the others. */
  static async connect(
    addresses: string | readonly string[] = `127.0.0.1:${DEFAULT_PORT}`,
    options: ConnectOptions = {},
  ): Promise<ObjectStore> {
    return await ObjectStore.connectOn(nodeRuntime(), addresses, options);
  }

  /** `connect` on the given clock and network. @internal */
  static async connectOn(
    runtime: StoreRuntime,
    addresses: string | readonly string[],
    options: ConnectOptions,
  ): Promise<ObjectStore> {
    checkOptions('ObjectStore.connect', options, CONNECT_OPTIONS);
    const { tls, signal, timeoutMs, logger = NULL_LOGGER, connectTimeoutMs = 5000 } = options;
    const seeds = typeof addresses === 'string' ? addresses.split(',') : addresses;
    if (!Array.isArray(seeds)) {
      const what = 'ObjectStore.connect takes the addresses first, and its options second';
      throw new StoreError('InvalidArgument', `${what}: write connect('localhost:9854', options)`);
    }
    const settings = transferSettingsOf(options.transfer);
    const raft = RaftProperties.from(options.raft ?? {});
    const connections = new Connections({ tls, runtime, user: options.user ?? DEFAULT_USER });
    try {
      const found = await discoverCluster(connections, seeds, {
        timeoutMs: connectTimeoutMs,
        signal,
      });
      const common = { connections, tls, settings, raft, timeoutMs, runtime, logger };
      const cluster = new ClusterClient({ ...common, cluster: found });
      return new ObjectStore(cluster, options.user ?? DEFAULT_USER, async () => {
        await cluster.close();
        await connections.close();
      });
    } catch (error) {
      await connections.close();
      throw error;
    }
  }

  /** Creates a volume, which holds buckets for Ozone's clients. */
  async createVolume(volume: string, options: Abortable = {}): Promise<void> {
    checkOptions('createVolume', options, ABORTABLE);
    await this.#om.call('createVolume', { volume, owner: this.#user }, options);
  }

  /** Deletes a volume that has no buckets. */
  async deleteVolume(volume: string, options: Abortable = {}): Promise<void> {
    checkOptions('deleteVolume', options, ABORTABLE);
    await this.#om.call('deleteVolume', { volume }, options);
  }

  /** All volumes, with that of S3. */
  async listVolumes(options: Abortable = {}): Promise<VolumeInfo[]> {
    checkOptions('listVolumes', options, ABORTABLE);
    return await allPages((last: VolumeInfo | undefined) =>
      this.#om.call(
        'listVolumes',
        { limit: PAGE_SIZE, ...(last && { after: last.name }) },
        options,
      ),
    );
  }

  /** Creates a bucket, and returns it with its settings. */
  async createBucket(bucket: string, options: CreateBucketOptions = {}): Promise<BucketInfo> {
    checkOptions('createBucket', options, CREATE_BUCKET_OPTIONS);
    return await createBucket(this.#cluster, this.#user, bucket, options);
  }

  /** The settings and the usage of a bucket. */
  async getBucket(bucket: string, options: Abortable = {}): Promise<BucketInfo> {
    checkOptions('getBucket', options, ABORTABLE);
    return await this.#om.call('getBucket', parseBucket(bucket), options);
  }

  /** Changes some settings of a bucket, such as its policy or its default encryption. */
  async updateBucket(bucket: string, options: UpdateBucketOptions): Promise<void> {
    checkOptions('updateBucket', options, UPDATE_BUCKET_OPTIONS);
    await updateBucket(this.#cluster, bucket, options);
  }

  /**
   * Resolves once it listens, to the bucket's events from then on, in order. The iteration fails if
   * it falls 10,000 events behind. Where none may be missed, use a webhook.
   */
  async watch(
    bucket: string,
    options: WatchOptions = {},
  ): Promise<AsyncGenerator<BucketEvent, void>> {
    checkOptions('watch', options, WATCH_OPTIONS);
    const { events = ALL_EVENTS, prefix = '', suffix = '', signal } = options;
    const batches = await listen(
      this.#cluster,
      parseBucket(bucket),
      { events, prefix, suffix },
      signal,
    );
    return (async function* () {
      for await (const batch of batches) yield* batch;
    })();
  }

  /** The bucket must be empty, and have no snapshots. */
  async deleteBucket(bucket: string, options: Abortable = {}): Promise<void> {
    checkOptions('deleteBucket', options, ABORTABLE);
    await this.#om.call('deleteBucket', parseBucket(bucket), options);
  }

  /** The buckets of a volume, by default those that S3 serves. */
  async listBuckets(volume = S3_VOLUME, options: Abortable = {}): Promise<BucketInfo[]> {
    checkOptions('listBuckets', options, ABORTABLE);
    return await allPages((last: BucketInfo | undefined) => {
      const args = { volume, limit: PAGE_SIZE, ...(last && { after: last.name }) };
      return this.#om.call('listBuckets', args, options);
    });
  }

  /**
   * Stores a key, which becomes visible as a whole once its bytes are durable. The body is text,
   * bytes, or a stream or another iterable of bytes.
   */
  async put(
    bucket: string,
    key: string,
    body: string | ByteSource,
    options: PutOptions = {},
  ): Promise<Written> {
    checkOptions('put', options, PUT_OPTIONS);
    return await putKey(this.#cluster, this.#user, { ...parseBucket(bucket), key }, body, options);
  }

  /** Starts an upload whose parts may be written in any order, and by several tasks. */
  async createMultipartUpload(
    bucket: string,
    key: string,
    options: Pick<PutOptions, 'contentType' | 'metadata' | 'tags' | 'encrypt' | 'signal'> = {},
  ): Promise<MultipartUpload> {
    const { contentType, metadata, tags, signal } = PUT_OPTIONS;
    checkOptions('createMultipartUpload', options, {
      contentType,
      metadata,
      tags,
      encrypt: PUT_OPTIONS.encrypt,
      signal,
    });
    const target = { ...parseBucket(bucket), key };
    return await startMultipartUpload(this.#cluster, this.#user, target, options);
  }

  /** Streams the version that is current now, or a range of it. Every byte is verified. */
  async get(bucket: string, key: string, options: GetOptions = {}): Promise<Download> {
    checkOptions('get', options, GET_OPTIONS);
    return await streamKey(this.#cluster, bucket, key, options);
  }

  /**
   * Like `get`, with less CPU time: hands each chunk to `consume` in a buffer that is reused. A
   * chunk is valid only until `consume` has returned, or its promise has settled.
   */
  async read(
    bucket: string,
    key: string,
    consume: (chunk: Uint8Array) => unknown,
    options: GetOptions = {},
  ): Promise<KeyInfo> {
    checkOptions('read', options, GET_OPTIONS);
    if (typeof consume !== 'function') {
      throw new StoreError('InvalidArgument', 'read takes a function that consumes each chunk');
    }
    const { info, chunks } = await download(this.#cluster, bucket, key, options, options.signal);
    for await (const chunk of chunks) {
      await consume(chunk);
      loanOf(chunk)?.release();
    }
    return info;
  }

  /** Reads a key, or a range of it, into memory. */
  async getBytes(bucket: string, key: string, options: GetOptions = {}): Promise<Buffer> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of await this.get(bucket, key, options)) chunks.push(chunk);
    return Buffer.concat(chunks);
  }

  /** Describes a key; undefined if it does not exist. */
  async head(
    bucket: string,
    key: string,
    options: VersionOptions = {},
  ): Promise<KeyInfo | undefined> {
    checkOptions('head', options, VERSION_OPTIONS);
    return await describeKey(this.#om, bucket, key, options);
  }

  /** Resolves to false if there was no such key. */
  async delete(bucket: string, key: string, options: DeleteOptions = {}): Promise<boolean> {
    checkOptions('delete', options, DELETE_OPTIONS);
    const { versionId, recursive = false, bypassGovernance, signal } = options;
    const keys = [
      {
        key,
        recursive,
        ...(bypassGovernance && { bypassesGovernance: true }),
        ...(versionId !== undefined && { versionId }),
      },
    ];
    const args = { ...parseBucket(bucket), keys, owner: this.#user };
    const [result] = (await this.#om.call('deleteKeys', args, { signal })).results;
    if (result?.error !== undefined) throw fromErrorRecord(result.error);
    return result?.existed ?? false;
  }

  /** Renames a key or a directory atomically. */
  async rename(
    bucket: string,
    key: string,
    to: string,
    options: RenameOptions = {},
  ): Promise<void> {
    checkOptions('rename', options, RENAME_OPTIONS);
    const { overwrite = false, signal } = options;
    await this.#om.call('renameKey', { ...parseBucket(bucket), key, to, overwrite }, { signal });
  }

  /** Yields the keys in the order of their UTF-8 bytes, fetching a page at a time. */
  async *list(bucket: string, options: ListOptions = {}): AsyncGenerator<ListEntry> {
    checkOptions('list', options, LIST_OPTIONS);
    yield* listKeys(this.#om, bucket, options);
  }

  /** Closes the client's connections. The store goes on. */
  close(): Promise<void> {
    return this.#release();
  }

  /** The same as `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
