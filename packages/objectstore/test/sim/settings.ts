/** Small and short enough that a run closes containers, compacts packs, snapshots and repairs. */
import type { NodeOptions, TransferSettings } from '#src/index.js';
import type { Scenario } from './scenario.js';

export const ACCESS_KEY = { id: 'SIMULATED', secret: 'simulated-secret' };
/** The length of a day in lifecycle rules. */
export const DAY_MS = 3000;
export const LIFECYCLE_INTERVAL_MS = 1500;
/** Visitors leave uploads for longer, and also return to them. */
export const ABANDONED_UPLOAD_MS = 5000;
export const TRASH_INTERVAL_MS = 1500;
/** The trash is emptied only in the runs that have this operation. */
export const TRASH_OPERATION = 'move to the trash';
export const SYNC_OPERATION = 'sync a file';
export const SNAPSHOT_OPERATION = 'use snapshots';
export const PACK_BYTES = 3000;
export const TRIM_DELAY_MS = 800;
export const CALL_TIMEOUT_MS = 4000;

/** Above the first release's limit for packs. A key between this and a full block is leased. */
const PACKED_BYTES = 258.5 * 1024;
/** Above the largest block that goes into a pack, so that full blocks get files of their own. */
const BLOCK_BYTES = 260 * 1024;

export const transferSettings = (isStreamed: boolean): Partial<TransferSettings> => ({
  blockBytes: BLOCK_BYTES,
  packedBytes: PACKED_BYTES,
  retryTimeoutMs: CALL_TIMEOUT_MS,
  writePath: isStreamed ? 'stream' : 'auto',
});

const RAFT = {
  'raft.server.log.appender.buffer.byte-limit': '300KB',
  'raft.server.log.write.buffer.size': '310KB',
  'raft.server.log.segment.size.max': '4KB',
  'raft.server.log.preallocated.size': '2KB',
  'raft.server.log.purge.gap': 4,
  'raft.server.log.purge.preservation.log.num': 10,
  'raft.server.snapshot.creation.gap': 4,
  'raft.server.snapshot.auto.trigger.threshold': 20,
};

const PIPELINE_RAFT = {
  ...RAFT,
  'raft.server.log.segment.size.max': '1KB',
  'raft.server.log.preallocated.size': '1KB',
  'raft.server.rpc.request.timeout': '3s',
  'raft.server.rpc.slowness.timeout': '5s',
  'raft.server.notification.no-leader.timeout': '5s',
  'raft.netty.dataStream.server.channel.inactive.grace-period': '3s',
  'kontiki.datastream.server.link.timeout': '4s',
};

/** With thousands of requests, these are reached as often as the small ones are in other runs. */
const CROWDED_RAFT = {
  'raft.server.log.segment.size.max': '64KB',
  'raft.server.snapshot.auto.trigger.threshold': 250,
};

const MASTER_KEY = Buffer.alloc(32, 'simulated').toString('base64');

/**
 * Whether a run has only visitors. Their objects have bytes only then, because the ledger, by which
 * the invariants excuse a lost block, knows only the blocks of the other clients.
 */
export const isCrowded = ({ clients, visitors }: Scenario): boolean =>
  clients === 0 && visitors !== undefined;

export const BAD_SECTORS = 'bad sectors in the metadata';

/** The databases of such a run have a witness, which the others can do without. */
export const hasBadSectors = ({ faults }: Scenario): boolean =>
  faults.some(({ name }) => name === BAD_SECTORS);

export const minPartBytesOf = (scenario: Scenario): number => (isCrowded(scenario) ? 40 : 0);

const THREADS = { threadCheckMs: 200, threadTimeoutMs: 1000 };

const TRASH = { trashIntervalMs: TRASH_INTERVAL_MS, trashCheckpointMs: 300 };

export function nodeSettings(scenario: Scenario): Partial<NodeOptions> {
  const { syncWrites, containerBlocks, pipelinesPerNode, scrubIntervalMs, digestIntervalMs } =
    scenario;
  const sizes = isCrowded(scenario) ? CROWDED_RAFT : {};
  const om = {
    openKeyMs: 4000,
    longLivedOpenKeyMs: 4000,
    leaseMs: 4000,
    deletionGraceMs: 700,
    maintenanceIntervalMs: 500,
    maintenanceStepRows: 40,
    lifecycleIntervalMs: LIFECYCLE_INTERVAL_MS,
    dayMs: DAY_MS,
    minPartBytes: minPartBytesOf(scenario),
    blockIdStock: 300,
    containerCacheMs: 300,
    scmTimeoutMs: 2000,
    inlineDelayMs: 300,
    maxInlineBytes: 1500,
    ...(scenario.operations.includes(TRASH_OPERATION) && TRASH),
    ...(scenario.visitors && { abandonedUploadMs: ABANDONED_UPLOAD_MS }),
    backupIntervalMs: scenario.backupIntervalMs ?? 0,
    digestIntervalMs,
  };
  const scm = {
    heartbeatMs: 500,
    silentAfterMs: 1500,
    staleAfterMs: 2500,
    deadAfterMs: 4000,
    pipelinesPerNode,
    containersPerPipeline: 1,
    containerBytes: isCrowded(scenario) ? 3_000_000 : 600_000,
    containerBlocks,
    minFreeBytes: 1_000_000,
    closeTimeoutMs: 1500,
    syncRetryMs: 200,
    trimDelayMs: TRIM_DELAY_MS,
    conversionsInAll: 4,
    idleCloseMs: 2500,
    idleCloseBytes: 1,
    unprotectedCloseMs: 1500,
    digestIntervalMs,
  };
  const datanode = {
    syncWrites,
    diskReserveBytes: 4_000_000,
    diskCheckMs: 1000,
    diskTimeoutMs: 3000,
    packBytes: isCrowded(scenario) ? 20 * PACK_BYTES : PACK_BYTES,
    compactionDelayMs: 300,
    maxOpenFiles: 8,
    portThreads: scenario.gatewayThreads ?? 0,
    threadTimeoutMs: THREADS.threadTimeoutMs / 2,
    followerCacheBytes: 4000,
    fetchTimeoutMs: 2000,
    idleBlockMs: 3000,
    scrubIntervalMs,
    reportPageReplicas: 6,
  };
  return {
    insecure: true,
    accessKey: ACCESS_KEY,
    ...(isCrowded(scenario) && { masterKeys: [MASTER_KEY] }),
    s3: { settings: { inlineBytes: 1200, minThreads: scenario.gatewayThreads ?? 0, ...THREADS } },
    om: { settings: om, raft: { ...RAFT, ...sizes } },
    scm: { settings: scm, raft: RAFT },
    datanode: { settings: datanode, raft: { ...PIPELINE_RAFT, ...sizes } },
  };
}

export const hasWindowsPaths = ({ seed }: Scenario): boolean => seed % 4 === 1;

/** With the paths as a user of the scenario's system writes them. */
export function asTyped(scenario: Scenario, options: NodeOptions): NodeOptions {
  if (!hasWindowsPaths(scenario)) return options;
  const typed = (path: string): string => path.replaceAll('/', '\\');
  const { directory, disks } = options;
  return { ...options, directory: directory && typed(directory), disks: disks?.map(typed) };
}
