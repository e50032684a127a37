export const BUCKET = 'chaos';
/** Below `BLOCK_BYTES`, so that full blocks get files of their own. */
export const PACKED_BYTES = 256 * 1024;
export const BLOCK_BYTES = 288 * 1024;
/** Of leases and open keys. The end of a run waits for both to expire. */
export const EXPIRY_MS = 16_000;
export const GRACE_MS = 8000;
/** For anything that must happen in the end. It costs nothing unless the run fails. */
export const WAIT_MS = 120_000;

/** Small and short enough that a minute sees containers close, repairs, compaction and expiry. */
export const NODE_SETTINGS: readonly string[] = [
  `transfer.blockBytes=${BLOCK_BYTES}`,
  `transfer.packedBytes=${PACKED_BYTES}`,
  `om.leaseMs=${EXPIRY_MS}`,
  `om.openKeyMs=${EXPIRY_MS}`,
  `om.deletionGraceMs=${GRACE_MS}`,
  'om.minPartBytes=0',
  'scm.heartbeatMs=500',
  'scm.silentAfterMs=3000',
  'scm.staleAfterMs=7000',
  'scm.deadAfterMs=12000',
  'scm.closeTimeoutMs=3000',
  'scm.syncRetryMs=300',
  'scm.trimDelayMs=1000',
  'scm.pipelinesPerNode=2',
  'scm.containersPerPipeline=1',
  'scm.containerBytes=4000000',
  'scm.minFreeBytes=1000000',
  'datanode.diskCheckMs=500',
  'datanode.packBytes=262144',
  'datanode.compactionDelayMs=500',
  'datanode.scrubIntervalMs=20000',
];
