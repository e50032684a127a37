/** What the drives of a MinIO hold, in either of its formats. */
import { MINIO_FOLDER } from '../../model/minio-volume.js';
import type { KmsEncryption } from '../../model/namespace.js';
import { type Report, unreadable } from '../report.js';

/** Of a file of settings, such as a policy. */
const MAX_SYSTEM_FILE_BYTES = 16 * 1024 * 1024;

export interface SourcePart {
  readonly number: number;
  readonly size: number;
  /** Before MinIO compressed it. */
  readonly plainSize?: number;
}

/** What a drive says about one version of a key. */
export interface VersionFacts {
  /** A UUID, or `null`. */
  readonly versionId: string;
  readonly modifiedNs: bigint;
  readonly isMarker: boolean;
  readonly size: number;
  /** By lower-case name, with MinIO's own entries. Each character of a value is one byte. */
  readonly metadata: ReadonlyMap<string, string>;
  readonly parts: readonly SourcePart[];
}

export interface SourceVersion extends VersionFacts {
  /** Why the drives cannot give it, if their metadata shows that already. */
  readonly problem?: string | undefined;
  /** Whether `read` verifies the bytes. */
  readonly hasChecksums: boolean;
  /** The ETag of the plain bytes, if MinIO has sealed it. Clients may see another. */
  readonly plainEtag?: string | undefined;
  /** Present if `read` decrypts. */
  readonly encryption?: { readonly kms?: KmsEncryption };
  /** Present if a drive names another shard than it has. It reads as release 0.3.0 did. */
  readonly readByLabels?: SourceVersion['read'] | undefined;
  /** Whether the drives prove, without the ETag, that `read` yields what MinIO has stored. */
  isProvedByDrives?(signal: AbortSignal): Promise<boolean>;
  /** Yields exactly the bytes of a part, or throws. */
  read(part: SourcePart): AsyncIterable<Uint8Array>;
}

export interface SourceKey {
  readonly key: string;
  /** Oldest first, and at least one. */
  readonly versions: readonly SourceVersion[];
  /** The memory that it holds. */
  readonly heldBytes: number;
}

export interface SourceBucket {
  readonly name: string;
  readonly createdMs: number;
}

export interface Source {
  /** MinIO's id of the deployment. */
  readonly id: string;
  /** Such as `4 drives in 1 erasure set`. */
  readonly description: string;
  /** With the missing ones. */
  readonly driveCount: number;
  readonly missingDrives: number;
  /** The folders that MinIO takes for buckets, sorted, with the times of the folders. */
  buckets(report: Report): Promise<SourceBucket[]>;
  /**
   * The keys below a folder of the drives, in any order. For each folder that is no key it yields
   * `undefined`, so that the caller can stop at any time.
   */
  keys(folder: string, report: Report): AsyncIterable<SourceKey | undefined>;
  /** The versions of the key at this path, oldest first. */
  versions(path: string): Promise<readonly SourceVersion[]>;
}

export const UNKNOWN_ID = 'unknown';

/** Stands for whatever unreadable metadata describes. That may be the newest version. */
export function unknownVersion(problem: string): SourceVersion {
  return {
    versionId: UNKNOWN_ID,
    modifiedNs: 2n ** 80n,
    isMarker: false,
    size: 0,
    metadata: new Map(),
    parts: [],
    problem,
    hasChecksums: false,
    read() {
      throw unreadable(problem);
    },
  };
}

/** Reads one of MinIO's own files, by its path below `.minio.sys`. Undefined if there is none. */
export async function readSystemFile(source: Source, path: string): Promise<Buffer | undefined> {
  const version = (await source.versions(`${MINIO_FOLDER}/${path}`)).at(-1);
  if (version?.problem !== undefined) throw unreadable(version.problem);
  if (version === undefined || version.isMarker) return undefined;
  if (version.size > MAX_SYSTEM_FILE_BYTES) {
    throw unreadable(`it has more than ${MAX_SYSTEM_FILE_BYTES} bytes`);
  }
  const chunks: Uint8Array[] = [];
  for (const part of version.parts) for await (const one of version.read(part)) chunks.push(one);
  return Buffer.concat(chunks);
}
