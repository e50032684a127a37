/** Reads the metadata of a bucket's keys, to count them and to name those that cannot be read. */
import { hash } from 'node:crypto';
import { NULL_VERSION } from '../model/namespace.js';
import { metadataText } from './drives/quorum.js';
import { type Source, type SourceKey, type SourceVersion, UNKNOWN_ID } from './drives/source.js';
import { describeVersion } from './object-fields.js';
import { orUnreadable, type Remark, type Report } from './report.js';
import type { MinioSecrets } from './system-files.js';

export interface Amounts {
  /** Versions that are no delete markers. */
  objects: number;
  markers: number;
  bytes: number;
}

export interface BucketSurvey extends Readonly<Amounts>, Fingerprints {
  /** The versions that too few drives have. */
  readonly lost: number;
  readonly hasVersions: boolean;
  readonly hasLocks: boolean;
}

/** Sums over all keys of a bucket, which do not depend on their order. */
export interface Fingerprints {
  /** Of the versions, and of whether enough drives have each. Release 0.3.0 recorded this one. */
  readonly fingerprint: string;
  /** The same as if enough drives had every version, so a drive that returns does not change it. */
  readonly contentFingerprint: string;
}

function digestOfKey({ key, versions }: SourceKey, isAllReadable: boolean): bigint {
  const facts = versions.map((one) => {
    const isReadable = isAllReadable || !one.problem;
    return `${one.versionId} ${one.modifiedNs} ${one.size} ${isReadable}${metadataText(one)}`;
  });
  return BigInt(`0x${hash('md5', `${key}\0${facts.join()}`)}`);
}

export class FingerprintSums {
  #exact = 0n;
  #ofContent = 0n;

  add(entry: SourceKey): void {
    const exact = digestOfKey(entry, false);
    this.#exact += exact;
    this.#ofContent += entry.versions.some((one) => one.problem) ? digestOfKey(entry, true) : exact;
  }

  get result(): Fingerprints {
    return {
      fingerprint: this.#exact.toString(16),
      contentFingerprint: this.#ofContent.toString(16),
    };
  }
}

export async function* keysOf(
  source: Source,
  folder: string,
  report: Report,
  signal: AbortSignal,
): AsyncGenerator<SourceKey> {
  for await (const key of source.keys(folder, report)) {
    signal.throwIfAborted();
    if (key !== undefined) yield key;
  }
}

export function remarkOn(
  bucket: string,
  key: string,
  { versionId }: SourceVersion,
): Pick<Remark, 'subject' | 'versionId'> {
  return { subject: `${bucket}/${key}`, ...(versionId !== UNKNOWN_ID && { versionId }) };
}

export async function surveyBucket(
  source: Source,
  bucket: string,
  context: { report: Report; secrets: MinioSecrets; signal: AbortSignal; onKey(): void },
): Promise<BucketSurvey> {
  const { report, secrets, signal } = context;
  const sums = new FingerprintSums();
  const found = { objects: 0, markers: 0, bytes: 0, lost: 0, hasVersions: false, hasLocks: false };
  for await (const entry of keysOf(source, bucket, report, signal)) {
    sums.add(entry);
    for (const version of entry.versions) {
      const about = remarkOn(bucket, entry.key, version);
      const described = orUnreadable(() =>
        describeVersion({ bucket, key: entry.key }, version, secrets.masterKeys),
      );
      const hasId = about.versionId !== undefined && about.versionId !== NULL_VERSION;
      found.hasVersions ||= hasId || version.isMarker || entry.versions.length > 1;
      if (described instanceof Error) {
        if (version.problem !== undefined) found.lost++;
        report({ kind: 'left-out', ...about, text: described.message });
        continue;
      }
      found[version.isMarker ? 'markers' : 'objects']++;
      found.bytes += described.version.size;
      found.hasLocks ||= described.fields.lock !== undefined;
      if (described.dropped.length > 0) {
        const text = `it comes without its metadata ${described.dropped.join(', ')}`;
        report({ kind: 'note', ...about, text });
      }
    }
    context.onKey();
  }
  return { ...found, ...sums.result };
}
