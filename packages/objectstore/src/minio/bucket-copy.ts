/** Copies the versions of one bucket into its hidden counterpart, and resumes such a copy. */
import type { ClusterClient } from '../client/cluster-client.js';
import { DEFAULT_USER } from '../client/object-store.js';
import { itemsOf, PAGE_SIZE } from '../client/pages.js';
import { withNextStep } from '../model/errors.js';
import { multipartEtag } from '../model/multipart-checksums.js';
import { isImportedVersionId, NULL_VERSION, type PartInfo } from '../model/namespace.js';
import type { OmClient, WrittenData } from '../rpc/api/om-api.js';
import type { ImportedContent, ImportRef, LostVersions } from '../rpc/om/imports.js';
import type { Source, SourceKey, SourcePart, SourceVersion } from './drives/source.js';
import { millisecondsOf } from './drives/values.js';
import { type Described, describeVersion } from './object-fields.js';
import { startMd5 } from './part-md5.js';
import { proveBytes } from './proof.js';
import { isUnreadable, orUnreadable, type Report } from './report.js';
import { type Amounts, Fingerprint, keysOf, remarkOn } from './survey.js';
import { TaskWindow } from './task-window.js';

const PARALLEL_KEYS = 16;
const PARALLEL_PARTS = 3;
/** Of MinIO's metadata, with the inline data, for the keys that are being copied. */
const MAX_HELD_BYTES = 64 * 1024 * 1024;
/** What a large object counts toward that, so that four of them are copied at a time. */
const LARGE_KEY_BYTES = 17 * 1024 * 1024;
const MAX_LOST_NAMES = 100;
/** Stands for the id of the delete marker that takes the place of an unreadable newest version. */
const STAND_IN = 'stand-in';

export type Target = Pick<ClusterClient, 'om' | 'data'>;

export interface CopyContext {
  readonly source: Source;
  readonly target: Target;
  readonly report: Report;
  readonly signal: AbortSignal;
  /** Is called with what was copied since the last call, or found to be there already. */
  onProgress(amounts: Partial<Amounts>): void;
}

export interface Copied {
  readonly objects: number;
  readonly lost?: LostVersions;
}

export async function discardImport(om: OmClient, ref: ImportRef & { key?: string }) {
  while (!(await om.call('discardImport', ref)).isDone);
}

export class BucketCopy {
  readonly #context: CopyContext;
  readonly #ref: ImportRef;
  readonly #isResumed: boolean;
  readonly #lost = { count: 0, names: [] as string[] };
  /** What the progress has of each version, and loses again if that turns out unreadable. */
  readonly #countedBytes = new WeakMap<SourceVersion, number>();
  #objects = 0;

  constructor(context: CopyContext, ref: ImportRef, isResumed: boolean) {
    this.#context = context;
    this.#ref = ref;
    this.#isResumed = isResumed;
  }

