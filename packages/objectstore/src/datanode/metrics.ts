import { counter, defineMetrics, gauge, type Instruments, timer } from 'kontiki';

export const DATANODE_METRICS = defineMetrics({
  application: 'objectstore',
  component: 'datanode',
  description: 'Blocks and containers of a datanode',
  metrics: {
    written: counter('Bytes of blocks that were written by clients', { unit: 'bytes' }),
    read: counter('Bytes of blocks that were sent to readers', { unit: 'bytes' }),
    blockCommits: counter('Applied commits of blocks'),
    blocksDeleted: counter('Deleted blocks'),
    refusedWrites: counter('Writes that a leader refused'),
    failedReads: counter('Read requests that failed'),
    corruptions: counter('Times that a container was found corrupt'),
    fetched: counter('Bytes that were missed and fetched from another member', { unit: 'bytes' }),
    copied: counter('Bytes copied from other replicas', { unit: 'bytes' }),
    moved: counter('Bytes of containers that were moved to another disk', { unit: 'bytes' }),
    scrubbed: counter('Bytes verified by the scrubber', { unit: 'bytes' }),
    compactions: counter('Pack files that were compacted or removed'),
    packWrites: timer('Writes of a batch of small blocks, with their fsync'),
    containers: gauge('Container replicas'),
    pipelines: gauge('Pipelines with this member'),
    failedDisks: gauge('Disks that cannot be used'),
    diskState: gauge('1 for each disk, with the labels path and state'),
    absent: gauge('Size of the containers that are absent, until they are rebuilt', {
      unit: 'bytes',
    }),
    used: gauge('Size of all blocks', { unit: 'bytes' }),
    dead: gauge('Space that deleted blocks still take in packs', { unit: 'bytes' }),
    free: gauge('Space that blocks may still use', { unit: 'bytes' }),
    unverified: gauge('Age of the oldest verification of a container', { unit: 'milliseconds' }),
    pending: gauge('Leader: size of the unanswered writes of all pipelines', { unit: 'bytes' }),
  },
});

export type DatanodeMetrics = Instruments<typeof DATANODE_METRICS.metrics>;
