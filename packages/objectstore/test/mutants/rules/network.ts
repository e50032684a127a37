/** Each of these takes out one rule for nodes that fail in part (spec: O-170 to O-172). */
import type { Row } from '../fixes.js';

export const NETWORK_ROWS: readonly Row[] = [
  [
    'network: a leader that nobody reaches stays',
    'node/links/leader-steward.ts',
    'voters.length < 2',
    'true',
  ],
  [
    'network: no member forwards a call',
    'rpc/control/leader-client.ts',
    'relays.length === 0',
    'true',
  ],
  [
    'network: a node serves the calls for another',
    'rpc/control/control-server.ts',
    "method !== 'describe'",
    'false',
  ],
  [
    'network: a silent connection is kept',
    'rpc/control/connections.ts',
    'pinged.replies > replies',
    'true',
  ],
  [
    'network: a stream waits for every member',
    'rpc/datanode/majority-stream.ts',
    'Math.max(MIN_GRACE_MS, majorityMs)',
    '60_000',
  ],
  [
    'network: no probe is large',
    'node/links/link-probes.ts',
    'isBulky ? BULKY_PADDING : PADDING',
    "''",
  ],
];
