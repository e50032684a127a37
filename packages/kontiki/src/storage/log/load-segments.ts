import { withEvent } from '../../common/log-events.js';
import type { Logger } from '../../common/logger.js';
import { commitIndexOf, configurationOf } from '../../proto/wire/index.js';
import { EntryKind, type LogEntry } from '../../proto/wire/types.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { StorageCorruptedError } from '../errors.js';
import { join } from '../paths.js';
import type { RaftLogConfig } from '../types.js';
import type { EndMarker } from './end-marker.js';
import { FileWindow } from './file-window.js';
import type { LogMeter } from './log-meter.js';
import { Segment } from './segment.js';
import { openName, parseSegmentName, type SegmentName } from './segment-format.js';
import { SegmentList } from './segment-list.js';
import { type ScanEnd, SegmentScanner } from './segment-reader.js';
import {
  acknowledgedBytesOf,
  readSyncFailureMarker,
  SYNC_FAILURE_MARKER,
  type SyncFailureMarker,
} from './sync-failure-marker.js';

export interface LoadOptions {
  readonly directory: string;
  readonly config: Pick<RaftLogConfig, 'corruptionPolicy'>;
  readonly endMarker: EndMarker;
  readonly snapshotIndex: number;
  readonly fs: VirtualFileSystem;
  readonly logger: Logger;
  /** Timestamp for the names of quarantined files; the same for all files of one startup. */
  readonly nowText: string;
  readonly meter: LogMeter;
}

export interface LoadedSegments {
  readonly list: SegmentList;
  readonly configurations: readonly RaftConfiguration[];
  readonly lastMetadataCommitIndex: number;
  /** All entries after the snapshot, or none if there are too many. */
  readonly entries: readonly LogEntry[];
  /** An fsync of the open segment failed, so some of its bytes may not be on disk. */
  readonly hasSyncFailed: boolean;
  /**
   * The open segment was not closed: the process was killed, possibly right after a failed fsync.
   */
  readonly wasKilled: boolean;
}

/**
 * Entries after the snapshot are applied immediately, so a short tail is kept in memory: rereading
 * it would dominate the startup of a server with many groups.
 */
const KEPT_BYTES = 16 << 10;

/** Orders by start index, then open before closed, then by end index (spec: storage 5.4). */
function compareNames(a: SegmentName, b: SegmentName): number {
  return a.startIndex - b.startIndex || (a.endIndex ?? -1) - (b.endIndex ?? -1);
}

/**
 * Loads all segments of a directory, and repairs what a crash may leave (spec: storage 5.4, 5.5).
 */
class SegmentLoader {
  readonly #options: LoadOptions;
  readonly #configurations: RaftConfiguration[] = [];
  #lastMetadataCommitIndex = -1;
  #entries: LogEntry[] = [];
  #keptBytes = 0;
  #directoryChanged = false;
  #hasSyncFailed = false;
  #wasKilled = false;
  #marker: SyncFailureMarker | undefined;
  /** The first corruption that the policy tolerated. */
  #corruption: StorageCorruptedError | undefined;
  /** Run only once all segments are consistent, so that a rejected log is left unchanged. */
  readonly #repairs: (() => Promise<void>)[] = [];

  constructor(options: LoadOptions) {
    this.#options = options;
  }

