import type { Allowance } from './compare.js';
import { EMPTY_STACK } from './varying.js';

type Leaf = string | undefined;

const isMissing = (_java: Leaf, other: Leaf): boolean => other === undefined;
const isAdded = (java: Leaf): boolean => java === undefined;
const isText = (java: Leaf, other: Leaf): boolean =>
  java !== undefined && other !== undefined && other.length > 2;

/** How a Kontiki server differs from a Ratis server in its exchanges with a client. */
export const SERVER_ALLOWANCES: readonly Allowance[] = [
  {
    place: /\.stateMachineException\.stacktrace$/,
    reason: 'there is no stack of Java: an empty one in its serialized form',
    holds: (java, other) => java === 'a stack of Java' && other === EMPTY_STACK,
  },
  {
    place: /\.transferLeadershipException\.stackTrace$/,
    reason: 'there is no stack of Java, and this field may be empty (wire-grpc 6.2)',
    holds: isMissing,
  },
  {
    place: /\.transferLeadershipException\.errorMessage$/,
    reason: 'the words are free',
    holds: isText,
  },
  {
    place: /^group add again .*\.trailers\.grpc-message$/,
    reason: 'the words are free',
    holds: isText,
  },
  {
    place: /\.trailers\.exception-object-bin$/,
    reason: 'exceptions are not serialized as Java objects; class and message go beside (4.3)',
    holds: isMissing,
  },
  {
    place: /\.trailers\.order$/,
    reason: 'as above',
    holds: (java, other) => java?.replace('exception-object-bin, ', '') === other,
  },
  {
    place: /\.responseHeaders\.grpc-accept-encoding$/,
    reason: 'messages are not compressed, and nothing but identity is read',
    holds: (java, other) => java === '"gzip"' && other === '"identity"',
  },
  {
    place: / groupInfo \d+ \/ reply 1\.diagnostics\./,
    reason: "Kontiki's servers tell more of themselves, in a field that Java skips",
    holds: isAdded,
  },
  {
    place: /\.serverEnd$/,
    reason: 'a client that has not half-closed is told that nothing more is read (RFC 9113, 8.1)',
    holds: (java, other) => java === '"end"' && other === '"end, reset 0"',
  },
  {
    place: /^client that first asks a follower \/ stream ordered 1\.clientEnd$/,
    reason: 'the server completes a stream after NotLeader, so that nothing behind is carried out',
    holds: (java, other) => java === '"end"' && other === '"reset 8"',
  },
];

/** How a Kontiki client differs from a Ratis client. */
export const CLIENT_ALLOWANCES: readonly Allowance[] = [
  {
    place: /\.requestHeaders\.user-agent$/,
    reason: 'another program',
    holds: (_java, other) => other === '"grpc-node-kontiki"',
  },
  {
    place: /\.requestHeaders\.grpc-accept-encoding$/,
    reason: 'nothing but identity is read',
    holds: (java, other) => java === '"gzip"' && other === '"identity"',
  },
  {
    place: /^ioWatch .*\.requestHeaders\.grpc-timeout$/,
    reason:
      'a blocking watch has the time that the server may take, where Java asks again and again',
    holds: (java, other) => java === 'of 20 s' && other === 'of 30 s',
  },
];

/** Further differences of a Kontiki client from one of Ratis 3.2. */
export const OLDER_CLIENT_ALLOWANCES: readonly Allowance[] = [
  {
    place: / ordered \d \/ request\.message\.content$/,
    reason: 'the first watch of a window says DUMMY as of Ratis 3.3 (wire-grpc 13)',
    holds: (java, other) => java === undefined && other === '"DUMMY"',
  },
];
