/** The file on each drive that says that the import has ended, and what MinIO had at that time. */
import { open, readFile, rename, writeFile } from 'node:fs/promises';
import type { Logger } from 'kontiki';
import { join } from 'kontiki/internal';
import * as v from 'valibot';
import type { StateDigest } from '../../minio/state-digest.js';
import { messageOf } from '../../model/errors.js';
import { FINISHED_FILE, STORE_FOLDER } from '../../model/minio-volume.js';
import type { FolderLook } from '../../node/startup/folder-looks.js';

/** Release 0.3.0 wrote only the first two fields. */
export interface Finished {
  readonly source?: string | undefined;
  readonly finished?: string | undefined;
  readonly state?: StateDigest | undefined;
  /** The `minioMs` of each of MinIO's drives, from before `state` was last read or confirmed. */
  readonly minioTimesMs?: readonly number[] | undefined;
  /** MinIO refused its root key, or may have. */
  readonly refusesRoot?: boolean | undefined;
}

const FINISHED = v.object({
  source: v.optional(v.string()),
  finished: v.optional(v.string()),
  state: v.optional(
    v.object({
      access: v.string(),
      buckets: v.array(v.tuple([v.string(), v.string()])),
      deferred: v.optional(v.array(v.string())),
    }),
  ),
  minioTimesMs: v.optional(v.array(v.number())),
  refusesRoot: v.optional(v.boolean()),
});
const READ_TIMEOUT_MS = 5000;

export const minioTimesOf = (looks: readonly FolderLook[]): number[] =>
  looks.flatMap(({ minioMs }) => minioMs ?? []);

/** The newest file that can be read, since the node may do without a drive that fails. */
export async function readFinished(
  looks: readonly FolderLook[],
  logger?: Logger,
): Promise<Finished> {
  const marked = looks.filter(({ importedMs }) => importedMs !== undefined);
  for (const look of marked.sort((a, b) => (b.importedMs ?? 0) - (a.importedMs ?? 0))) {
    const path = join(look.path, STORE_FOLDER, FINISHED_FILE);
    try {
      return v.parse(FINISHED, JSON.parse(await readInTime(path)));
    } catch (error) {
      logger?.log('warn', `${path} is unreadable: ${messageOf(error)}`);
    }
  }
  return {};
}

function readInTime(path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error('its drive does not reply')), READ_TIMEOUT_MS);
    void readFile(path, 'utf8')
      .then(resolve, reject)
      .then(() => clearTimeout(timer));
  });
}

/** MinIO changes the time of its folder `tmp` at each start, and with each write. */
export function hasMinioRun(looks: readonly FolderLook[], { minioTimesMs }: Finished): boolean {
  const importedMs = Math.max(...looks.map((one) => one.importedMs ?? 0));
  return minioTimesOf(looks).some((timeMs) =>
    minioTimesMs === undefined ? timeMs > importedMs : !minioTimesMs.includes(timeMs),
  );
}

export async function writeFinished(folder: string, finished: Finished): Promise<void> {
  const path = join(folder, FINISHED_FILE);
  await writeFile(`${path}.new`, `${JSON.stringify(finished)}\n`, { flush: true });
  await rename(`${path}.new`, path);
  await syncFolder(folder);
}

export async function syncFolder(folder: string): Promise<void> {
  if (process.platform === 'win32') return;
  await using directory = await open(folder);
  await directory.sync();
}
