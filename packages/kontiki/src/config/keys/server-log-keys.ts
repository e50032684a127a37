import { defineKeys } from '../key-definition.js';
import { duration, INT_MAX, int, long, size } from '../number-keys.js';
import { bool, enumeration, retryPolicyText } from '../text-keys.js';

const ZERO_OR_MORE = { min: 0 };
const ONE_OR_MORE = { min: 1 };
const INT_SIZE = { max: INT_MAX };

const LOG_KEYS = defineKeys('server log', {
  'raft.server.log.use.memory': bool(
    'false',
    'Keeps the log in memory only: for tests, and for data that may be lost.',
  ),
  'raft.server.log.queue.element-limit': int(
    '4096',
    'Maximum tasks queued for the log writer; further appends wait.',
    ONE_OR_MORE,
  ),
  'raft.server.log.queue.byte-limit': size(
    '64MB',
    'Maximum bytes queued for the log writer; further appends wait.',
    { setterMin: 1 },
  ),
  'raft.server.log.purge.gap': int(
    '1024',
    'Minimum number of purgeable entries before the log is purged again.',
    ONE_OR_MORE,
  ),
  'raft.server.log.purge.upto.snapshot.index': bool(
    'false',
    'Purges up to the snapshot index even if a peer still lacks those entries.',
  ),
  'raft.server.log.purge.preservation.log.num': long(
    '0',
    'Number of entries below the purge index that are kept.',
    ZERO_OR_MORE,
  ),
  'raft.server.log.segment.size.max': size(
    '32MB',
    'Maximum segment size; an entry that would exceed it starts a new segment. Unless set, 4MB ' +
      'for a state in a database.',
  ),
  'raft.server.log.read.lock.enabled': bool('true', 'Whether Ratis takes a lock to read the log.'),
  'raft.server.log.append-entries.compose.enabled': bool(
    'false',
    'A follower passes a batch of entries to its log only after the previous batch is on ' +
      'disk. If false, batches are passed on immediately and share fsyncs. Replies stay in ' +
      'order either way.',
    { ratisDefaultText: 'true' },
  ),
  'raft.server.log.segment.cache.num.max': int(
    '6',
    'Maximum number of closed segments whose entries are cached.',
    ZERO_OR_MORE,
  ),
  'raft.server.log.segment.cache.size.max': size(
    '200MB',
    'Maximum size of the closed segments whose entries are cached.',
  ),
  'raft.server.log.preallocated.size': size(
    '4MB',
    'Bytes preallocated each time a segment file grows.',
  ),
  'raft.server.log.write.buffer.size': size('8MB', "Size of the log's write buffer.", {
    ...INT_SIZE,
    note: 'at least raft.server.log.appender.buffer.byte-limit + 8',
  }),
  'raft.server.log.force.sync.num': int(
    '128',
    'Number of unflushed entries that forces a flush.',
    ZERO_OR_MORE,
  ),
  'raft.server.log.unsafe-flush.enabled': bool(
    'false',
    'Counts entries as flushed before they are on disk: a crash can lose them.',
    { range: 'true | false; not together with raft.server.log.async-flush.enabled' },
  ),
  'kontiki.server.log.end-marker.enabled': bool(
    'false',
    'Names the last segment in a file, and refuses to start if that segment was deleted or ' +
      'emptied. Leave it off if Ratis or an earlier release also opens the directory.',
  ),
  'raft.server.log.async-flush.enabled': bool(
    'false',
    'Flushes concurrently with writing further entries.',
    { range: 'true | false; not together with raft.server.log.unsafe-flush.enabled' },
  ),
  'raft.server.log.log-metadata.enabled': bool(
    'true',
    'Writes the commit index to the log, so that a server can recover it without its peers.',
  ),
  'raft.server.log.corruption.policy': enumeration(
    ['EXCEPTION', 'WARN_AND_RETURN'],
    'EXCEPTION',
    'EXCEPTION refuses to load a corrupt segment; WARN_AND_RETURN loads the entries before ' +
      'the corruption.',
  ),
  'raft.server.log.statemachine.data.sync': bool(
    'true',
    "The log waits for an entry's state machine data before it writes the entry. If false, a " +
      'crash may leave entries without their data; a leader that has to send such an entry ' +
      'closes the group.',
  ),
  'raft.server.log.statemachine.data.sync.timeout': duration(
    '10s',
    'How long one write of state machine data may take.',
    ONE_OR_MORE,
  ),
  'raft.server.log.statemachine.data.sync.timeout.retry': int(
    '-1',
    'How many more times to wait after a write of state machine data times out.',
    { min: -1, note: '-1 is unlimited' },
  ),
  'raft.server.log.statemachine.data.read.timeout': duration(
    '1000ms',
    'How long the state machine may take to return the data of an entry to send.',
    ONE_OR_MORE,
  ),
  'raft.server.log.statemachine.data.caching.enabled': bool(
    'false',
    "Drops state machine data from the log's cache; the state machine must be able to read " +
      'it back.',
  ),
});

