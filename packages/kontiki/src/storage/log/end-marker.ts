/**
 * A log whose last segment was deleted looks like a shorter one, and its server would forget
 * entries that it has acknowledged. An empty file therefore names the last segment. It gets that
 * name after the segment's first entries are durable, and it is durably gone before that segment is
 * removed.
 */
import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { StorageCorruptedError } from '../errors.js';
import { join } from '../paths.js';
import { parseSegmentName } from './segment-format.js';

const NAME = /^last-segment\.(\d+)$/;
const nameOf = (startIndex: number): string => `last-segment.${startIndex}`;

const markedIn = (names: readonly string[]): number[] =>
  names.flatMap((name) => NAME.exec(name)?.[1] ?? []).map(Number);

/** The error, if a marker among the `names` of a directory outlives its segment. */
export async function findLostEnd(
  fs: VirtualFileSystem,
  directory: string,
  names: readonly string[],
): Promise<StorageCorruptedError | undefined> {
  const marked = Math.max(-1, ...markedIn(names));
  if (marked < 0) return undefined;
  for (const name of names) {
    if ((parseSegmentName(name)?.startIndex ?? -1) < marked) continue;
    if ((await fs.stat(join(directory, name))).sizeBytes > 0) return undefined;
  }
  const what = `the segment that starts at entry ${marked} was deleted or emptied`;
  return new StorageCorruptedError(join(directory, nameOf(marked)), undefined, what);
}

export class EndMarker {
  readonly #fs: VirtualFileSystem;
  readonly #directory: string;
  readonly #isEnabled: boolean;
  #marked: number[] = [];

  constructor(fs: VirtualFileSystem, directory: string, isEnabled: boolean) {
    this.#fs = fs;
    this.#directory = directory;
    this.#isEnabled = isEnabled;
  }

  /** Rejects if the last segment is lost. A marker that is not wanted any more is removed. */
  async load(names: readonly string[]): Promise<void> {
    this.#marked = markedIn(names);
    if (!this.#isEnabled) return await this.beforeRemoving(Number.POSITIVE_INFINITY);
    const error = await findLostEnd(this.#fs, this.#directory, names);
    if (error !== undefined) throw error;
  }

  isDue(startIndex: number): boolean {
    return this.#isEnabled && !this.#marked.includes(startIndex);
  }

  /** The name and the first entries of that segment must be durable. */
  async mark(startIndex: number): Promise<void> {
    const path = join(this.#directory, nameOf(startIndex));
    const earlier = this.#marked.pop();
    if (earlier === undefined) await (await this.#fs.open(path, 'w')).close();
    else await this.#fs.rename(join(this.#directory, nameOf(earlier)), path);
    this.#marked.push(startIndex);
    // An earlier name must not come back after the segment that it names is removed.
    await this.#fs.syncDirectory(this.#directory);
  }

  async beforeRemoving(startIndex: number): Promise<void> {
    if (!this.#marked.some((marked) => marked <= startIndex)) return;
    for (const marked of this.#marked) {
      await this.#fs.unlink(join(this.#directory, nameOf(marked))).catch((error) => {
        // An earlier attempt has removed it, and failed to sync the directory.
        if (systemCodeOf(error) !== 'ENOENT') throw error;
      });
    }
    await this.#fs.syncDirectory(this.#directory);
    this.#marked = [];
  }
}