  async load(): Promise<LoadedSegments> {
    const { fs, directory, snapshotIndex, meter } = this.#options;
    const list = new SegmentList(snapshotIndex + 1);
    for (const name of await this.#listNames()) {
      const fromMs = meter.nowMs();
      const segment = await this.#loadFile(name);
      meter.metrics.segmentLoadLatency.record(meter.nowMs() - fromMs);
      if (segment !== undefined) this.#addTo(list, segment);
    }
    this.#checkStart(list);
    for (const repair of this.#repairs) await repair();
    await this.#renameShortLast(list);
    // The state machine is ahead of the log: nothing here is needed (spec: storage 5.4 step 4,
    // 14.6).
    if (list.last !== undefined && list.lastIndex < snapshotIndex) {
      for (const segment of list.clear(snapshotIndex + 1)) await this.#delete(segment.diskName);
    }
    if (this.#directoryChanged) await fs.syncDirectory(directory);
    return {
      list,
      configurations: this.#configurations,
      lastMetadataCommitIndex: this.#lastMetadataCommitIndex,
      entries: this.#entries,
      hasSyncFailed: this.#hasSyncFailed,
      wasKilled: this.#wasKilled,
    };
  }

  async #listNames(): Promise<SegmentName[]> {
    const { fs, directory, logger } = this.#options;
    const names: SegmentName[] = [];
    const listed = await fs.list(directory);
    await this.#options.endMarker.load(listed.map(({ name }) => name));
    for (const { name, isDirectory } of listed) {
      if (name === SYNC_FAILURE_MARKER) {
        this.#hasSyncFailed = true;
        this.#marker = await readSyncFailureMarker(fs, directory);
      }
      const parsed = isDirectory ? undefined : parseSegmentName(name);
      if (parsed === undefined) continue;
      const path = join(directory, name);
      if (parsed.endIndex !== undefined) names.push(parsed);
      else if ((await fs.stat(path)).sizeBytes === 0) {
        logger.log('warn', `deleting the empty segment file ${path}`);
        await this.#delete(name);
      } else if (name !== openName(parsed.startIndex)) {
        throw new StorageCorruptedError(path, undefined, 'not a valid name for an open segment');
      } else names.push(parsed);
    }
    return names.sort(compareNames);
  }

  async #loadFile(name: SegmentName): Promise<Segment | undefined> {
    const path = join(this.#options.directory, name.name);
    const segment = new Segment(name.startIndex);
    segment.diskName = name.name;
    const file = await this.#options.fs.open(path, 'r+');
    try {
      const sizeBytes = await file.size();
      const end = await this.#scan(new FileWindow(file, sizeBytes), path, name, segment);
      this.#applyPolicy(path, name, segment, end, sizeBytes);
      if (segment.count === 0) this.#repairs.push(() => this.#removeEmpty(name.name, end));
      else if (sizeBytes > end.totalBytes) {
        // The writer truncates the open segment once it is durable; until then, the padding records
        // the unclean shutdown.
        if (name.endIndex === undefined) this.#wasKilled = true;
        else this.#repairs.push(() => this.#truncateFile(path, end.totalBytes));
      }
    } finally {
      await file.close();
    }
    if (segment.count === 0) return undefined;
    if (name.endIndex !== undefined) segment.close();
    return segment;
  }

  async #truncateFile(path: string, sizeBytes: number): Promise<void> {
    const file = await this.#options.fs.open(path, 'r+');
    try {
      await file.truncate(sizeBytes);
      await file.sync();
    } finally {
      await file.close();
    }
  }

  #scan(window: FileWindow, path: string, name: SegmentName, segment: Segment): Promise<ScanEnd> {
    return new SegmentScanner(window, {
      path,
      acknowledgedBytes: acknowledgedBytesOf(name.name, this.#marker),
      name,
      onEntry: (entry, recordBytes) => {
        segment.add(entry.term, entry.kind, entry.hasData, recordBytes, entry.fullSizeBytes);
        this.#consume(entry);
        this.#keep(entry);
      },
      knownCommitIndex: () => this.#lastMetadataCommitIndex,
    }).scan();
  }

