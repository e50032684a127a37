import { messageOf } from '../../../common/errors.js';
import {
  decodeInstallSnapshotReply,
  decodeInstallSnapshotRequest,
  decodeRequestVoteReply,
  decodeRequestVoteRequest,
  ExceptionCase,
} from '../../../proto/convert/index.js';
import {
  decodeAppendEntriesReply,
  decodeAppendEntriesRequest,
  decodeClientReply,
  decodeClientRequest,
} from '../../../proto/wire/index.js';
import { AppendResult, ClientRequestCase } from '../../../proto/wire/types.js';

type Describe = (bytes: Uint8Array) => string;

/** `NOT_LEADER` as `not leader`. */
function nameOf(names: Readonly<Record<string, number>>, number: number): string {
  const name = Object.keys(names).find((one) => names[one] === number);
  return (name ?? `number ${number}`).toLowerCase().replaceAll('_', ' ');
}

function appendRequest(bytes: Uint8Array): string {
  const { leaderTerm, previousIndex, entries, leaderCommit } = decodeAppendEntriesRequest(bytes);
  const first = entries[0]?.index;
  const last = entries.at(-1)?.index;
  const what = first === undefined ? 'heartbeat' : `entries ${first} to ${last}`;
  return `${what} after ${previousIndex ?? 'none'}, term ${leaderTerm}, commit ${leaderCommit}`;
}

function appendReply(bytes: Uint8Array): string {
  const { result, term, matchIndex, nextIndex, isHeartbeat } = decodeAppendEntriesReply(bytes);
  const what = nameOf(AppendResult, result);
  const to = isHeartbeat ? 'heartbeat' : 'append';
  return `${what} to ${to}, term ${term}, match ${matchIndex}, next ${nextIndex}`;
}

function voteRequest(bytes: Uint8Array): string {
  const { candidateTerm, preVote, candidateLastEntry: last } = decodeRequestVoteRequest(bytes);
  const kind = preVote ? 'pre-vote' : 'vote';
  return `asks for a ${kind} in term ${candidateTerm}, last (${last?.term}, ${last?.index})`;
}

function voteReply(bytes: Uint8Array): string {
  const { granted, term } = decodeRequestVoteReply(bytes);
  return `${granted ? 'grants' : 'refuses'} its vote, term ${term}`;
}

function snapshotRequest(bytes: Uint8Array): string {
  const { leaderTerm, body } = decodeInstallSnapshotRequest(bytes);
  return `snapshot ${body?.kind}, term ${leaderTerm}`;
}

function clientRequest(bytes: Uint8Array): string {
  const { callId, type, content } = decodeClientRequest(bytes);
  return `${nameOf(ClientRequestCase, type)} request ${callId}, ${content?.length ?? 0} bytes`;
}

function clientReply(bytes: Uint8Array): string {
  const { callId, success, logIndex, exceptionCase } = decodeClientReply(bytes);
  const outcome = success
    ? `done at ${logIndex}`
    : `refused: ${nameOf(ExceptionCase, exceptionCase)}`;
  return `reply ${callId}: ${outcome}`;
}

/** The formatters of requests and replies, by method. */
const METHODS: Readonly<Record<string, readonly [Describe, Describe]>> = {
  appendEntries: [appendRequest, appendReply],
  requestVote: [voteRequest, voteReply],
  installSnapshot: [snapshotRequest, (bytes) => `${decodeInstallSnapshotReply(bytes).body?.kind}`],
  ordered: [clientRequest, clientReply],
  unordered: [clientRequest, clientReply],
};

/** Formats a message, given the path of its method. */
export function describeMessage(path: string, isRequest: boolean, bytes: Uint8Array): string {
  const method = path.slice(path.lastIndexOf('/') + 1);
  const describe = METHODS[method]?.[isRequest ? 0 : 1];
  if (describe === undefined) return `${method} ${isRequest ? 'request' : 'reply'}`;
  try {
    return describe(bytes);
  } catch (error) {
    return `${method}: ${messageOf(error)}`;
  }
}
