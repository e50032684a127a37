import { defineKeys } from '../key-definition.js';
import { double, duration, durationOr, fallbackTo, int, size } from '../number-keys.js';
import { bool, enumeration, optionalPath, paths } from '../text-keys.js';

const POOL = { min: 0, max: 65_536, note: '0 is unlimited for a growing pool' };
const POSITIVE = { positive: true };
/** A timeout of 0 would expire immediately. */
const ONE_MS_OR_MORE = { min: 1 };
const MEBIBYTE = 1024 * 1024;

/** Storage, life cycle and work queues of a server. */
const GENERAL_KEYS = defineKeys('server', {
  'raft.server.storage.dir': paths(
    '/tmp/raft-server/',
    'Storage roots; each group has a directory, named by its UUID, in one of them.',
  ),
  'raft.server.storage.free-space.min': size(
    '0MB',
    'New groups are not placed in a storage root with less usable space than this.',
  ),
  'raft.server.removed.groups.dir': optionalPath(
    'Where the directory of a removed group is moved if it is kept. When not set: ' +
      '`removed-groups` in its storage root.',
    { ratisDefaultText: '/tmp/raft-server/removed-groups/' },
  ),
  'raft.server.sleep.deviation.threshold': duration(
    '300ms',
    'A timer that fires later than this counts as a process pause.',
    { min: 20, note: 'shorter timer delays are normal' },
  ),
  'raft.server.close.threshold': duration(
    '60s',
    'A process pause longer than this closes the server with a ProcessPausedError. A node of ' +
      'startNode has no such limit unless this is set.',
    { note: 'longer than raft.server.sleep.deviation.threshold' },
  ),
  'raft.server.staging.catchup.gap': int(
    '1000',
    'A new peer has caught up when it lacks at most this many committed entries.',
    { min: 0 },
  ),
  'raft.server.staging.timeout': durationOr(
    fallbackTo('raft.server.rpc.timeout.max', 3),
    'A membership change fails if a new peer does not respond for this long.',
    ONE_MS_OR_MORE,
  ),
  'raft.server.threadpool.proxy.cached': bool(
    'true',
    'Starts and closes any number of groups concurrently.',
  ),
  'raft.server.threadpool.proxy.size': int(
    '0',
    'Maximum groups started or closed concurrently.',
    POOL,
  ),
  'raft.server.threadpool.server.cached': bool(
    'true',
    'Handles any number of requests from peers concurrently.',
  ),
  'raft.server.threadpool.server.size': int(
    '0',
    'Maximum requests from peers handled concurrently.',
    POOL,
  ),
  'raft.server.threadpool.client.cached': bool(
    'true',
    'Handles any number of client requests concurrently.',
  ),
  'raft.server.threadpool.client.size': int(
    '0',
    'Maximum client requests handled concurrently.',
    POOL,
  ),
});

