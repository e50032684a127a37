import type { RaftStorage, VirtualFileSystem } from 'kontiki';

const SEGMENT_START = /^log_(?:inprogress_(\d+)|(\d+)-\d+)$/;

export interface LogStart {
  /** The first entry that the Raft log can replay. A database must have all earlier ones. */
  readonly index: number;
  /** A snapshot has replaced the whole log, so `index` is only a lower bound. */
  readonly isEmptied: boolean;
}

/** Reads the start of a log that is not open yet. */
export async function logStartOf(
  fileSystem: VirtualFileSystem,
  storage: Pick<RaftStorage, 'currentDirectory' | 'readConfiguration'>,
): Promise<LogStart> {
  const starts = (await fileSystem.list(storage.currentDirectory)).flatMap(({ name }) => {
    const [, open, closed] = SEGMENT_START.exec(name) ?? [];
    const start = open ?? closed;
    return start === undefined ? [] : [Number(start)];
  });
  if (starts.length > 0)
    return { index: starts.reduce((a, b) => Math.min(a, b)), isEmptied: false };
  const isEmptied = ((await storage.readConfiguration())?.configuration.index ?? -1) >= 0;
  return { index: isEmptied ? 1 : 0, isEmptied };
}
