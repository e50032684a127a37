/**
 * Files that only take up space, and go when their drive is full (spec: O-88c). The reserve of a
 * disk binds the node's own blocks and no other program, and even a start must write.
 */
import type { Runtime } from 'kontiki';
import { namesIn, writeFile } from '../common/files.js';
import type { Root } from './trees.js';

const BALLAST_FOLDER = 'kontiki.ballast';

const MIB = 1024 * 1024;
/** The size on all but small file systems. */
const MAX_BYTES = 32 * MIB;
const MAX_FILES = 64;
/** A node that lives for a moment on a drive with this much space is spared the writes. */
const AMPLE_BYTES = 4096 * MIB;
const AMPLE_FOR_MS = 600_000;

const NO_LIMIT = { total: Number.POSITIVE_INFINITY, free: Number.POSITIVE_INFINITY };

/** Its size on a drive, and the room that this has. */
interface Measure {
  readonly bytes: number;
  readonly files: number;
  readonly fits: boolean;
  readonly isAmple: boolean;
}

export class Ballast {
  /** What is left of the drive is only for deletions. */
  isShort = false;
  readonly #runtime: Pick<Runtime, 'clock' | 'random'>;
  readonly #sinceMs: number;

  constructor(runtime: Pick<Runtime, 'clock' | 'random'>) {
    this.#runtime = runtime;
    this.#sinceMs = runtime.clock.nowMs();
  }

  /** Removes it if the drive has less space left than it takes. Writes nothing. */
  async dropIfFull({ fs, path }: Root): Promise<Measure> {
    const { totalBytes, availableBytes, inodes = NO_LIMIT } = await fs.space(path);
    const bytes = Math.min(MAX_BYTES, Math.floor(totalBytes / 32));
    const files = Math.min(MAX_FILES, Math.max(2, Math.floor(inodes.total / 64)));
    const room = Math.min(availableBytes / bytes, inodes.free / files);
    this.isShort = availableBytes < 2 * bytes;
    if (room < 2) await fs.removeTree(`${path}/${BALLAST_FOLDER}`);
    return { bytes, files, fits: room >= 3, isAmple: availableBytes > AMPLE_BYTES };
  }

  /** Also makes it, or what an earlier attempt has left out. */
  async adjust({ fs, path }: Root, signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#runtime;
    const { bytes, files, fits, isAmple } = await this.dropIfFull({ fs, path });
    if (!fits || (isAmple && clock.nowMs() - this.#sinceMs < AMPLE_FOR_MS)) return;
    const folder = `${path}/${BALLAST_FOLDER}`;
    // The folder takes an inode too.
    const [present, wanted] = [(await namesIn(fs, folder)).length, files - 1];
    if (present >= wanted) return;
    if (!(await fs.exists(folder))) await fs.mkdir(folder, { recursive: false });
    // A file system may compress zeros.
    const content = random.bytes(Math.floor(bytes / files));
    for (let number = present; number < wanted && !signal.aborted; number++) {
      await writeFile(fs, `${folder}/${number}`, (append) => append(content));
    }
  }
}
