import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { join } from '../paths.js';

/** A file next to the segments, which records that an fsync of the open segment failed. */
export const SYNC_FAILURE_MARKER = 'log-sync-failed';

/** Nothing in `fileName` after its last successful fsync, `durableBytes`, was acknowledged. */
export interface SyncFailureMarker {
  readonly fileName: string;
  readonly durableBytes: number;
}

/**
 * The marker only needs to outlive this process: a power failure also discards the unwritten bytes.
 * It ends with a newline, so that a partial write cannot be misread.
 */
export async function writeSyncFailureMarker(
  fs: VirtualFileSystem,
  directory: string,
  { fileName, durableBytes }: SyncFailureMarker,
): Promise<void> {
  const file = await fs.open(join(directory, SYNC_FAILURE_MARKER), 'w');
  try {
    await file.writev([new TextEncoder().encode(`${fileName} ${durableBytes}\n`)], 0);
  } finally {
    await file.close();
  }
}

/** The end of the acknowledged part of a file, if the marker names that file. */
export function acknowledgedBytesOf(
  fileName: string,
  marker: SyncFailureMarker | undefined,
): number | undefined {
  return marker?.fileName === fileName ? marker.durableBytes : undefined;
}

/** Undefined when the marker is incomplete. */
export async function readSyncFailureMarker(
  fs: VirtualFileSystem,
  directory: string,
): Promise<SyncFailureMarker | undefined> {
  const text = new TextDecoder().decode(await fs.readFile(join(directory, SYNC_FAILURE_MARKER)));
  const [, fileName, bytes] = /^(\w+) (\d+)\n$/.exec(text) ?? [];
  return fileName === undefined ? undefined : { fileName, durableBytes: Number(bytes) };
}