/** Reads, writes and watches. */
const REQUEST_KEYS = defineKeys('server', {
  'raft.server.read.option': enumeration(
    ['DEFAULT', 'LINEARIZABLE'],
    'LINEARIZABLE',
    'LINEARIZABLE confirms leadership before a read, on any member; DEFAULT reads from the ' +
      'leader without confirming.',
    { ratisDefaultText: 'DEFAULT' },
  ),
  'raft.server.read.timeout': duration(
    '10s',
    'How long a linearizable read waits until its index is applied.',
    POSITIVE,
  ),
  'raft.server.read.leader.lease.enabled': bool(
    'false',
    'A leader with a valid lease serves linearizable reads without a heartbeat round.',
  ),
  'raft.server.read.leader.lease.timeout.ratio': double(
    '0.9',
    'Length of a lease as a fraction of raft.server.rpc.timeout.min.',
    { min: 0, max: 1, note: 'above 0 where it is used' },
  ),
  'raft.server.read.leader.heartbeat-check.enabled': bool(
    'true',
    'Confirms leadership with a quorum before a read. If false, a deposed leader can serve ' +
      'stale data.',
  ),
  'raft.server.read.read-after-write-consistent.write-index-cache.expiry-time': duration(
    '60s',
    "How long a client's last write is remembered for its read-after-write requests.",
    { ...ONE_MS_OR_MORE, note: 'should be longer than raft.server.read.timeout' },
  ),
  'raft.server.read.read-index.type': enumeration(
    ['COMMIT_INDEX', 'APPLIED_INDEX', 'REPLIED_INDEX'],
    'COMMIT_INDEX',
    "Which of the leader's indices a read waits for.",
  ),
  'raft.server.read.read-index.replied-index.batch-interval': duration(
    '10ms',
    'With REPLIED_INDEX: interval at which held replies are sent and that index advances.',
  ),
  'raft.server.write.element-limit': int(
    '4096',
    'Maximum pending writes on a leader; more are rejected.',
    {
      min: 1,
    },
  ),
  'raft.server.write.byte-limit': size(
    '64MB',
    "Maximum size of a leader's pending writes, in whole MiB; more are rejected. A larger " +
      'write is accepted when no other write is pending.',
    { min: MEBIBYTE, setterMin: 1 },
  ),
  'raft.server.write.follower.gap.ratio.max': double(
    '-1',
    'Delays commits while a follower lags by more than this fraction of the write element limit.',
    { max: 1, note: '-1 is off, otherwise above 0' },
  ),
  'raft.server.watch.element-limit': int(
    '65536',
    'Maximum pending watches per replication level; more are rejected.',
    { min: 1 },
  ),
  'raft.server.watch.timeout': duration('10s', 'How long a watch may be pending.', {
    positive: true,
    note: 'a multiple of raft.server.watch.timeout.denomination',
  }),
  'raft.server.watch.timeout.denomination': duration(
    '1s',
    'Watch arrival times are rounded up to a multiple of this, so that watches share timers.',
    POSITIVE,
  ),
});

/** Elections, server-to-server calls, the retry cache and notifications. */
const ELECTION_KEYS = defineKeys('server', {
  'raft.server.rpc.timeout.min': duration(
    '150ms',
    'Minimum election timeout; the heartbeat interval is half of it.',
    ONE_MS_OR_MORE,
  ),
  'raft.server.rpc.timeout.max': duration('300ms', 'Maximum election timeout.', {
    note: 'at least raft.server.rpc.timeout.min',
  }),
  'raft.server.rpc.first-election.timeout.min': durationOr(
    fallbackTo('raft.server.rpc.timeout.min'),
    'Minimum timeout of the first election after startup; 0 suits a single-member group.',
  ),
  'raft.server.rpc.first-election.timeout.max': durationOr(
    fallbackTo('raft.server.rpc.timeout.max'),
    'Maximum timeout of the first election after startup.',
    { note: 'at least raft.server.rpc.first-election.timeout.min' },
  ),
  'raft.server.rpc.request.timeout': duration(
    '3000ms',
    'Timeout of calls to other servers, and the default timeout of a leadership transfer.',
    ONE_MS_OR_MORE,
  ),
  'raft.server.rpc.sleep.time': duration(
    '25ms',
    'Delay of a non-streaming appender after a failed call.',
  ),
  'raft.server.rpc.slowness.timeout': duration(
    '60s',
    "A follower that is silent for longer is reported to the leader's state machine.",
  ),
  'raft.server.retrycache.expirytime': duration(
    '60s',
    'How long the reply to a write stays in the retry cache; with 0, a retried write is ' +
      'applied again.',
    { note: "longer than a client's total retry time" },
  ),
  'raft.server.retrycache.statistics.expirytime': duration(
    '100ms',
    'How long computed retry cache statistics are reused.',
  ),
  'raft.server.notification.no-leader.timeout': duration(
    '60s',
    'The state machine is notified each time no leader has been known for this long.',
  ),
  'raft.server.leaderelection.leader.step-down.wait-time': duration(
    '10s',
    'How long a leader that lost its quorum waits before it starts an election.',
  ),
  'raft.server.leaderelection.pre-vote': bool(
    'true',
    'Runs a pre-vote, so that a candidate raises its term only if a quorum would vote for it.',
  ),
  'raft.server.leaderelection.member.majority-add': bool(
    'false',
    'Allows a single membership change to add or replace a majority.',
  ),
});

/** Server settings, except those of the log, snapshots, data streams and transports. */
export const SERVER_KEYS = { ...GENERAL_KEYS, ...REQUEST_KEYS, ...ELECTION_KEYS };
