import type { Call, StreamRecord } from './calls.js';
import type { Value } from './messages.js';
import { valueAt } from './normal-form.js';

/** The server-to-server methods. */
export const BETWEEN_SERVERS: ReadonlySet<string> = new Set([
  'requestVote',
  'startLeaderElection',
  'appendEntries',
  'installSnapshot',
  'readIndex',
]);

/**
 * The purpose of a call; undefined if it is one of many alike. The number of heartbeats depends on
 * timing, so the last one of the phase `silence` represents them all, and the first rejected one
 * represents the rejections.
 */
function nameOf({ phase, method, server, request, replies }: Call): string | undefined {
  const [reply] = replies;
  // No reply: the connection broke, or the vote is no longer needed.
  if (reply === undefined) return undefined;
  if (method === 'installSnapshot') {
    const chunk = valueAt(request, 'snapshotChunk');
    if (chunk === undefined) return `question before a snapshot to ${server}`;
    return `piece ${String(valueAt(chunk, 'requestIndex') ?? 0)} of a snapshot to ${server}`;
  }
  if (method === 'requestVote') {
    if (valueAt(reply, 'serverReply', 'success') !== true) return undefined;
    const candidate = String(valueAt(request, 'serverRequest', 'requestorId'));
    const kind = valueAt(request, 'preVote') === true ? 'question' : 'request';
    return `${kind} for a vote of ${candidate}`;
  }
  if (method !== 'appendEntries') return method;
  if (valueAt(reply, 'result') === 'INCONSISTENCY') {
    // Between two Ratis servers, a heartbeat reaches a restarted follower before its snapshot only
    // in some runs. The phase `conflict` compares a rejection that always takes place.
    return phase === 'snapshot' ? undefined : `refused by ${server}`;
  }
  const entries = valueAt(request, 'entries');
  if (entries === undefined) return phase === 'silence' ? `heartbeat to ${server}` : undefined;
  const indices = (entries as readonly Value[]).map((entry) => valueAt(entry, 'index') ?? 0);
  return `entry ${indices.join(', ')} to ${server}`;
}

/** A list of commit infos as an object with a field for each member. */
function withCommitsByMember(request: Value): Value {
  const infos = valueAt(request, 'commitInfos');
  if (!Array.isArray(infos)) return request;
  const byMember = infos.map((info: Value) => [String(valueAt(info, 'server', 'id')), info]);
  return { ...(request as object), commitInfos: Object.fromEntries(byMember) as Value };
}

const TERM = /^(term|leaderTerm|candidateTerm)$/;
const SNAPSHOT_NAME = /((?:snapshot|summary)\.)(\d+)(_\d+)$/;

/** The terms that had a leader, in order. */
export function ledTerms(calls: readonly Pick<Call, 'request'>[]): readonly number[] {
  const terms = calls.map(({ request }) => valueAt(request, 'leaderTerm')).map(Number);
  return [...new Set(terms)].filter((term) => term > 0).sort((a, b) => a - b);
}

/** Renumbers terms as if every election had succeeded, since failures depend on the machine. */
function withTermsOf(led: readonly number[], value: Value): Value {
  const numberOf = (term: number) => led.filter((one) => one <= term).length;
  const rename = (one: Value): Value => {
    if (typeof one === 'string') {
      return one.replace(SNAPSHOT_NAME, (_, name, term, rest) => name + numberOf(+term) + rest);
    }
    if (Array.isArray(one)) return one.map(rename);
    if (typeof one !== 'object') return one;
    return Object.fromEntries(
      Object.entries(one).flatMap(([key, field]: [string, Value]) => {
        if (!TERM.test(key)) return [[key, rename(field)]];
        // As in messages, 0 is omitted.
        const number = numberOf(Number(field));
        return number === 0 ? [] : [[key, number]];
      }),
    );
  };
  return rename(value);
}

/**
 * Whether a vote represents its election better than an earlier one: it is for a later term, or the
 * voter knew less. Elections may fail, and a late voter already knows the leader.
 */
function decidesRather(one: Call, earlier: Call): boolean {
  const [term, ...heard] = standOf(one);
  const [earlierTerm, ...heardEarlier] = standOf(earlier);
  if (term !== earlierTerm) return term > earlierTerm;
  const differing = heard.findIndex((number, i) => number !== heardEarlier[i]);
  return differing >= 0 && (heard[differing] ?? 0) < (heardEarlier[differing] ?? 0);
}

function standOf({ request, replies }: Call): readonly [number, number, number] {
  const [reply = {}] = replies;
  const numbers = [
    valueAt(request, 'candidateTerm'),
    valueAt(reply, 'term'),
    valueAt(reply, 'lastEntry', 'index'),
  ].map((value) => Number(value ?? 0));
  return numbers as [number, number, number];
}

/** One server-to-server call of each sort, with its purpose as its method. */
export function callsBetweenServers(calls: readonly Call[]): readonly Call[] {
  const found = new Map<string, Call>();
  const led = ledTerms(calls);
  for (const call of calls) {
    const name = BETWEEN_SERVERS.has(call.method) ? nameOf(call) : undefined;
    if (name === undefined || call.phase === BETWEEN) continue;
    const key = `${call.phase} / ${name}`;
    const request = withTermsOf(led, withCommitsByMember(call.request));
    const replies = call.replies.slice(0, 1).map((reply) => withTermsOf(led, reply));
    const one = { ...call, method: name, request, replies };
    const earlier = found.get(key);
    if (earlier !== undefined && name.startsWith('refused')) continue;
    const isVote = call.method === 'requestVote';
    if (earlier !== undefined && isVote && !decidesRather(one, earlier)) continue;
    found.set(key, one);
  }
  return [...found.values()];
}

/** The phase in which the next phase is prepared. */
export const BETWEEN = 'between';

/** The headers of the first whole stream of each method. */
export function streamsBetweenServers(streams: readonly StreamRecord[]): readonly StreamRecord[] {
  const found = new Map<string, StreamRecord>();
  for (const stream of streams) {
    const { method, clientEnd, serverEnd } = stream;
    if (!BETWEEN_SERVERS.has(method) || found.has(method)) continue;
    if (clientEnd !== 'end' || !serverEnd.startsWith('end')) continue;
    found.set(method, { ...stream, phase: 'any', server: 'any', requests: [], replies: [] });
  }
  return [...found.values()];
}
