import type { LogEntry } from '../../proto/wire/types.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import type { StorageCorruptedError } from '../errors.js';
import { join } from '../paths.js';
import { findLostEnd } from './end-marker.js';
import { FileWindow } from './file-window.js';
import { parseSegmentName } from './segment-format.js';
import { SegmentScanner } from './segment-reader.js';
import {
  acknowledgedBytesOf,
  readSyncFailureMarker,
  SYNC_FAILURE_MARKER,
} from './sync-failure-marker.js';

/** The result of scanning a log from its first entry up to the first corruption. */
export interface SegmentsScan {
  readonly entries: number;
  readonly corruption: StorageCorruptedError | undefined;
}

/**
 * Reads all segments in a group's directory without changing anything, even where a server would
 * repair crash leftovers. An entry's bytes are valid only during `onEntry`. Rejects with the file
 * system's error. Closed segments that end before `from` are not read, except for the last one.
 */
export async function scanSegments(
  fs: VirtualFileSystem,
  groupDirectory: string,
  onEntry?: (entry: LogEntry) => void,
  from = 0,
): Promise<SegmentsScan> {
  const directory = join(groupDirectory, 'current');
  const listed = await fs.list(directory);
  const isMarked = listed.some(({ name }) => name === SYNC_FAILURE_MARKER);
  const marker = isMarked ? await readSyncFailureMarker(fs, directory) : undefined;
  const names = listed
    .map(({ name, isDirectory }) => (isDirectory ? undefined : parseSegmentName(name)))
    .filter((name) => name !== undefined)
    .sort((a, b) => a.startIndex - b.startIndex);
  let entries = 0;
  const isNeeded = (_: unknown, n: number): boolean =>
    (names[n + 1]?.startIndex ?? from + 1) > from;
  for (const name of names.filter(isNeeded)) {
    const path = join(directory, name.name);
    const file = await fs.open(path, 'r');
    try {
      const { corruption } = await new SegmentScanner(new FileWindow(file, await file.size()), {
        path,
        name,
        acknowledgedBytes: acknowledgedBytesOf(name.name, marker),
        onEntry: (entry) => {
          entries++;
          onEntry?.(entry);
        },
        knownCommitIndex: () => -1,
      }).scan();
      if (corruption !== undefined) return { entries, corruption };
    } finally {
      await file.close();
    }
  }
  const all = listed.map(({ name }) => name);
  return { entries, corruption: await findLostEnd(fs, directory, all) };
}