  /** `expected` is the fingerprint of the survey, which has reported what the metadata shows. */
  async run(expected: string): Promise<Copied> {
    const { source, signal } = this.#context;
    const { bucket } = this.#ref;
    const fingerprint = new Fingerprint();
    const window = new TaskWindow(PARALLEL_KEYS, MAX_HELD_BYTES);
    try {
      for await (const entry of keysOf(source, bucket, () => undefined, signal)) {
        fingerprint.add(entry);
        const size = entry.versions.reduce((most, one) => Math.max(most, one.size), 0);
        await window.add(this.#copyKey(entry), entry.heldBytes + Math.min(size, LARGE_KEY_BYTES));
      }
    } finally {
      await window.drain();
    }
    if (fingerprint.toString() !== expected) {
      const problem = `MinIO's bucket ${bucket} has changed during the import`;
      throw withNextStep('PreconditionFailed', problem, 'Stop MinIO, and repeat the import');
    }
    return { objects: this.#objects, ...(this.#lost.count > 0 && { lost: this.#lost }) };
  }

  async #copyKey({ key, versions }: SourceKey): Promise<void> {
    const { report, onProgress } = this.#context;
    const readable = versions.flatMap((version) => {
      const described = orUnreadable(() => describeVersion(key, version));
      return described instanceof Error ? [] : [{ version, described }];
    });
    const last = readable.at(-1)?.version;
    if (last === undefined) return;
    const ids = readable.map(({ version }) => version.versionId);
    if (last !== versions.at(-1) && !last.isMarker) ids.push(STAND_IN);
    const done = this.#isResumed ? await this.#resume(key, ids) : 0;
    let newest: SourceVersion | undefined;
    for (const [at, { version, described }] of readable.entries()) {
      try {
        if (at >= done) await this.#copyVersion(key, version, described);
        else onProgress({ bytes: version.size });
        onProgress(version.isMarker ? { markers: 1 } : { objects: 1 });
        if (!version.isMarker) this.#objects++;
        newest = version;
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        onProgress({ bytes: -(this.#countedBytes.get(version) ?? 0) });
        const about = remarkOn(this.#ref.bucket, key, version);
        report({ kind: 'left-out', ...about, text: error.message });
        if (this.#lost.count++ < MAX_LOST_NAMES) this.#lost.names.push(about.subject);
      }
    }
    if (newest !== undefined && done <= readable.length) await this.#cover(key, versions, newest);
  }

  /** An older version must not be served in place of a newer one that could not be read. */
  async #cover(key: string, versions: readonly SourceVersion[], newest: SourceVersion) {
    const { target, report, signal } = this.#context;
    const successor = versions[versions.indexOf(newest) + 1];
    if (successor === undefined || newest.isMarker) return;
    // Lifecycle rules count the days of a noncurrent version from this time.
    const sinceMs = Math.min(millisecondsOf(successor.modifiedNs), Date.now());
    const modifiedMs = Math.max(sinceMs, millisecondsOf(newest.modifiedNs));
    const args = { ...this.#ref, key, modifiedMs, content: { kind: 'marker' } } as const;
    await target.om.call('importVersion', args, { signal });
    const text = 'a delete marker stands in for its newest version, above the older ones';
    report({ kind: 'note', subject: `${this.#ref.bucket}/${key}`, text });
  }

  /** How many of these versions the store has. A key with a gap begins again. */
  async #resume(key: string, ids: readonly string[]): Promise<number> {
    const { target, signal } = this.#context;
    const page = { ...this.#ref, prefix: key, limit: Math.min(ids.length + 1, PAGE_SIZE) };
    const stored: string[] = [];
    for await (const item of itemsOf<{ key: string; versionId: string }>((last) => {
      const after = last && { after: last.key, afterVersionId: last.versionId };
      return target.om.call('listVersions', { ...page, ...after }, { signal });
    })) {
      if (item.key !== key) break;
      const isMinios = item.versionId === NULL_VERSION || isImportedVersionId(item.versionId);
      stored.push(isMinios ? item.versionId : STAND_IN);
    }
    if (stored.reverse().every((id, at) => id === ids[at])) return stored.length;
    await discardImport(target.om, { ...this.#ref, key });
    return 0;
  }

  async #copyVersion(key: string, version: SourceVersion, described: Described): Promise<void> {
    const { target, signal } = this.#context;
    const { versionId, parts } = version;
    const { fields } = described;
    let content: ImportedContent = { kind: 'marker' };
    if (parts.length > 1 || (parts.length === 1 && /^(?!0{32}).*-1$/.test(fields.etag ?? ''))) {
      content = { kind: 'parts', uploadId: await this.#copyParts(key, version, described) };
    } else if (!version.isMarker) {
      const { data, md5 } = await this.#write(version, parts[0]);
      await proveBytes(version, fields, md5, signal).catch((error) => {
        target.data.discard(data);
        throw error;
      });
      content = { kind: 'data', data };
    }
    const modifiedMs = millisecondsOf(version.modifiedNs);
    const args = { ...this.#ref, key, versionId, modifiedMs, content, ...fields };
    await target.om.call('importVersion', args, { signal });
  }

  /** The OM aborts an upload that is left over when the import ends or resumes. */
  async #copyParts(key: string, version: SourceVersion, described: Described): Promise<string> {
    const { target, signal } = this.#context;
    const start = { ...this.#ref, key, owner: DEFAULT_USER };
    const { uploadId } = await target.om.call('createMultipartUpload', start, { signal });
    const infos: PartInfo[] = [];
    const copy = async (part: SourcePart, at: number): Promise<void> => {
      const { data, md5: etag } = await this.#write(version, part);
      const checksum = described.partChecksums[at];
      const upload = { ...this.#ref, key, uploadId, partNumber: part.number };
      const args = { ...upload, data, etag, ...(checksum && { checksum }) };
      infos[at] = await target.om.call('commitPart', args, { signal });
    };
    const window = new TaskWindow(PARALLEL_PARTS);
    for (const [at, part] of version.parts.entries()) await window.add(copy(part, at));
    await window.drain();
    await proveBytes(version, described.fields, multipartEtag(infos), signal);
    return uploadId;
  }

  async #write(
    version: SourceVersion,
    part: SourcePart | undefined,
  ): Promise<{ data: WrittenData; md5: string }> {
    const { target, signal, onProgress } = this.#context;
    const md5 = startMd5(part?.size ?? 0);
    const counted = this.#countedBytes;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for await (const chunk of part === undefined ? [] : version.read(part)) {
        md5.update(chunk);
        onProgress({ bytes: chunk.length });
        counted.set(version, (counted.get(version) ?? 0) + chunk.length);
        yield chunk;
      }
    }
    try {
      const data = await target.data.write(chunks(), { signal });
      return { data, md5: (await md5.digest()).toString('hex') };
    } finally {
      md5.release();
    }
  }
}