  #consume(entry: LogEntry): void {
    if (entry.kind === EntryKind.METADATA) this.#lastMetadataCommitIndex = commitIndexOf(entry);
    else if (entry.kind === EntryKind.CONFIGURATION) {
      this.#configurations.push(configurationOf(entry));
    }
  }

  #keep(entry: LogEntry): void {
    if (entry.index <= this.#options.snapshotIndex || this.#keptBytes > KEPT_BYTES) return;
    this.#keptBytes += entry.stored.length;
    if (this.#keptBytes > KEPT_BYTES) this.#entries = [];
    else this.#entries.push({ ...entry, stored: entry.stored.slice() });
  }

  /** Applies the corruption policy, and logs what will be truncated. */
  #applyPolicy(
    path: string,
    name: SegmentName,
    segment: Segment,
    end: ScanEnd,
    sizeBytes: number,
  ): void {
    const { logger, config } = this.#options;
    const isLost = name.endIndex !== undefined && segment.count === 0;
    const corruption =
      end.corruption ??
      (isLost ? new StorageCorruptedError(path, 0, 'it has no entries') : undefined);
    if (corruption !== undefined) {
      if (config.corruptionPolicy === 'EXCEPTION') throw corruption;
      this.#corruption ??= corruption;
      logger.log(
        'warn',
        `${corruption.message}: continuing with the ${segment.count} entries before it`,
      );
    } else if (end.isTorn) {
      const lost = sizeBytes - end.totalBytes;
      logger.log(
        'warn',
        `${path}: the last record was not written completely, truncated ${lost} bytes`,
        withEvent({ code: 'torn-record-truncated' }),
      );
    } else if (name.endIndex !== undefined && segment.endIndex < name.endIndex) {
      logger.log('warn', `${path} ends at entry ${segment.endIndex} already`);
    }
  }

  /**
   * Deletes a file without entries, or renames it if it may hold unreadable ones (spec: storage
   * 14.5).
   */
  async #removeEmpty(name: string, end: ScanEnd): Promise<void> {
    const { fs, directory, nowText, logger } = this.#options;
    if (end.corruption === undefined && !end.isTorn) return this.#delete(name);
    const aside = `damaged-${nowText}-${name}`;
    logger.log('warn', `${join(directory, name)} is set aside as ${aside}`);
    await this.#unmark(name);
    await fs.rename(join(directory, name), join(directory, aside));
    this.#directoryChanged = true;
  }

  #addTo(list: SegmentList, segment: Segment): void {
    const { directory } = this.#options;
    const path = join(directory, segment.diskName);
    if (list.open !== undefined) {
      throw new StorageCorruptedError(path, undefined, 'it follows an open segment');
    }
    if (list.last !== undefined && segment.startIndex !== list.lastIndex + 1) {
      const what = `it starts at ${segment.startIndex}, the previous one ends at ${list.lastIndex}`;
      throw this.#corruption ?? new StorageCorruptedError(path, undefined, what);
    }
    list.add(segment);
  }

  /** Fails early if there is a gap between the snapshot and the log: it could never be applied. */
  #checkStart(list: SegmentList): void {
    const { directory, snapshotIndex } = this.#options;
    const first = list.segments[0];
    if (first === undefined || first.startIndex <= snapshotIndex + 1) return;
    const covered = snapshotIndex < 0 ? 'there is no snapshot' : `the snapshot is ${snapshotIndex}`;
    const what = `the state before it is missing: it is the first segment, and ${covered}`;
    const path = join(directory, first.diskName);
    throw this.#corruption ?? new StorageCorruptedError(path, undefined, what);
  }

  /** Renames the last closed segment to match the entries that it holds (spec: storage 14.3). */
  async #renameShortLast(list: SegmentList): Promise<void> {
    const { fs, directory } = this.#options;
    const last = list.last;
    if (last === undefined || last.diskName === last.name) return;
    // The truncation may be only in the page cache, if its fsync has failed or its process was
    // killed. After a power failure, the file would then have more entries than its name says.
    const path = join(directory, last.diskName);
    await this.#truncateFile(path, (await fs.stat(path)).sizeBytes);
    await fs.rename(path, join(directory, last.name));
    last.diskName = last.name;
    this.#directoryChanged = true;
  }

  #unmark(name: string): Promise<void> {
    return this.#options.endMarker.beforeRemoving(parseSegmentName(name)?.startIndex ?? -1);
  }

  async #delete(name: string): Promise<void> {
    await this.#unmark(name);
    await this.#options.fs.unlink(join(this.#options.directory, name));
    this.#directoryChanged = true;
  }
}

export function loadSegments(options: LoadOptions): Promise<LoadedSegments> {
  return new SegmentLoader(options).load();
}
