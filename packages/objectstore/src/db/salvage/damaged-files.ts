/** Reads files around their bad sectors. */
import type { VirtualFileSystem } from 'kontiki';
import { codeOf, unlessMissing } from '../../common/files.js';
import { isDriveError, isReadOnly, isTimeout } from '../../drive/errors.js';
import { messageOf } from '../../model/errors.js';

/** A read that fails is repeated in pages, and a page that fails in sectors. */
const RETRY_BYTES = [4096, 512];

/**
 * Whether a drive has failed to deliver bytes, by this error or its cause. A denied access or a
 * timeout says nothing about the bytes, and must not make a restore do without them.
 */
export function isUnreadable(error: unknown): boolean {
  if (!(error instanceof Error) || isReadOnly(error) || isTimeout(error)) return false;
  // Another program has ended the host that was reading.
  if ('isKilled' in error && error.isKilled === true) return false;
  if (codeOf(error) === 'LEVEL_IO_ERROR') return /Input\/output error/.test(error.message);
  return isDriveError(error) || isUnreadable(error.cause);
}

export class DamagedFiles {
  readonly fs: VirtualFileSystem;
  /** The first thing that was found wrong with each file, as the rest of a sentence, by path. */
  readonly problems = new Map<string, string>();

  constructor(fs: VirtualFileSystem) {
    this.fs = fs;
  }

  note(path: string, problem: string): void {
    if (!this.problems.has(path)) this.problems.set(path, problem);
  }

  /** 0 for a file that is missing. */
  async sizeOf(path: string): Promise<number> {
    const found = await unlessMissing(this.fs.stat(path)).catch((error) => this.#skip(path, error));
    if (found === undefined) this.note(path, 'is missing');
    return found?.sizeBytes ?? 0;
  }

  /** Zeros stand for the bytes that cannot be read, so the caller must verify checksums. */
  async read(path: string, start: number, end: number): Promise<Buffer> {
    const bytes = Buffer.alloc(Math.max(0, end - start));
    if (bytes.length === 0) return bytes;
    const file = await unlessMissing(this.fs.open(path, 'r')).catch((one) => this.#skip(path, one));
    if (file === undefined) return bytes;
    const fill = async (from: number, to: number, [step, ...smaller]: number[]): Promise<void> => {
      const part = bytes.subarray(from - start, to - start);
      try {
        await file.read(part, from);
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        part.fill(0);
        if (step === undefined) return this.#skip(path, error);
        for (let at = from - (from % step); at < to; at += step) {
          await fill(Math.max(at, from), Math.min(at + step, to), smaller);
        }
      }
    };
    await fill(start, end, RETRY_BYTES).finally(() => file.close());
    return bytes;
  }

  async readAll(path: string): Promise<Buffer> {
    return await this.read(path, 0, await this.sizeOf(path));
  }

  /** Undefined for a folder that is missing or cannot be read. */
  async namesIn(folder: string): Promise<string[] | undefined> {
    const listing = unlessMissing(this.fs.list(folder));
    return (await listing.catch((error) => this.#skip(folder, error)))?.map(({ name }) => name);
  }

  #skip(path: string, error: unknown): undefined {
    if (!isUnreadable(error)) throw error;
    this.note(path, `cannot be read (${messageOf(error)})`);
  }
}
