import { counter, defineMetrics, gauge, type Instruments, timer } from '../definition.js';

/** The log of a group (spec: metrics 5). */
export const LOG_METRICS = defineMetrics({
  application: 'ratis',
  component: 'log_worker',
  description: 'Raft log',
  metrics: {
    metadataLogEntryCount: counter('Metadata entries that were committed'),
    configLogEntryCount: counter('Configuration entries that were committed'),
    stateMachineLogEntryCount: counter('State machine entries that were committed'),
    flushTime: timer('Duration of a flush, including state machine data'),
    flushCount: counter('Flushes'),
    syncTime: timer('Duration of writing entries and fsyncing the file'),
    dataQueueSize: gauge('Tasks in the queue of the log writer'),
    workerQueueSize: gauge('Entries waiting to be flushed'),
    syncBatchSize: gauge('Entries in the last flush'),
    cacheHitCount: counter('Entries that were read from the cache'),
    cacheMissCount: counter('Entries that had to be read from the disk'),
    closedSegmentsNum: gauge('Closed segments that have entries in the cache'),
    closedSegmentsSizeInBytes: gauge('Size of all closed segments', { unit: 'bytes' }),
    openSegmentSizeInBytes: gauge('Size of the open segment', { unit: 'bytes' }),
    appendEntryLatency: timer('From the append of an entry until it is durable'),
    enqueuedTime: timer('Time that entries spent in the queue before they were written'),
    queueingDelay: timer('Time that appends were blocked because the queue was full'),
    '<task>ExecutionTime': timer(
      'Duration of a file task: writelog, startlogsegment, finalizelogsegment, truncatelog or ' +
        'purgelog',
      { exportAs: 'taskExecutionTime' },
    ),
    appendEntryCount: counter('Entries that were appended'),
    purgeLog: timer('Purges of entries that a snapshot covers'),
    numStateMachineDataWriteTimeout: counter('Writes of state machine data that timed out'),
    numStateMachineDataReadTimeout: counter('Reads of state machine data that timed out'),
    readEntryLatency: timer('Reading entries from a segment file'),
    segmentLoadLatency: timer('Loading a segment at startup'),
  },
});

export type LogMetrics = Instruments<typeof LOG_METRICS.metrics>;
