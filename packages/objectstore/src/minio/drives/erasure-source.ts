/**
 * The drives of MinIO's erasure format, which a single drive has too since 2022. A key is a folder
 * with an `xl.meta` on each drive of one erasure set. Its versions can lie in several pools.
 */
import { counted } from '../../model/text.js';
import { asUnreadable, type Report } from '../report.js';
import {
  entriesOf,
  entriesOfAll,
  findSmallFile,
  foldersIn,
  oddityOf,
  type SmallFile,
  statsOf,
} from './files.js';
import type { Hashes } from './hashes.js';
import { type Copy, judgeVersions, type Verdict } from './quorum.js';
import { asLabelled, type Holder, isMislabelled, isProvedByShards, readPart } from './shards.js';
import {
  type Source,
  type SourceBucket,
  type SourceKey,
  type SourcePart,
  type SourceVersion,
  unknownVersion,
} from './source.js';
import { type Listing, type Visit, walkTree } from './tree-walk.js';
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
/** Of the metadata of one key on all drives. Keys with more are read one at a time. */
const LARGE_KEY_BYTES = 4 * 1024 * 1024;

type MetaFile = SmallFile & { readonly isJson: boolean };
/** The metadata files of one key, before they are read. */
type MetaFiles = ReadonlyMap<Drive, MetaFile | Error | undefined>;

/** What the drives have at one path. */
interface Found {
  readonly versions: SourceVersion[];
  readonly remnants: Extract<Verdict, { why: string }>[];
  readonly dataFolders: Set<string>;
  hasMetadata: boolean;
  readonly heldBytes: number;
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

