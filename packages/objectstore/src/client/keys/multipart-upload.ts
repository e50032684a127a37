import { checkOptions } from '../../common/options.js';
import type { PartInfo } from '../../model/namespace.js';
import type { OmClient, UploadRef, Written } from '../../rpc/api/om-api.js';
import type { ByteSource, DataAccess } from '../data/data-access.js';
import { ABORTABLE, type Abortable, PUT_OPTIONS, type PutOptions } from '../object-options.js';
import { allPages, PAGE_SIZE } from '../pages.js';
import type { BucketDefaults } from './bucket-defaults.js';
import { writeBody } from './put.js';

/** An upload in parts. Every part but the last must have at least 5 MiB. */
export class MultipartUpload {
  readonly #om: OmClient;
  readonly #data: DataAccess;
  readonly #defaults: BucketDefaults;
  readonly #upload: UploadRef;
  readonly #encrypt: ((source: ByteSource, partNumber: number) => ByteSource) | undefined;

  /** @internal */
  constructor(
    cluster: {
      readonly om: OmClient;
      readonly data: DataAccess;
      readonly bucketDefaults: BucketDefaults;
    },
    upload: UploadRef,
    encrypt?: (source: ByteSource, partNumber: number) => ByteSource,
  ) {
    this.#encrypt = encrypt;
    this.#om = cluster.om;
    this.#data = cluster.data;
    this.#defaults = cluster.bucketDefaults;
    this.#upload = upload;
  }

  /** S3's upload id. */
  get id(): string {
    return this.#upload.uploadId;
  }

  /** Stores the part with this number, from 1 to 10,000, replacing an earlier one. */
  async putPart(
    partNumber: number,
    body: string | ByteSource,
    options: Pick<PutOptions, 'signal' | 'size' | 'onProgress'> = {},
  ): Promise<PartInfo> {
    const { size, onProgress } = PUT_OPTIONS;
    checkOptions('putPart', options, { ...ABORTABLE, size, onProgress });
    const { signal } = options;
    const encrypt = this.#encrypt;
    const part = { ...this.#upload, partNumber, ...(encrypt && { isEncrypted: true }) };
    return await writeBody(this.#data, body, options, {
      check: () => this.#om.call('getMultipartUpload', this.#upload, { signal }),
      defaults: () => this.#defaults.of(this.#upload, signal),
      encrypter: async () => encrypt && ((source) => encrypt(source, partNumber)),
      commit: (data) => this.#om.call('commitPart', { ...part, data }, { signal }),
    });
  }

  /** Makes the key visible, with all stored parts in the order of their numbers. */
  async complete(options: Abortable = {}): Promise<Written> {
    checkOptions('complete', options, ABORTABLE);
    const stored = await allPages((last: PartInfo | undefined) => {
      const args = { ...this.#upload, after: last?.partNumber ?? 0, limit: PAGE_SIZE };
      return this.#om.call('listParts', args, options);
    });
    const parts = stored.map(({ partNumber, etag }) => ({ partNumber, etag }));
    return await this.#om.call('completeMultipartUpload', { ...this.#upload, parts }, options);
  }

  /** Ends the upload, and frees its parts. */
  async abort(options: Abortable = {}): Promise<void> {
    checkOptions('abort', options, ABORTABLE);
    await this.#om.call('abortMultipartUpload', this.#upload, options);
  }
}
