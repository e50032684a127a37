import { decodeIdentityClaim } from '../../../proto/convert/identity-claim.js';
import {
  decodeInstallSnapshotReply,
  decodeInstallSnapshotRequest,
  decodeRequestVoteReply,
  decodeRequestVoteRequest,
} from '../../../proto/convert/index.js';
import { decodeAppendEntriesReply, decodeAppendEntriesRequest } from '../../../proto/wire/index.js';
import { AppendResult } from '../../../proto/wire/types.js';
import { Refusal } from '../../../protocol/identity.js';
import type { RaftGroupId } from '../../../protocol/ids.js';
import type { DurableState } from '../disk/durable-state.js';
import type { Departure } from '../network/sim-stream.js';
import { InvariantViolation } from './violation.js';

/** What the check needs from the member that sends a message. */
export interface Sender {
  readonly id: string;
  readonly groupId: RaftGroupId;
  readonly disk: DurableState;
  /** The engine's current term. */
  currentTerm(): number;
  /** Describes why the member's entry at `index` is not durable; undefined if it is. */
  missingAt(index: number): string | undefined;
  /** The term of an entry in the engine's log. */
  termAt(index: number): number | undefined;
}

/**
 * Checks that everything a message promises is durable when it is sent: the term, a vote, and the
 * acknowledged entries (spec: I-3). Returns the violation, since a throw would reach the sending
 * server.
 */
export function brokenPromise(sender: Sender, message: Departure): InvariantViolation | undefined {
  const broken = examine(sender, message);
  if (broken === undefined) return undefined;
  return new InvariantViolation('durable promises', `${sender.id} ${broken}`);
}

function examine(sender: Sender, { path, isRequest, bytes, request }: Departure) {
  if (path.endsWith('/appendEntries')) {
    return isRequest ? appendRequest(sender, bytes) : appendReply(sender, bytes);
  }
  if (path.endsWith('/requestVote')) {
    return isRequest ? voteRequest(sender, bytes) : voteReply(sender, bytes, request);
  }
  if (path.endsWith('/installSnapshot')) {
    return isRequest ? snapshotRequest(sender, bytes) : snapshotReply(sender, bytes);
  }
  return undefined;
}

/** Avoids decoding large requests: no message has a term above the engine's. */
function isTermDurable(sender: Sender): boolean {
  return sender.disk.metadata.term >= sender.currentTerm();
}

function isOfGroup({ groupId }: Sender, id: Uint8Array): boolean {
  return Buffer.compare(groupId.bytes, id) === 0;
}

/** A rejection due to a different group identity echoes the request's term and promises nothing. */
function isRefusal(identity: Uint8Array | undefined): boolean {
  return identity !== undefined && decodeIdentityClaim(identity).refusal !== Refusal.NONE;
}

function missingTerm(
  { disk }: Sender,
  term: number,
  what: string,
  identity?: Uint8Array,
): string | undefined {
  const durable = disk.metadata.term;
  if (durable >= term || isRefusal(identity)) return undefined;
  return `sends ${what} in term ${term}, and its disk has term ${durable}`;
}

function missingVote({ disk }: Sender, term: number, candidateId: string): string | undefined {
  const durable = disk.metadata;
  // A server in a later term cannot vote in this one again.
  if (durable.term > term || (durable.term === term && durable.votedFor === candidateId)) {
    return undefined;
  }
  const found = `a vote for ${durable.votedFor ?? 'nobody'} in term ${durable.term}`;
  return `votes for ${candidateId} in term ${term}, and its disk has ${found}`;
}

function appendRequest(sender: Sender, bytes: Uint8Array): string | undefined {
  if (isTermDurable(sender)) return undefined;
  const { raftGroupId, leaderTerm } = decodeAppendEntriesRequest(bytes);
  if (!isOfGroup(sender, raftGroupId)) return undefined;
  return missingTerm(sender, leaderTerm, 'an append request');
}

function appendReply(sender: Sender, bytes: Uint8Array): string | undefined {
  const { raftGroupId, term, result, isHeartbeat, matchIndex, identity } =
    decodeAppendEntriesReply(bytes);
  if (!isOfGroup(sender, raftGroupId)) return undefined;
  const isAcknowledgement = result === AppendResult.SUCCESS && !isHeartbeat;
  // A later leader's waiting batch may replace the entry in the step that sends this reply.
  const isOldIn = (log: Pick<Sender, 'termAt'>) => (log.termAt(matchIndex) ?? term + 1) <= term;
  const isReplaced = term < sender.currentTerm() && !isOldIn(sender) && isOldIn(sender.disk);
  const missing = isAcknowledgement && !isReplaced ? sender.missingAt(matchIndex) : undefined;
  if (missing !== undefined) return `acknowledges ${missing}`;
  return missingTerm(sender, term, 'an append reply', identity);
}

function voteRequest(sender: Sender, bytes: Uint8Array): string | undefined {
  const { groupId, preVote, candidateTerm } = decodeRequestVoteRequest(bytes);
  if (preVote || !isOfGroup(sender, groupId.bytes)) return undefined;
  return missingVote(sender, candidateTerm, sender.id);
}

function voteReply(sender: Sender, bytes: Uint8Array, request: Uint8Array): string | undefined {
  const { groupId, granted, term, identity } = decodeRequestVoteReply(bytes);
  if (!isOfGroup(sender, groupId.bytes)) return undefined;
  const { preVote, candidateTerm, requestorId } = decodeRequestVoteRequest(request);
  if (granted && !preVote) return missingVote(sender, candidateTerm, requestorId);
  return missingTerm(sender, term, 'a vote reply', identity);
}

function snapshotRequest(sender: Sender, bytes: Uint8Array): string | undefined {
  if (isTermDurable(sender)) return undefined;
  const { groupId, leaderTerm } = decodeInstallSnapshotRequest(bytes);
  if (!isOfGroup(sender, groupId.bytes)) return undefined;
  return missingTerm(sender, leaderTerm, 'a snapshot request');
}

function snapshotReply(sender: Sender, bytes: Uint8Array): string | undefined {
  if (isTermDurable(sender)) return undefined;
  const { groupId, term, identity } = decodeInstallSnapshotReply(bytes);
  if (!isOfGroup(sender, groupId.bytes)) return undefined;
  return missingTerm(sender, term, 'a snapshot reply', identity);
}
