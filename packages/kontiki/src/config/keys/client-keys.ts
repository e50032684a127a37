import { defineKeys } from '../key-definition.js';
import { duration, int, size } from '../number-keys.js';
import { bool } from '../text-keys.js';

/** A timeout of 0 would expire before any server could reply. */
const ONE_MS_OR_MORE = { min: 1 };

/** Client settings. */
export const CLIENT_KEYS = defineKeys('client', {
  'raft.client.rpc.request.timeout': duration(
    '3s',
    'How long one attempt of a client or admin request waits for its reply.',
    ONE_MS_OR_MORE,
  ),
  'raft.client.rpc.watch.request.timeout': duration(
    '10s',
    'How long one attempt of a watch request waits for its reply.',
    ONE_MS_OR_MORE,
  ),
  'raft.client.async.outstanding-requests.max': int(
    '100',
    'Maximum in-flight ordered requests per client; further requests wait.',
    { min: 2 },
  ),
  'raft.client.async.experimental.send-dummy-request': bool(
    'true',
    'Opens the connection early with a dummy watch at the first use of the ordered API.',
  ),
  'raft.client.data-stream.outstanding-requests.max': int(
    '100',
    'Maximum in-flight packets per data stream client.',
    { min: 2 },
  ),
  'raft.client.data-stream.flush.request.count.min': int(
    '0',
    'Number of buffered packets that triggers a flush; 0 sends each packet immediately.',
    { min: 0 },
  ),
  'raft.client.data-stream.flush.request.bytes.min': size(
    '1MB',
    'Number of buffered data bytes that triggers a flush.',
  ),
  'raft.client.data-stream.request.timeout': duration(
    '10s',
    'How long a data stream packet waits for its reply, twice as long for the last one.',
    ONE_MS_OR_MORE,
  ),
  'raft.client.message-stream.submessage-size': size(
    '1MB',
    'Size of the chunks into which a message stream splits a large message.',
    { min: 1, setterMin: 1024 },
  ),
});
