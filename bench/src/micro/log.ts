import { type LogEntry, nodeFileSystem, nodeRuntime, type RaftStorage } from 'kontiki';
import {
  createStateMachineEntry,
  openLog,
  openStorage,
  type RaftLog,
  type RaftLogConfig,
} from 'kontiki/internal';
import type { MicroMeasurement } from './measurement.js';

const MEBIBYTE = 1 << 20;
const SILENT = { isEnabled: () => false, log: () => undefined };

const CONFIG: RaftLogConfig = {
  segmentSizeMaxBytes: 32 * MEBIBYTE,
  preallocatedSizeBytes: 4 * MEBIBYTE,
  writeBufferSizeBytes: 8 * MEBIBYTE,
  segmentCacheNumMax: 6,
  segmentCacheSizeMaxBytes: 200 * MEBIBYTE,
  queueElementLimit: 4096,
  queueByteLimitBytes: 64 * MEBIBYTE,
  entrySizeMaxBytes: 4 * MEBIBYTE,
  corruptionPolicy: 'EXCEPTION',
  purgeGap: 1024,
  purgePreservationLogNum: 0,
  stateMachineDataSync: true,
  stateMachineDataSyncTimeoutMs: 10_000,
  stateMachineDataSyncTimeoutRetry: -1,
  stateMachineDataReadTimeoutMs: 1000,
  stateMachineDataCachingEnabled: false,
  asyncFlushEnabled: false,
  unsafeFlushEnabled: false,
};

interface LogAppendOptions {
  readonly directory: string;
  readonly durationMs: number;
  readonly entryBytes: number;
  /** Entries that are appended and not yet durable. */
  readonly inFlight: number;
}

/** Keeps a log busy, and counts what became durable. */
class AppendLoad {
  readonly #options: LogAppendOptions;
  readonly #logData: Uint8Array;
  readonly #clientId = new Uint8Array(16).fill(1);
  flushedIndex = -1;

  constructor(options: LogAppendOptions) {
    this.#options = options;
    this.#logData = new Uint8Array(options.entryBytes).fill(0x5a);
  }

  /** Resolves with the log when the time is over and everything is durable. */
  async run(storage: RaftStorage): Promise<RaftLog> {
    const endMs = performance.now() + this.#options.durationMs;
    let finish: (error?: Error) => void = () => undefined;
    const finished = new Promise<void>((resolve, reject) => {
      finish = (error) => (error === undefined ? resolve() : reject(error));
    });
    const { log } = await openLog({
      storage,
      config: { ...CONFIG, queueElementLimit: this.#options.inFlight },
      dataStore: undefined,
      snapshotIndex: -1,
      fs: nodeFileSystem(),
      runtime: nodeRuntime(),
      logger: SILENT,
      listener: {
        onFlushed: ({ index }) => {
          this.flushedIndex = index;
          log.setPositions({ appliedIndex: index, snapshotIndex: -1, followerNextIndices: [] });
          if (performance.now() < endMs) this.#fill(log);
          else if (log.pendingEntries === 0) finish();
        },
        onFailed: (error) => finish(error),
      },
    });
    this.#fill(log);
    await finished;
    return log;
  }

  #fill(log: RaftLog): void {
    const entries: LogEntry[] = [];
    const last = this.flushedIndex + this.#options.inFlight;
    for (let index = log.lastIndex + 1; index <= last; index++) {
      entries.push(
        createStateMachineEntry({
          term: 1,
          index,
          logData: this.#logData,
          data: undefined,
          type: 0,
          clientId: this.#clientId,
          callId: index,
        }),
      );
    }
    log.append(entries, 0);
  }
}

/** Appends to a new log for a while. Returns the entries that became durable per second. */
async function appendRate(options: LogAppendOptions): Promise<number> {
  const fs = nodeFileSystem();
  const storage = await openStorage({
    volumes: [options.directory],
    groupUuid: crypto.randomUUID(),
    startupOption: 'FORMAT',
    freeSpaceMinBytes: 0,
    fs,
    runtime: nodeRuntime(),
    logger: SILENT,
  });
  const load = new AppendLoad(options);
  const start = performance.now();
  const log = await load.run(storage);
  const elapsedMs = performance.now() - start;
  await log.close();
  await storage.close();
  await fs.removeTree(storage.rootDirectory);
  return ((load.flushedIndex + 1) * 1000) / elapsedMs;
}

/** The segmented log, with small and large entries. */
export async function measureLog(
  directory: string,
  durationMs: number,
): Promise<MicroMeasurement[]> {
  const small = await appendRate({ directory, durationMs, entryBytes: 128, inFlight: 256 });
  const large = await appendRate({ directory, durationMs, entryBytes: MEBIBYTE, inFlight: 8 });
  return [
    { name: 'log-128', unit: 'entries/s', value: small },
    { name: `log-${MEBIBYTE}`, unit: 'entries/s', value: large },
  ];
}
