import type { LogEntry } from '../../proto/wire/types.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import { FileWindow } from '../../storage/log/file-window.js';
import { parseSegmentName, type SegmentName } from '../../storage/log/segment-format.js';
import { type ScanEnd, SegmentScanner } from '../../storage/log/segment-reader.js';
import {
  acknowledgedBytesOf,
  readSyncFailureMarker,
  SYNC_FAILURE_MARKER,
} from '../../storage/log/sync-failure-marker.js';
import { basename, dirname, join } from '../../storage/paths.js';

export interface ReadSegmentOptions {
  readonly fs: VirtualFileSystem;
  /** Called for each entry in order. The entry's bytes are valid only during the call. */
  readonly onEntry: (entry: LogEntry, recordBytes: number) => void;
}

/** The result of reading a segment file. */
export interface ReadSegment extends ScanEnd {
  readonly name: SegmentName;
  readonly fileBytes: number;
}

/**
 * Reads one segment file without modifying it. Rejects with StorageCorruptedError if the name is
 * not a segment name, or on corruption that no policy tolerates.
 */
export async function readSegment(path: string, options: ReadSegmentOptions): Promise<ReadSegment> {
  const { fs, onEntry } = options;
  const name = parseSegmentName(basename(path));
  if (name === undefined) throw new StorageCorruptedError(path, undefined, 'no segment file');
  const directory = dirname(path);
  const isMarked = await fs.exists(join(directory, SYNC_FAILURE_MARKER));
  const marker = isMarked ? await readSyncFailureMarker(fs, directory) : undefined;
  const file = await fs.open(path, 'r');
  try {
    const fileBytes = await file.size();
    const scanner = new SegmentScanner(new FileWindow(file, fileBytes), {
      path,
      name,
      acknowledgedBytes: acknowledgedBytesOf(name.name, marker),
      onEntry,
      // The commit index is unknown here, so any tail that looks torn is treated as torn.
      knownCommitIndex: () => -1,
    });
    return { ...(await scanner.scan()), name, fileBytes };
  } finally {
    await file.close();
  }
}
