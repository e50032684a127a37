import type { Allowance, Varying } from './compare.js';
import { anyNumber, timeout } from './varying.js';

type Leaf = string | undefined;

const isMissing = (_java: Leaf, other: Leaf): boolean => other === undefined;
const isAdded = (java: Leaf): boolean => java === undefined;

/** Server fields that differ in each run, even between two runs with Ratis alone. */
export const SERVER_VARYING: readonly Varying[] = [
  {
    place: / (question|request|entry|heartbeat|refused) .*\.callId$/,
    reason: 'heartbeats are counted, too, and their number is a matter of time',
    instead: anyNumber,
  },
  {
    place: / for a vote of .*(\/ server|\.replyId)$/,
    reason: 'who answers first is chance, and then nobody waits for the others',
    instead: (value) => (value === undefined ? undefined : 'a member'),
  },
  {
    place: /^any \/ .*\.:authority$/,
    reason: 'the same',
    instead: (value) => (value === undefined ? undefined : 'the address of a member'),
  },
  {
    place: /\.requestHeaders\.grpc-timeout$/,
    reason: 'the time that was spent before is taken off',
    instead: timeout,
  },
  {
    place: / (entry|heartbeat|refused) .* \/ reply 1\.(term|followerCommit)$/,
    reason: 'a follower may answer with what it knew before the request',
    instead: anyNumber,
  },
  {
    place: /\.snapshotChunk\.requestId$/,
    reason: 'a random number',
    instead: (value) => (value === undefined ? undefined : 'a random number'),
  },
];

/** How Kontiki servers differ from Ratis servers in their exchanges with each other. */
export const SERVER_ALLOWANCES: readonly Allowance[] = [
  {
    place: /\.requestHeaders\.user-agent$/,
    reason: 'another program',
    holds: (_java, other) => other === '"grpc-node-kontiki"',
  },
  {
    place: /\.(request|response)Headers\.grpc-accept-encoding$/,
    reason: 'messages are not compressed, and nothing but identity is read',
    holds: (java, other) => java === '"gzip"' && other === '"identity"',
  },
  {
    place: / \/ reply \d+\.applied$/,
    reason: "a follower's applied index, in a field that Java skips",
    holds: isAdded,
  },
  {
    place: /\.server(Request|Reply)\.identity$/,
    reason: 'the identity of the group, in a field that Java skips',
    holds: isAdded,
  },
  {
    place: / readIndex \d+ \/ request\.followerTerm$/,
    reason: "the follower's term, which spares a round of heartbeats, in a field that Java skips",
    holds: isAdded,
  },
  {
    place: /\.commitInfos\.m\d\./,
    reason: 'nothing is told of members that have not told anything yet; Java says -1',
    holds: isMissing,
  },
  {
    place: / \/ refused by /,
    reason: "a new leader's first heartbeat names the entry before the next to send, not its last",
    holds: isMissing,
  },
  {
    place: / (readIndex|startLeaderElection) \d .*\.callId$/,
    reason: 'these calls have numbers, too',
    holds: isAdded,
  },
  {
    place: / question before a snapshot /,
    reason: 'a member is asked whether it takes the outcomes of writes with a snapshot',
    holds: isAdded,
  },
  {
    place: / piece 4 of a snapshot /,
    reason: 'the outcomes of writes: one more file, for members of Kontiki only',
    holds: isAdded,
  },
  {
    place: / piece 3 of a snapshot .*\.snapshotChunk\.done$/,
    reason: 'that file comes behind it',
    holds: isMissing,
  },
];
