import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { joinPath } from '../paths.js';

/** Beside the segments: the open one has bytes that the system has given up to write. */
export const SYNC_FAILURE_MARKER = 'log-sync-failed';

/** Behind its last successful sync, nothing in this file was ever acknowledged. */
export interface SyncFailureMarker {
  readonly fileName: string;
  readonly durableBytes: number;
}

/**
 * Needs to outlive this process only: a loss of power takes the unwritten bytes, too. The line has
 * an end, so that a part of it says nothing wrong.
 */
export async function writeSyncFailureMarker(
  fs: VirtualFileSystem,
  directory: string,
  { fileName, durableBytes }: SyncFailureMarker,
): Promise<void> {
  const file = await fs.open(joinPath(directory, SYNC_FAILURE_MARKER), 'w');
  try {
    await file.writev([new TextEncoder().encode(`${fileName} ${durableBytes}\n`)], 0);
  } finally {
    await file.close();
  }
}

/** Where the acknowledged part of a file ends, if there is more; else undefined. */
export function acknowledgedBytesOf(
  fileName: string,
  givenUp: SyncFailureMarker | undefined,
): number | undefined {
  return givenUp?.fileName === fileName ? givenUp.durableBytes : undefined;
}

/** Undefined when the mark does not say it. */
export async function readSyncFailureMarker(
  fs: VirtualFileSystem,
  directory: string,
): Promise<SyncFailureMarker | undefined> {
  const text = new TextDecoder().decode(
    await fs.readFile(joinPath(directory, SYNC_FAILURE_MARKER)),
  );
  const [, fileName, bytes] = /^(\w+) (\d+)\n$/.exec(text) ?? [];
  return fileName === undefined ? undefined : { fileName, durableBytes: Number(bytes) };
}
