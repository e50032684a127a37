/** Writes MinIO's bytes into a bucket that clients use. The OM refuses if the key has changed. */
import { isStoreError } from '../../model/errors.js';
import type { BucketInfo } from '../../model/namespace.js';
import type { FoundKey } from '../../rpc/api/om-api.js';
import type { ImportedBytes } from '../../rpc/om/imports.js';
import { millisecondsOf } from '../drives/values.js';
import type { Described } from '../object-fields.js';
import { type Target, VersionWriter, type WriteOptions } from '../version-writer.js';
import type { Position } from './key-history.js';

type Commit = (args: WriteOptions['ref'] & ImportedBytes & { source: string }) => Promise<unknown>;

/** Each repair resolves to undefined, or to why the store has refused it. */
export class Repairs {
  readonly #target: Target;
  readonly #source: string;
  readonly #bucket: BucketInfo;
  readonly #writer: VersionWriter;

  constructor(target: Target, source: string, bucket: BucketInfo, signal: AbortSignal) {
    this.#target = target;
    this.#source = source;
    this.#bucket = bucket;
    this.#writer = new VersionWriter(target, signal);
  }

  replaceBytes(found: FoundKey, described: Described): Promise<string | undefined> {
    const { key, versionId, objectId: ifObjectId, kms } = found;
    return this.#write(key, described, found.encryption && { ...(kms && { kms }) }, (args) =>
      this.#target.om.call('replaceImportedBytes', { ...args, versionId, ifObjectId }),
    );
  }

  restore(key: string, described: Described, position: Position): Promise<string | undefined> {
    const { versionId, modifiedNs, encryption } = described.version;
    const version = { ...described.fields, versionId, modifiedMs: millisecondsOf(modifiedNs) };
    return this.#write(key, described, encryption, (args) =>
      this.#target.om.call('restoreImportedVersion', { ...args, ...version, ...position }),
    );
  }

  async #write(
    key: string,
    described: Described,
    wanted: WriteOptions['encryption'],
    commit: Commit,
  ): Promise<string | undefined> {
    const { volume, name: bucket, id: bucketId, isEncrypted, redundancy } = this.#bucket;
    const ref = { volume, bucket, bucketId, key };
    const encryption = wanted ?? (isEncrypted ? {} : undefined);
    const uploadIds: string[] = [];
    const onUpload = (id: string): void => void uploadIds.push(id);
    try {
      const bytes = await this.#writer.write(described, { ref, encryption, redundancy, onUpload });
      await commit({ ...ref, ...bytes, source: this.#source });
      return undefined;
    } catch (error) {
      for (const uploadId of uploadIds) {
        await this.#target.om.call('abortMultipartUpload', { ...ref, uploadId });
      }
      if (isStoreError(error, 'PreconditionFailed', 'QuotaExceeded')) return error.message;
      throw error;
    }
  }
}
