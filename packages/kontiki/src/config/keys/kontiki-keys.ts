import { LOG_LEVELS } from '../../common/logger.js';
import { defineKeys } from '../key-definition.js';
import { duration, int, size } from '../number-keys.js';
import { enumeration, list, optionalList, optionalText } from '../text-keys.js';

const CERTIFICATE_NAMES = 'names, separated by commas; `*` stands for any characters';
const WHO = 'Common or alternative names of the certificates that may ';
const UNLESS_SET =
  'When not set: with mutual TLS those that are good for a TLS server, without it everybody.';

/** Keys that Ratis does not have. */
export const KONTIKI_KEYS = defineKeys('kontiki', {
  'kontiki.access.peers': optionalList(
    CERTIFICATE_NAMES,
    `${WHO}take part in groups as other servers; anything but \`*\` needs mutual TLS. ` +
      UNLESS_SET,
  ),
  'kontiki.access.clients': list(
    CERTIFICATE_NAMES,
    `${WHO}read and write; anything but \`*\` needs mutual TLS.`,
    '*',
  ),
  'kontiki.access.administrators': optionalList(
    CERTIFICATE_NAMES,
    `${WHO}look into groups and change them, by the shell and other tools; anything but \`*\` ` +
      `needs mutual TLS. ${UNLESS_SET}`,
  ),
  'kontiki.server.close.timeout': duration(
    '60s',
    'How long the close of a group waits for calls of its state machine to settle. A disk that ' +
      'does not answer gets 5 s more.',
    { positive: true },
  ),
  'kontiki.server.staging.load.timeout': duration(
    '300s',
    'How long a server that is being added may be silent while it loads a snapshot, in place of ' +
      'raft.server.staging.timeout. A broken connection ends the wait early.',
    { positive: true },
  ),
  'kontiki.grpc.server.connections.max': int(
    '10000',
    'Connections that a listener has at a time, in each of its I/O threads; others are closed. ' +
      'All together have at most half of the files that the process may open (Linux).',
    { min: 16, note: 'each other server has several' },
  ),
  'kontiki.grpc.server.inbound.byte-limit': size(
    '1GB',
    'Memory for messages that are still arriving, or wait to be taken, of all connections; ' +
      'one may have half. Above it senders wait, or are refused. At most a quarter of the memory ' +
      'that the process may use, but always room for four of the longest messages. Replies that ' +
      'clients do not take have twice as much.',
    { min: 1 },
  ),
  'kontiki.grpc.server.log.appender.connection-policy': enumeration(
    ['hash', 'balanced'],
    'hash',
    'How groups are spread over raft.grpc.server.log.appender.connections: by the hash of their ' +
      'id, as Ratis does, or to the connection that has the fewest groups.',
  ),
  'kontiki.log.level': enumeration(
    LOG_LEVELS,
    'info',
    'Lowest level that `kontiki server` logs; wins over --log-level, and can change at SIGHUP.',
  ),
  'kontiki.monitoring.host': optionalText(
    'Host to serve metrics and health at. When not set: all addresses, or the loopback address ' +
      'of a member that has one.',
  ),
  'kontiki.monitoring.port': int(
    '-1',
    'Port for metrics and health over HTTP: `/metrics`, `/livez` and `/readyz`.',
    { min: -1, max: 65_535, note: '-1 is none, 0 any free port' },
  ),
});
