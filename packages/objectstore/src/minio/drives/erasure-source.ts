/**
 * The drives of MinIO's erasure format, which a single drive has too since 2022. A key is a folder
 * with an `xl.meta` on each drive of one erasure set. Its versions can lie in several pools.
 */
import { counted } from '../../model/text.js';
import { orUnreadable, type Report } from '../report.js';
import { entriesOf, entriesOfAll, oddityOf, readSmallFile, statsOf } from './files.js';
import type { Hashes } from './hashes.js';
import { type Copy, judgeVersions, type Verdict } from './quorum.js';
import { type Holder, isMislabelled, isProvedByShards, readPart } from './shards.js';
import { type Source, type SourceKey, type SourceVersion, unknownVersion } from './source.js';
import { type DriveVersion, MAX_META_BYTES, parseXlJson, parseXlMeta } from './xl-meta.js';

export interface Drive {
  readonly path: string;
  /** Its position in its erasure set according to `format.json`, from 0. */
  readonly position: number;
  /** It has replaced another, and MinIO has not filled it yet. */
  readonly isHealing: boolean;
}

export interface ErasureSet {
  /** With the drives that are missing. */
  readonly size: number;
  readonly drives: readonly Drive[];
}

/** Ends the name of the folder of a key that ends with a slash. */
const DIRECTORY_SUFFIX = /__XLDIR__$/;
const OWN_FILE = /^(xl\.meta(\.bkp)?|xl\.json|part\.\d+)$/;
const DATA_FOLDER = /^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|legacy)$/;

/** What the drives have at one path. */
interface Found {
  readonly versions: SourceVersion[];
  readonly remnants: Extract<Verdict, { why: string }>[];
  readonly dataFolders: Set<string>;
  hasMetadata: boolean;
  heldBytes: number;
}

export class ErasureSource implements Source {
  readonly id: string;
  readonly description: string;
  readonly driveCount: number;
  readonly missingDrives: number;
  readonly #sets: readonly ErasureSet[];
  readonly #roots: readonly string[];
  readonly #hashes: Hashes;

  constructor(id: string, sets: readonly ErasureSet[], hashes: Hashes) {
    this.id = id;
    this.#sets = sets;
    this.#roots = sets.flatMap(({ drives }) => drives.map(({ path }) => path));
    this.#hashes = hashes;
    const all = sets.reduce((sum, { size }) => sum + size, 0);
    this.driveCount = all;
    this.missingDrives = all - this.#roots.length;
    const drives = `${this.missingDrives > 0 ? `${this.#roots.length} of ` : ''}${all} drives`;
    this.description =
      all === 1 ? '1 drive' : `${drives} in ${counted(sets.length, 'erasure set')}`;
  }

  buckets(report: Report): { name: string; createdMs: number }[] {
    const names = [...entriesOfAll(this.#roots)]
      .filter((entry) => entry.isDirectory() || entry.isSymbolicLink())
      .map(({ name }) => name);
    return [...new Set(names)].sort().flatMap((name) => {
      const statsOn = ({ path }: Drive) => statsOf(`${path}/${name}`) ?? [];
      const exists = this.#sets.some(({ drives }) => {
        const voters = drives.filter((one) => !one.isHealing).length;
        return 2 * drives.flatMap(statsOn).length >= Math.max(1, voters);
      });
      const times = this.#sets.flatMap(({ drives }) => drives.flatMap(statsOn));
      if (exists) return { name, createdMs: Math.min(...times.map(({ mtimeMs }) => mtimeMs)) };
      if (name.startsWith('.') || name === 'lost+found') return [];
      const text = 'too few drives have this folder, so it is no bucket at MinIO either';
      report({ kind: 'note', subject: name, text });
      return [];
    });
  }

  keys(folder: string, report: Report): Iterable<SourceKey | undefined> {
    return this.#walk(folder, folder, undefined, report);
  }

  versions(path: string): readonly SourceVersion[] {
    return this.#find(path).versions;
  }

  /** A key's folder can hold further keys, as with `a` and `a/b`. */
  *#walk(
    top: string,
    path: string,
    found: Found | undefined,
    report: Report,
  ): Generator<SourceKey | undefined> {
    const folders = this.#roots.map((root) => `${root}/${path}`);
    for (const entry of entriesOfAll(folders)) {
      const { name } = entry;
      const subject = `${path}/${name}`;
      const oddity = oddityOf(entry, folders);
      if (oddity !== undefined) {
        report({ kind: 'left-out', subject, text: oddity });
      } else if (!entry.isDirectory()) {
        if (OWN_FILE.test(name) && path !== top) continue;
        const text = 'MinIO has not written this file, and does not serve it. Store it with `put`';
        report({ kind: 'note', subject, text });
      } else if (!found?.dataFolders.has(name)) {
        const child = this.#find(subject);
        if (!child.hasMetadata && !found?.hasMetadata && this.#hasParts(subject, name)) {
          const text = 'it has data and no xl.meta, so MinIO does not serve it either';
          report({ kind: 'note', subject: path, text });
        }
        yield keyOf(top, subject, child, report);
        yield* this.#walk(top, subject, child, report);
      }
    }
  }

