import { LOG_LEVELS } from '../../common/logger.js';
import { defineKeys } from '../key-definition.js';
import { duration, int, size } from '../number-keys.js';
import { enumeration, list, optionalList, optionalText } from '../text-keys.js';

const CERTIFICATE_NAMES = 'names, separated by commas; `*` matches any characters';
const WHO = 'Common or alternative names of the certificates that may ';
const UNLESS_SET =
  'When not set: with mutual TLS, any certificate valid for a TLS server; without it, anyone.';

/** Settings that Ratis does not have. */
export const KONTIKI_KEYS = defineKeys('kontiki', {
  'kontiki.access.peers': optionalList(
    CERTIFICATE_NAMES,
    `${WHO}join groups as peers; anything but \`*\` needs mutual TLS. ${UNLESS_SET}`,
  ),
  'kontiki.access.clients': list(
    CERTIFICATE_NAMES,
    `${WHO}read and write; anything but \`*\` needs mutual TLS.`,
    '*',
  ),
  'kontiki.access.administrators': optionalList(
    CERTIFICATE_NAMES,
    `${WHO}inspect and change groups with the shell and other tools; anything but \`*\` ` +
      `needs mutual TLS. ${UNLESS_SET}`,
  ),
  'kontiki.server.close.timeout': duration(
    '60s',
    'How long closing a group waits for pending state machine calls to settle. An ' +
      'unresponsive disk gets 5 s more.',
    { positive: true },
  ),
  'kontiki.server.staging.load.timeout': duration(
    '300s',
    'How long a server that is being added may stay silent while it loads a snapshot ' +
      '(instead of raft.server.staging.timeout). A broken connection ends the wait early.',
    { positive: true },
  ),
  'kontiki.server.stall.timeout': duration(
    '3s',
    'How long a member may make no progress in storing, committing or applying entries before ' +
      'it is not ready. A leader that is this far behind its followers hands over.',
    { positive: true },
  ),
  'kontiki.server.digest.interval': duration(
    '5s',
    "The shortest pause between two comparisons of the members' states; 0 turns them off. The " +
      'pause is at least 100 times as long as the last digest took.',
  ),
  'kontiki.server.log.catch-up.byte-limit': size(
    '1GB',
    'Log before its latest snapshot that a leader keeps for a member that receives a snapshot, ' +
      'until that member has caught up. It must hold the writes of one transfer.',
    { min: 0 },
  ),
  'kontiki.grpc.server.connections.max': int(
    '10000',
    'Maximum open connections per listener, or per thread of a fixed worker group; further ones ' +
      'are closed. On Linux, all connections together use at most half of the open-file ' +
      'limit of the process.',
    { min: 16, note: 'each peer opens several' },
  ),
  'kontiki.grpc.server.inbound.byte-limit': size(
    '1GB',
    'Memory for inbound messages that are incomplete or not yet processed, across the ' +
      'connections of the main thread; one connection may use half. I/O threads that follow ' +
      'the load share the same amount again, but each gets enough for four messages of the ' +
      'maximum size. Above the limit, senders wait or are ' +
      'rejected. Capped at a quarter of the memory available to the process, but always enough ' +
      'for four messages of the maximum size. Replies that clients have not read may use twice ' +
      'as much.',
    { min: 1 },
  ),
  'kontiki.grpc.server.log.appender.connection-policy': enumeration(
    ['hash', 'balanced'],
    'balanced',
    'How groups are spread over raft.grpc.server.log.appender.connections: by the hash of their ' +
      'id, or to the connection that has the fewest groups. Ratis takes the connections in turn.',
  ),
  'kontiki.log.level': enumeration(
    LOG_LEVELS,
    'info',
    'Lowest level that `kontiki server` logs; overrides --log-level and is reloaded on SIGHUP.',
  ),
  'kontiki.store.quota': size(
    '0',
    'Memory that the items of the store of kontiki server may take before it refuses ' +
      'growth. A program passes quotaBytes to StoreStateMachine instead.',
    { min: 0, note: '0 is half of the memory' },
  ),
  'kontiki.monitoring.host': optionalText(
    'Host for the metrics and health endpoints. When not set: all addresses, or loopback if ' +
      'the member has a loopback address.',
  ),
  'kontiki.monitoring.port': int(
    '-1',
    'Port for metrics and health over HTTP: `/metrics`, `/livez` and `/readyz`.',
    { min: -1, max: 65_535, note: '-1 is none, 0 any free port' },
  ),
});
