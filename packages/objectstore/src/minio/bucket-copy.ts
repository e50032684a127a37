/** Copies the versions of one bucket into its hidden counterpart, and resumes such a copy. */
import { withNextStep } from '../model/errors.js';
import type { MasterKey } from '../model/master-keys.js';
import { isImportedVersionId, NULL_VERSION } from '../model/namespace.js';
import { MAX_KEY_BYTES } from '../om/state/limits.js';
import type { OmClient } from '../rpc/api/om-api.js';
import type { ImportRef, LostVersions } from '../rpc/om/imports.js';
import type { Source, SourceKey, SourceVersion } from './drives/source.js';
import { millisecondsOf } from './drives/values.js';
import { forEachKey, storedVersions } from './key-tasks.js';
import { type Described, describeVersion } from './object-fields.js';
import { isUnreadable, orUnreadable, type Report } from './report.js';
import { type Amounts, keysOf, remarkOn } from './survey.js';
import { type Target, VersionWriter } from './version-writer.js';

const MAX_LOST_NAMES = 100;
/** Stands for the id of the delete marker that takes the place of an unreadable newest version. */
const STAND_IN = 'stand-in';

export interface CopyContext {
  readonly source: Source;
  readonly masterKeys: readonly MasterKey[];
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
  readonly #writer: VersionWriter;
  #objects = 0;

  constructor(context: CopyContext, ref: ImportRef, isResumed: boolean) {
    this.#context = context;
    this.#ref = ref;
    this.#writer = new VersionWriter(context.target, context.signal);
    this.#isResumed = isResumed;
  }

  /** `expected` is the fingerprint of the survey, which has reported what the metadata shows. */
  async run(expected: string): Promise<Copied> {
    const { source, signal } = this.#context;
    const { bucket } = this.#ref;
    const keys = keysOf(source, bucket, () => undefined, signal);
    if ((await forEachKey(keys, (entry) => this.#copyKey(entry))).fingerprint !== expected) {
      const problem = `MinIO's bucket ${bucket} has changed during the import`;
      throw withNextStep('PreconditionFailed', problem, 'Stop MinIO, and repeat the import');
    }
    return { objects: this.#objects, ...(this.#lost.count > 0 && { lost: this.#lost }) };
  }

  async #copyKey(entry: SourceKey): Promise<void> {
    const { report, masterKeys, onProgress } = this.#context;
    const { bucket } = this.#ref;
    const { key, versions } = entry;
    const readable: { version: SourceVersion; described: Described }[] = [];
    for (const version of versions) {
      const described = orUnreadable(() => describeVersion({ bucket, key }, version, masterKeys));
      if (described instanceof Error) await this.#leaveOut(key, version);
      else readable.push({ version, described });
    }
    const last = readable.at(-1)?.version;
    if (last === undefined) return;
    const ids = readable.map(({ version }) => version.versionId);
    if (last !== versions.at(-1) && !last.isMarker) ids.push(STAND_IN);
    const done = this.#isResumed ? await this.#resume(entry, ids) : 0;
    let newest: SourceVersion | undefined;
    for (const [at, { version, described }] of readable.entries()) {
      try {
        if (at >= done) await this.#copyVersion(key, described);
        else onProgress({ bytes: described.version.size });
        onProgress(version.isMarker ? { markers: 1 } : { objects: 1 });
        if (!version.isMarker) this.#objects++;
        newest = version;
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        report({ kind: 'left-out', ...remarkOn(bucket, key, version), text: error.message });
        await this.#leaveOut(key, version);
      }
    }
    if (newest !== undefined && done <= readable.length) await this.#cover(key, versions, newest);
  }

  /** The record lets a later comparison tell this version from one that a client has deleted. */
  async #leaveOut(key: string, { versionId }: SourceVersion): Promise<void> {
    const { target, signal } = this.#context;
    this.#lost.count++;
    if (Buffer.byteLength(key) > MAX_KEY_BYTES) return;
    if (this.#lost.names.length < MAX_LOST_NAMES)
      this.#lost.names.push(`${this.#ref.bucket}/${key}`);
    const args = { ...this.#ref, key, versionId, state: 'open' } as const;
    await target.om.call('recordImportGap', args, { signal });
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
  async #resume(entry: SourceKey, ids: readonly string[]): Promise<number> {
    const { target, signal } = this.#context;
    const stored = (await storedVersions(target.om, this.#ref, entry, signal)).map(
      ({ versionId: id }) => (id === NULL_VERSION || isImportedVersionId(id) ? id : STAND_IN),
    );
    if (stored.reverse().every((id, at) => id === ids[at])) return stored.length;
    await discardImport(target.om, { ...this.#ref, key: entry.key });
    return 0;
  }

  /** The OM aborts an upload that is left over when the import ends or resumes. */
  async #copyVersion(key: string, described: Described): Promise<void> {
    const { target, signal, onProgress } = this.#context;
    const { versionId, modifiedNs, encryption } = described.version;
    const ref = { ...this.#ref, key };
    let countedBytes = 0;
    const onBytes = (bytes: number): void => {
      countedBytes += bytes;
      onProgress({ bytes });
    };
    try {
      const written = await this.#writer.write(described, { ref, encryption, onBytes });
      const args = { ...ref, versionId, modifiedMs: millisecondsOf(modifiedNs), ...written };
      await target.om.call('importVersion', { ...args, ...described.fields }, { signal });
    } catch (error) {
      onProgress({ bytes: -countedBytes });
      throw error;
    }
  }
}
