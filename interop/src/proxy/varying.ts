import type { Varying } from './compare.js';

type Leaf = string | undefined;

/** A number; 0 is left out in messages. */
export const anyNumber = (value: Leaf): Leaf =>
  value === undefined || /^-?\d+$/.test(value) ? 'a number' : value;

/** Call timeouts in seconds: of watches, of other calls, and of calls that add their own time. */
const TIMEOUTS_SECONDS = [10, 20, 30];

/** The timeout of which this value is the remainder. */
export const timeout = (value: Leaf): Leaf => {
  const [, digits = '', unit = ''] = /^"(\d{1,8})([HMSmun])"$/.exec(value ?? '') ?? [];
  const scale = { H: 3600, M: 60, S: 1, m: 1e-3, u: 1e-6, n: 1e-9 }[unit] ?? Number.NaN;
  const whole = TIMEOUTS_SECONDS.find((seconds) => Number(digits) * scale <= seconds);
  return whole === undefined ? value : `of ${whole} s`;
};

const STACK =
  '"bytes aced00057572001e5b4c6a6176612e6c616e672e537461636b5472' +
  '616365456c656d656e743b02462a3c3cfd2239020000787';
/** Without an element, in the form of Java's serialization (wire-grpc 6.2). */
export const EMPTY_STACK = `${STACK}000000000"`;

const anyStack = (value: Leaf): Leaf =>
  value !== EMPTY_STACK && value?.startsWith(STACK) ? 'a stack of Java' : value;
const anyObject = (value: Leaf): Leaf =>
  value?.startsWith('"rO0ABXNy') ? 'an object of Java' : value;

/** Fields that differ in each run, even between two runs with Ratis alone. */
export const VARYING: readonly Varying[] = [
  {
    place: /\.commitInfos\[[1-9]\d*\]\.commitIndex$/,
    reason: 'what the replier has heard of the others lags behind',
    instead: anyNumber,
  },
  {
    place: /^group info .*\.term$/,
    reason: 'on a busy machine the first elections may be won by nobody',
    instead: anyNumber,
  },
  {
    place: /(roleElapsedTimeMs|lastRpcElapsedTimeMs)$/,
    reason: 'a time that has passed',
    instead: anyNumber,
  },
  {
    place: /\.stateMachineException\.stacktrace$/,
    reason: 'threads of Java call each other in different ways',
    instead: anyStack,
  },
  {
    place: /\.trailers\.exception-object-bin$/,
    reason: 'it holds such a stack',
    instead: anyObject,
  },
  {
    place: /\.requestHeaders\.grpc-timeout$/,
    reason: 'the time that was spent before is taken off',
    instead: timeout,
  },
  {
    place: /^message stream \/ ordered \d+ \/ request\.rpcRequest\.repliedCallIds/,
    reason: 'the parts are on their way at once: which were answered, depends on the time',
    instead: () => undefined,
  },
];
