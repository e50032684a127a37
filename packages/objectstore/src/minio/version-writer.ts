/** Writes the bytes of a version into the store and proves them. The caller commits them. */
import type { ClusterClient } from '../client/cluster-client.js';
import { encrypt, newStoreCipher } from '../client/data/encryption.js';
import { DEFAULT_USER } from '../client/object-store.js';
import { isStoreError } from '../model/errors.js';
import { multipartEtag } from '../model/multipart-checksums.js';
import type { BucketSettings, PartInfo } from '../model/namespace.js';
import type { WrittenData } from '../rpc/api/om-api.js';
import type { Cipher } from '../rpc/api/protection-api.js';
import type { ImportedBytes, ImportRef } from '../rpc/om/imports.js';
import type { SourcePart, SourceVersion } from './drives/source.js';
import type { Described } from './object-fields.js';
import { startMd5 } from './part-md5.js';
import { proveBytes } from './proof.js';
import { unreadable } from './report.js';
import { TaskWindow } from './task-window.js';

const PARALLEL_PARTS = 3;

export type Target = Pick<ClusterClient, 'om' | 'data' | 'runtime'>;

export interface WriteOptions {
  readonly ref: ImportRef & { readonly key: string };
  readonly encryption: SourceVersion['encryption'];
  readonly redundancy?: BucketSettings['redundancy'];
  onBytes?(count: number): void;
  /** The upload stays open if the write or its commit fails. */
  onUpload?(uploadId: string): void;
}

interface Job extends Described, WriteOptions {
  readonly cipher?: Cipher;
  readonly dataKey?: Buffer;
}

export const isInParts = ({ version: { parts }, fields }: Described): boolean =>
  parts.length > 1 || (parts.length === 1 && /^(?!0{32}).*-1$/.test(fields.etag ?? ''));

export class VersionWriter {
  readonly #target: Target;
  readonly #signal: AbortSignal;
  #canEncrypt: Promise<unknown> | undefined;

  constructor(target: Target, signal: AbortSignal) {
    this.#target = target;
    this.#signal = signal;
  }

  async write(described: Described, options: WriteOptions): Promise<ImportedBytes> {
    const { version, fields } = described;
    if (version.isMarker) return { content: { kind: 'marker' } };
    const job: Job = { ...described, ...options, ...(await this.#newKey(options)) };
    if (isInParts(job)) return { content: { kind: 'parts', uploadId: await this.#upload(job) } };
    const { data, md5 } = await this.#writePart(job, version.parts[0], 0);
    await proveBytes(version, fields, md5, this.#signal).catch((error) => {
      this.#target.data.discard(data);
      throw error;
    });
    return { content: { kind: 'data', data }, ...(job.cipher && { cipher: job.cipher }) };
  }

  async #newKey({ encryption }: WriteOptions): Promise<Pick<Job, 'cipher' | 'dataKey'>> {
    if (encryption === undefined) return {};
    this.#canEncrypt ??= this.#target.om.call('prepareEncryption', {}).catch((error) => {
      if (!isStoreError(error, 'NotSupported')) throw error;
      throw unreadable(`it must stay encrypted, but ${error.message}`, error);
    });
    await this.#canEncrypt;
    const { cipher, dataKey } = newStoreCipher(this.#target.runtime.random);
    return { cipher: { ...cipher, ...encryption }, dataKey };
  }

  async #upload(job: Job): Promise<string> {
    const { om } = this.#target;
    const signal = this.#signal;
    const { ref, version, cipher } = job;
    const start = { ...ref, owner: DEFAULT_USER, ...(cipher && { cipher }) };
    const { uploadId } = await om.call('createMultipartUpload', start, { signal });
    job.onUpload?.(uploadId);
    const upload = { ...ref, uploadId, ...(cipher && { isEncrypted: true }) };
    const infos: PartInfo[] = [];
    const copy = async (part: SourcePart, at: number): Promise<void> => {
      const { data, md5: etag } = await this.#writePart(job, part, part.number);
      const checksum = job.partChecksums[at];
      const args = {
        ...upload,
        partNumber: part.number,
        data,
        etag,
        ...(checksum && { checksum }),
      };
      infos[at] = await om.call('commitPart', args, { signal });
    };
    const window = new TaskWindow(PARALLEL_PARTS);
    for (const [at, part] of version.parts.entries()) await window.add(copy(part, at));
    await window.drain();
    await proveBytes(version, job.fields, multipartEtag(infos), signal);
    return uploadId;
  }

  async #writePart(
    { version, dataKey, redundancy, onBytes }: Job,
    part: SourcePart | undefined,
    partNumber: number,
  ): Promise<{ data: WrittenData; md5: string }> {
    const md5 = startMd5(part?.size ?? 0);
    async function* plain(): AsyncGenerator<Uint8Array> {
      for await (const chunk of part === undefined ? [] : version.read(part)) {
        md5.update(chunk);
        onBytes?.(chunk.length);
        yield chunk;
      }
    }
    try {
      const { random } = this.#target.runtime;
      const chunks = dataKey ? encrypt(plain(), { dataKey, partNumber }, random) : plain();
      const data = await this.#target.data.write(chunks, { signal: this.#signal, redundancy });
      return { data, md5: (await md5.digest()).toString('hex') };
    } finally {
      md5.release();
    }
  }
}
