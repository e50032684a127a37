import { messageOf } from '../../common/errors.js';
import { StorageCorruptedError, UnsupportedFormatError } from '../../storage/errors.js';
import type { FileVersion, Piece } from './file-version.js';

/** One file of a table, as a snapshot holds it. */
interface SavedFile {
  readonly path: string;
  readonly id: number;
  readonly closed: boolean;
  readonly pieces: readonly Piece[];
}

const FORMAT = 1;

/** All versions of all files: for each path the applied version, and those of unapplied writes. */
export class FileTable {
  /** Ascending by id. */
  readonly #byPath = new Map<string, FileVersion[]>();
  /** Found at start and not confirmed yet. */
  readonly #uncertain = new Set<FileVersion>();
  /** The uncertain versions, plus some resolved since; descending by id when `#isSorted`. */
  #found: FileVersion[] = [];
  #isSorted = true;

  clear(): void {
    this.#byPath.clear();
    this.#uncertain.clear();
    this.#found = [];
  }

  /** Versions of a path, ascending by id. `add` and `remove` change the array. */
  versionsOf(path: string): readonly FileVersion[] {
    return this.#byPath.get(path) ?? [];
  }

  /** The version that readers see. */
  applied(path: string): FileVersion | undefined {
    return this.versionsOf(path).find((version) => version.isApplied);
  }

  find(path: string, id: number): FileVersion | undefined {
    const versions = this.versionsOf(path);
    const version = versions[positionOf(versions, id)];
    return version?.id === id ? version : undefined;
  }

  *all(): IterableIterator<FileVersion> {
    for (const versions of this.#byPath.values()) yield* versions;
  }

  add(version: FileVersion): void {
    const versions = this.#byPath.get(version.path) ?? [];
    versions.splice(positionOf(versions, version.id + 1), 0, version);
    this.#byPath.set(version.path, versions);
    if (version.isCertain) return;
    this.#uncertain.add(version);
    this.#found.push(version);
    this.#isSorted = false;
  }

  remove(version: FileVersion): void {
    const versions = this.#byPath.get(version.path) ?? [];
    const at = versions.indexOf(version, positionOf(versions, version.id));
    if (at >= 0) versions.splice(at, 1);
    if (versions.length === 0) this.#byPath.delete(version.path);
    this.#uncertain.delete(version);
  }

  /** Marks a version as applied, once the write that created it is. */
  confirm(version: FileVersion): void {
    version.isCertain = true;
    version.isApplied = true;
    this.#uncertain.delete(version);
  }

  /**
   * Removes and returns the versions found at start-up that no write created, given that everything
   * before `index` is applied.
   */
  takeStale(index: number): FileVersion[] {
    const stale: FileVersion[] = [];
    if (!this.#isSorted) this.#found.sort((a, b) => b.id - a.id);
    this.#isSorted = true;
    while ((this.#found.at(-1)?.id ?? index) < index) {
      const oldest = this.#found.pop();
      if (oldest === undefined || !this.#uncertain.has(oldest)) continue;
      this.remove(oldest);
      stale.push(oldest);
    }
    return stale;
  }

  /** The applied version of each file, in creation order, which is the same on every server. */
  get allApplied(): FileVersion[] {
    const applied = [...this.all()].filter((version) => version.isApplied);
    return applied.sort((a, b) => a.id - b.id);
  }

  /** The applied files, as bytes. */
  encode(): Uint8Array {
    const files = this.allApplied.map(
      ({ path, id, isClosed, pieces }): SavedFile => ({ path, id, closed: isClosed, pieces }),
    );
    return new TextEncoder().encode(JSON.stringify({ format: FORMAT, files }));
  }

  /**
   * Loads the applied files from `encode`'s output. Throws StorageCorruptedError for invalid bytes,
   * and UnsupportedFormatError for an unknown version.
   */
  decode(bytes: Uint8Array, make: (path: string, id: number) => FileVersion): void {
    for (const saved of parseSavedFiles(bytes)) {
      const version = make(saved.path, saved.id);
      for (const piece of saved.pieces) version.addPiece(piece);
      version.isClosed = saved.closed;
      this.add(version);
      this.confirm(version);
    }
  }
}

/** Where the first version with at least this id is, or would be. */
function positionOf(versions: readonly FileVersion[], id: number): number {
  let low = 0;
  let high = versions.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((versions[middle]?.id ?? id) < id) low = middle + 1;
    else high = middle;
  }
  return low;
}

function parseSavedFiles(bytes: Uint8Array): SavedFile[] {
  let saved: unknown;
  try {
    saved = JSON.parse(new TextDecoder().decode(bytes));
  } catch (error) {
    throw new StorageCorruptedError('file store snapshot', undefined, messageOf(error), error);
  }
  const format = (saved as { format?: unknown } | null)?.format;
  if (typeof format === 'number' && format !== FORMAT) {
    throw new UnsupportedFormatError('the file store snapshot', format, FORMAT);
  }
  if (!isSavedTable(saved)) {
    throw new StorageCorruptedError('file store snapshot', undefined, 'it is not a file table');
  }
  return saved.files;
}

function isSavedTable(saved: unknown): saved is { files: SavedFile[] } {
  if (typeof saved !== 'object' || saved === null) return false;
  const { format, files } = saved as { format?: unknown; files?: unknown };
  return format === FORMAT && Array.isArray(files) && files.every(isSavedFile);
}

function isSavedFile(file: unknown): file is SavedFile {
  if (typeof file !== 'object' || file === null) return false;
  const { path, id, closed, pieces } = file as Record<keyof SavedFile, unknown>;
  return (
    typeof path === 'string' &&
    Number.isSafeInteger(id) &&
    typeof closed === 'boolean' &&
    Array.isArray(pieces) &&
    pieces.every((piece) => Array.isArray(piece) && piece.every(Number.isSafeInteger))
  );
}