  async buckets(report: Report): Promise<SourceBucket[]> {
    const buckets: SourceBucket[] = [];
    for (const name of await foldersIn(this.#roots)) {
      const stats = await this.#onEachDrive(({ path }) => statsOf(`${path}/${name}`));
      const exists = this.#sets.some(({ drives }) => {
        const voters = drives.filter((one) => !one.isHealing).length;
        return 2 * drives.filter((one) => stats.get(one)).length >= Math.max(1, voters);
      });
      if (exists) {
        const times = [...stats.values()].flatMap((one) => one?.mtimeMs ?? []);
        buckets.push({ name, createdMs: Math.min(...times) });
      } else if (!name.startsWith('.') && name !== 'lost+found') {
        const text = 'too few drives have this folder, so it is no bucket at MinIO either';
        report({ kind: 'note', subject: name, text });
      }
    }
    return buckets;
  }

  keys(folder: string, report: Report): AsyncIterable<SourceKey | undefined> {
    return walkTree(this.#list(folder, folder, undefined, report));
  }

  async versions(path: string): Promise<readonly SourceVersion[]> {
    return (await this.#find(path, await this.#locate(path))).versions;
  }

  async #onEachDrive<Result>(read: (drive: Drive) => Promise<Result>): Promise<Map<Drive, Result>> {
    const drives = this.#sets.flatMap((set) => set.drives);
    return new Map(await Promise.all(drives.map(async (one) => [one, await read(one)] as const)));
  }

  /**
   * A key's folder can hold further keys, as with `a` and `a/b`. `dataFolders` is undefined in a
   * folder that has no metadata.
   */
  async *#list(
    top: string,
    path: string,
    dataFolders: ReadonlySet<string> | undefined,
    report: Report,
  ): Listing<SourceKey> {
    const folders = this.#roots.map((root) => `${root}/${path}`);
    for await (const entry of entriesOfAll(folders)) {
      const { name } = entry;
      const subject = `${path}/${name}`;
      const oddity = await oddityOf(entry, folders);
      if (oddity !== undefined) {
        report({ kind: 'left-out', subject, text: oddity });
      } else if (!entry.isDirectory()) {
        if (OWN_FILE.test(name) && path !== top) continue;
        const text = 'MinIO has not written this file, and does not serve it. Store it with `put`';
        report({ kind: 'note', subject, text });
      } else if (!dataFolders?.has(name)) {
        const mayBeData = dataFolders === undefined && DATA_FOLDER.test(name);
        yield () => this.#visit(top, subject, mayBeData, report);
      }
    }
  }

  async #visit(
    top: string,
    path: string,
    mayBeData: boolean,
    report: Report,
  ): ReturnType<Visit<SourceKey>> {
    const files = await this.#locate(path);
    const read = async () => {
      const found = await this.#find(path, files);
      if (mayBeData && !found.hasMetadata && (await this.#hasParts(path))) {
        const text = 'it has data and no xl.meta, so MinIO does not serve it either';
        report({ kind: 'note', subject: path.slice(0, path.lastIndexOf('/')), text });
      }
      const dataFolders = found.hasMetadata ? found.dataFolders : undefined;
      const children = this.#list(top, path, dataFolders, report);
      return { item: keyOf(top, path, found, report), children };
    };
    return sizeOf(files) > LARGE_KEY_BYTES ? read : await read();
  }

  async #hasParts(path: string): Promise<boolean> {
    const isPart = async (root: string): Promise<boolean> => {
      for await (const entry of entriesOf(`${root}/${path}`)) {
        return entry.isFile() && entry.name.startsWith('part.');
      }
      return false;
    };
    return (await Promise.all(this.#roots.map(isPart))).includes(true);
  }

  #locate(path: string): Promise<MetaFiles> {
    return this.#onEachDrive((drive) => findMetaFile(`${drive.path}/${path}`).catch(asUnreadable));
  }

  async #find(path: string, files: MetaFiles): Promise<Found> {
    const contents = await this.#onEachDrive(async (drive) => {
      const file = files.get(drive);
      if (file === undefined || file instanceof Error) return file;
      const parse = (bytes: Buffer) =>
        file.isJson ? parseXlJson(bytes) : parseXlMeta(bytes, this.#hashes);
      return await file.read().then(parse).catch(asUnreadable);
    });
    const found: Found = {
      versions: [],
      remnants: [],
      dataFolders: new Set(),
      hasMetadata: false,
      heldBytes: sizeOf(files),
    };
    for (const set of this.#sets) this.#findIn(set, path, contents, found);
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

  #findIn(
    { size, drives }: ErasureSet,
    path: string,
    contents: ReadonlyMap<Drive, DriveVersion[] | Error | undefined>,
    found: Found,
  ): void {
    const copies: Copy[] = [];
    const failures: string[] = [];
    let unknown = size - drives.length;
    for (const drive of drives) {
      const { position } = drive;
      const folder = `${drive.path}/${path}`;
      const versions = contents.get(drive);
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

  #versionOf(verdict: Verdict): SourceVersion {
    const { versionId, modifiedNs, isMarker, size, metadata, parts } = verdict.version;
    const copies = verdict.kind === 'exists' ? verdict.copies : [];
    const hashes = this.#hashes;
    const holders = async () => (await Promise.all(copies.map(holderOf))).flat();
    const hasWrongLabel = copies.some(
      ({ position, version: { erasure } }) => erasure && isMislabelled({ position, erasure }),
    );
    async function* readByLabels(part: SourcePart): AsyncGenerator<Uint8Array> {
      yield* readPart((await holders()).map(asLabelled), part, hashes);
    }
    return {
      versionId,
      modifiedNs,
      isMarker,
      size,
      metadata,
      parts,
      problem: verdict.kind === 'exists' ? undefined : verdict.why,
      hasChecksums: true,
      readByLabels: hasWrongLabel ? readByLabels : undefined,
      isProvedByDrives: async (signal) => isProvedByShards(await holders(), parts, hashes, signal),
      async *read(part) {
        yield* readPart(await holders(), part, hashes);
      },
    };
  }
}

async function findMetaFile(folder: string): Promise<MetaFile | undefined> {
  const meta = await findSmallFile(`${folder}/xl.meta`, MAX_META_BYTES);
  const file = meta ?? (await findSmallFile(`${folder}/xl.json`, MAX_META_BYTES));
  return file && { size: file.size, read: file.read, isJson: meta === undefined };
}

function sizeOf(files: MetaFiles): number {
  let bytes = 0;
  for (const file of files.values()) if (!(file instanceof Error)) bytes += file?.size ?? 0;
  return bytes;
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

async function holderOf({ folder, position, version }: Copy): Promise<Holder[]> {
  const { erasure, inline, metadata, parts } = version;
  if (erasure?.distribution[position] === undefined) return [];
  if (erasure.fileSums !== undefined) {
    // The parts of an `xl.json` move into this folder when the key gets another version.
    const hasMoved = (await statsOf(`${folder}/legacy/part.${parts[0]?.number}`))?.isFile();
    return [
      { folder, position, erasure: { ...erasure, dataFolder: hasMoved ? 'legacy' : '' }, inline },
    ];
  }
  // A null version that was overwritten may have left its inline shard behind.
  const isInFile =
    inline !== undefined &&
    !metadata.has('x-minio-internal-inline-data') &&
    erasure.dataFolder !== '' &&
    (await statsOf(`${folder}/${erasure.dataFolder}`)) !== undefined;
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