const APPENDER_KEYS = defineKeys('server log appender', {
  'raft.server.log.appender.buffer.element-limit': int('0', 'Maximum entries per append request.', {
    min: 0,
    note: '0 is no limit',
  }),
  'raft.server.log.appender.buffer.byte-limit': size(
    '4MB',
    'Maximum size of the entries in one append request, and of a single entry.',
    { ...INT_SIZE, min: 1024, note: 'at least 1MB below raft.grpc.message.size.max' },
  ),
  'raft.server.log.appender.snapshot.chunk.size.max': size(
    '16MB',
    'Maximum size of a snapshot chunk; reduced if needed to fit raft.grpc.message.size.max.',
    { ...INT_SIZE, ...ONE_OR_MORE },
  ),
  'raft.server.log.appender.install.snapshot.enabled': bool(
    'true',
    'Sends snapshots to followers. If false, only notifies them that they need one.',
  ),
  'raft.server.log.appender.wait-time.min': duration(
    '0ms',
    'Minimum interval between two requests of an appender.',
    { ratisDefaultText: '1ms', note: 'at most a third of raft.server.rpc.timeout.min' },
  ),
  'raft.server.log.appender.retry.policy': retryPolicyText(
    '1ms,10, 1s,20, 5s,1000',
    'Back-off of an appender after consecutive errors.',
  ),
});

const SNAPSHOT_KEYS = defineKeys('server snapshot', {
  'raft.server.snapshot.auto.trigger.enabled': bool(
    'false',
    'Takes snapshots automatically, at either threshold below. If unset, it is true for the ' +
      'built-in state machines, which then also keep two snapshots and purge up to the newest.',
  ),
  'raft.server.snapshot.auto.trigger.threshold': long(
    '400000',
    'Number of entries applied since the last snapshot that triggers the next one.',
    ONE_OR_MORE,
  ),
  'kontiki.server.snapshot.auto.trigger.byte-threshold': size(
    '64MB',
    'Bytes of log applied since the last snapshot that trigger the next one. If that snapshot ' +
      'is larger, its size counts instead. Unless set, 8MB for a state in a database.',
    { min: 0, note: '0 triggers by entries only' },
  ),
  'raft.server.snapshot.trigger-when-stop.enabled': bool(
    'true',
    'Takes a snapshot when the server stops. Off for typed and built-in state machines, ' +
      'unless this or raft.server.snapshot.auto.trigger.enabled is set.',
  ),
  'raft.server.snapshot.trigger-when-remove.enabled': bool(
    'true',
    'Takes a snapshot when a group is removed. Off for typed and built-in state machines, ' +
      'unless this or raft.server.snapshot.auto.trigger.enabled is set.',
  ),
  'raft.server.snapshot.creation.gap': long(
    '1024',
    'A snapshot request returns the latest snapshot if fewer entries than this were applied ' +
      'since.',
    ONE_OR_MORE,
  ),
  'raft.server.snapshot.retention.file.num': int('-1', 'Number of snapshots to keep.', {
    note: '0 or less keeps all',
  }),
});

/** Settings of the log, its appenders and snapshots. */
export const SERVER_LOG_KEYS = { ...LOG_KEYS, ...APPENDER_KEYS, ...SNAPSHOT_KEYS };
