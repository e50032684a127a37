import { InvalidArgumentError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { MetricRegistry } from '../../metrics/metric-registry.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { toStorageError } from '../errors.js';
import type {
  LogDataStore,
  OpenedLog,
  RaftLogConfig,
  RaftLogListener,
  RaftStorage,
} from '../types.js';
import { DataSync } from './data-sync.js';
import { EndMarker } from './end-marker.js';
import { EntryReader } from './entry-reader.js';
import { loadSegments } from './load-segments.js';
import { LogMeter } from './log-meter.js';
import { LogWriter } from './log-writer.js';
import { SegmentedRaftLog } from './raft-log.js';
import { SegmentCache } from './segment-cache.js';
import { SegmentWriter } from './segment-writer.js';

/** Record framing: the write buffer must hold the largest entry plus this (spec: storage 6.3). */
const WRITE_BUFFER_MARGIN_BYTES = 8;

export interface OpenLogOptions {
  readonly storage: Pick<RaftStorage, 'currentDirectory'>;
  readonly config: RaftLogConfig;
  /** Undefined when the state machine has no data API. */
  readonly dataStore: LogDataStore | undefined;
  readonly listener: RaftLogListener;
  /** Index of the state machine's latest snapshot, -1 if none. */
  readonly snapshotIndex: number;
  readonly fs: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** The registry for the log's metrics, if any. */
  readonly metrics?: MetricRegistry | undefined;
}

function checkConfig(config: RaftLogConfig): void {
  if (config.asyncFlushEnabled && config.unsafeFlushEnabled) {
    throw new InvalidArgumentError('async-flush and unsafe-flush cannot both be enabled');
  }
  if (config.writeBufferSizeBytes < config.entrySizeMaxBytes + WRITE_BUFFER_MARGIN_BYTES) {
    throw new InvalidArgumentError(
      `write.buffer.size ${config.writeBufferSizeBytes} is below appender.buffer.byte-limit ` +
        `${config.entrySizeMaxBytes} + ${WRITE_BUFFER_MARGIN_BYTES}`,
    );
  }
}

/**
 * Opens the log of a division: loads the segments, repairs crash leftovers, and resumes the open
 * segment. Rejects with StorageCorruptedError on corruption, InvalidArgumentError on contradictory
 * settings, and RaftLogIOException or NoSpaceError when the disk fails; a failed attempt loses no
 * data.
 */
export async function openLog(options: OpenLogOptions): Promise<OpenedLog> {
  try {
    return await open(options);
  } catch (error) {
    const { currentDirectory } = options.storage;
    throw toStorageError(error, `the log in ${currentDirectory} cannot be opened`);
  }
}

async function open(options: OpenLogOptions): Promise<OpenedLog> {
  const { config, dataStore, fs, logger, runtime, snapshotIndex, storage } = options;
  checkConfig(config);
  const directory = storage.currentDirectory;
  const meter = new LogMeter(runtime.clock, options.metrics);
  const endMarker = new EndMarker(fs, directory, config.endMarkerEnabled === true);
  const loaded = await loadSegments({
    endMarker,
    directory,
    config,
    snapshotIndex,
    fs,
    logger,
    nowText: String(Math.floor(runtime.clock.wallTimeMs())),
    meter,
  });
  const { list } = loaded;
  const files = new SegmentWriter(fs, runtime.timers, directory, config, endMarker);
  if (list.open !== undefined) await files.resume(list.open, loaded);
  else if (loaded.hasSyncFailed) await files.removeSyncFailureMarker();
  if (list.last !== undefined && endMarker.isDue(list.last.startIndex)) {
    await fs.syncDirectory(directory);
    await endMarker.mark(list.last.startIndex);
  }
  const data = new DataSync(dataStore, config, runtime, logger, meter);
  const flushIndex = Math.max(list.lastIndex, snapshotIndex);
  const cache = new SegmentCache(config.segmentCacheNumMax, config.segmentCacheSizeMaxBytes);
  for (const entry of loaded.entries) {
    const segment = list.find(entry.index);
    if (segment !== undefined) cache.add(segment, entry);
  }
  const writer = new LogWriter({
    files,
    config,
    data,
    listener: options.listener,
    runtime,
    logger,
    flushIndex,
    meter,
  });
  meter.observe(writer, cache, list);
  const log = new SegmentedRaftLog({
    list,
    cache,
    writer,
    meter,
    reader: new EntryReader(fs, directory, runtime.timers),
    data,
    dataStore,
    config,
    snapshotIndex,
  });
  return {
    log,
    termRuns: list.termRuns(),
    configurations: loaded.configurations,
    lastMetadataCommitIndex: loaded.lastMetadataCommitIndex,
  };
}