  #hasParts(path: string, name: string): boolean {
    const isPart = (root: string): boolean => {
      for (const entry of entriesOf(`${root}/${path}`)) {
        return entry.isFile() && entry.name.startsWith('part.');
      }
      return false;
    };
    return DATA_FOLDER.test(name) && this.#roots.some(isPart);
  }

  #find(path: string): Found {
    const found: Found = {
      versions: [],
      remnants: [],
      dataFolders: new Set(),
      hasMetadata: false,
      heldBytes: 0,
    };
    for (const set of this.#sets) this.#findIn(set, path, found);
    // While MinIO moves a version to another pool, both have it.
    const byId = new Map<string, SourceVersion>();
    for (const version of found.versions.reverse().sort(byAge)) {
      const other = byId.get(version.versionId);
      if (other?.modifiedNs === version.modifiedNs && other.problem === undefined) continue;
      byId.delete(version.versionId);
      byId.set(version.versionId, version);
    }
    return { ...found, versions: [...byId.values()] };
  }

  #findIn({ size, drives }: ErasureSet, path: string, found: Found): void {
    const copies: Copy[] = [];
    const failures: string[] = [];
    let unknown = size - drives.length;
    for (const drive of drives) {
      const { position } = drive;
      const folder = `${drive.path}/${path}`;
      const versions = orUnreadable(() => this.#read(folder, found));
      if (versions instanceof Error) failures.push(`${folder}: ${versions.message}`);
      else for (const version of versions ?? []) copies.push({ folder, position, version });
      if (versions instanceof Error || drive.isHealing) unknown++;
      if (versions !== undefined) found.hasMetadata = true;
    }
    for (const { version } of copies) found.dataFolders.add(version.erasure?.dataFolder ?? '');
    for (const verdict of judgeVersions(copies, size, unknown)) {
      if (isDeleted(verdict.version)) continue;
      if (verdict.kind === 'remnant') found.remnants.push(verdict);
      else found.versions.push(this.#versionOf(verdict));
    }
    // So many drives cannot tell that a version may exist which no other drive has.
    if (failures.length > 0 && 2 * unknown > size) {
      found.versions.push(unknownVersion(`its metadata is unreadable (${failures[0]})`));
    }
  }

  #read(folder: string, found: Found): DriveVersion[] | undefined {
    const file = readSmallFile(`${folder}/xl.meta`, MAX_META_BYTES);
    found.heldBytes += file?.length ?? 0;
    if (file !== undefined) return parseXlMeta(file, this.#hashes);
    const json = readSmallFile(`${folder}/xl.json`, MAX_META_BYTES);
    return json && parseXlJson(json);
  }

  #versionOf(verdict: Verdict): SourceVersion {
    const { versionId, modifiedNs, isMarker, size, metadata, parts } = verdict.version;
    const copies = verdict.kind === 'exists' ? verdict.copies : [];
    return {
      versionId,
      modifiedNs,
      isMarker,
      size,
      metadata,
      parts,
      problem: verdict.kind === 'exists' ? undefined : verdict.why,
      hasChecksums: true,
      hasMislabelledShards: copies.some(
        ({ position, version: { erasure } }) =>
          erasure !== undefined && isMislabelled({ position, erasure }),
      ),
      isProvedByDrives: (signal) =>
        isProvedByShards(copies.flatMap(holderOf), parts, this.#hashes, signal),
      read: (part) => readPart(copies.flatMap(holderOf), part, this.#hashes),
    };
  }
}

function keyOf(top: string, path: string, found: Found, report: Report): SourceKey | undefined {
  const subject = path.replace(DIRECTORY_SUFFIX, '/');
  const { versions, heldBytes } = found;
  for (const { version, why } of found.remnants) {
    const text = `${why}: MinIO has deleted it or never stored it, and does not serve it`;
    report({ kind: 'note', subject, versionId: version.versionId, text });
  }
  const key = subject.slice(top.length + 1);
  return versions.length === 0 ? undefined : { key, versions, heldBytes };
}

function holderOf({ folder, position, version }: Copy): Holder[] {
  const { erasure, inline, metadata, parts } = version;
  if (erasure?.distribution[position] === undefined) return [];
  if (erasure.fileSums !== undefined) {
    // The parts of an `xl.json` move into this folder when the key gets another version.
    const hasMoved = statsOf(`${folder}/legacy/part.${parts[0]?.number}`)?.isFile();
    return [
      { folder, position, erasure: { ...erasure, dataFolder: hasMoved ? 'legacy' : '' }, inline },
    ];
  }
  // A null version that was overwritten may have left its inline shard behind.
  const isInFile =
    inline !== undefined &&
    !metadata.has('x-minio-internal-inline-data') &&
    erasure.dataFolder !== '' &&
    statsOf(`${folder}/${erasure.dataFolder}`) !== undefined;
  return [{ folder, position, erasure, inline: isInFile ? undefined : inline }];
}

/** MinIO keeps these entries until it has told a tier or a replica of the deletion. */
function isDeleted({ metadata }: DriveVersion): boolean {
  return (
    metadata.has('x-minio-internal-free-version') ||
    /PENDING|FAILED|COMPLETE/.test(
      metadata.get('x-minio-internal-purgestatus') ?? metadata.get('purgestatus') ?? '',
    )
  );
}

const byAge = (a: SourceVersion, b: SourceVersion): number => Number(a.modifiedNs - b.modifiedNs);
