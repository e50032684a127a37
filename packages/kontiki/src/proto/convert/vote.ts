import type {
  RequestVoteReply,
  RequestVoteRequest,
  ServerRpc,
  StartLeaderElectionReply,
  StartLeaderElectionRequest,
} from '../../protocol/server-messages.js';
import {
  StartLeaderElectionReplyProtoSchema,
  StartLeaderElectionRequestProtoSchema,
} from '../gen/ratis/common/server_pb.js';
import {
  decodeVoteReply,
  decodeVoteRequest,
  encodeVoteReply,
  encodeVoteRequest,
} from '../wire/index.js';
import type { ServerHead } from '../wire/rpc-head.js';
import { parseMessage, serialize } from './message.js';
import { optionalTermIndex, termIndexFields } from './numbers.js';
import { requireGroupId, requirePeerId } from './peer.js';
import { replyHead, requestHead, serverRpcOf } from './server-rpc.js';

// Decoders of this file throw MalformedMessageError, IllegalStateException on invalid ids, and
// NumberOutOfRangeException.

/** RequestVoteRequestProto. */
export function encodeRequestVoteRequest(request: RequestVoteRequest): Uint8Array {
  return encodeVoteRequest({
    head: headOf(request, false),
    candidateTerm: request.candidateTerm,
    lastEntry: request.candidateLastEntry,
    preVote: request.preVote,
    isTransferTarget: request.isTransferTarget === true,
    membersUpTo:
      request.configurationIndex === undefined ? 0 : Math.max(0, request.configurationIndex) + 1,
  });
}

export function decodeRequestVoteRequest(bytes: Uint8Array): RequestVoteRequest {
  const { head, candidateTerm, lastEntry, preVote, isTransferTarget, membersUpTo } =
    decodeVoteRequest(bytes);
  return {
    ...rpcOf(head),
    candidateTerm,
    candidateLastEntry: lastEntry,
    preVote,
    ...(isTransferTarget ? { isTransferTarget: true } : {}),
    ...(membersUpTo > 0 ? { configurationIndex: membersUpTo - 1 } : {}),
  };
}

/** RequestVoteReplyProto. */
export function encodeRequestVoteReply(reply: RequestVoteReply): Uint8Array {
  const { term, shouldShutdown, lastEntry } = reply;
  return encodeVoteReply({ head: headOf(reply, reply.granted), term, shouldShutdown, lastEntry });
}

export function decodeRequestVoteReply(bytes: Uint8Array): RequestVoteReply {
  const { head, term, shouldShutdown, lastEntry } = decodeVoteReply(bytes);
  return { ...rpcOf(head), granted: head.success, term, shouldShutdown, lastEntry };
}

function headOf(rpc: ServerRpc, success: boolean): ServerHead {
  const { requestorId, replyId, groupId, callId, identity } = rpc;
  return { requestorId, replyId, raftGroupId: groupId.bytes, callId, success, identity };
}

function rpcOf({ requestorId, replyId, raftGroupId, callId, identity }: ServerHead): ServerRpc {
  return {
    requestorId: requirePeerId(requestorId, 'requestorId'),
    replyId,
    groupId: requireGroupId(raftGroupId),
    callId,
    ...(identity === undefined ? {} : { identity }),
  };
}

/** StartLeaderElectionRequestProto. */
export function encodeStartLeaderElectionRequest(request: StartLeaderElectionRequest): Uint8Array {
  const last = request.leaderLastEntry;
  return serialize(StartLeaderElectionRequestProtoSchema, {
    serverRequest: requestHead(request),
    ...(last === undefined ? {} : { leaderLastEntry: termIndexFields(last) }),
  });
}

export function decodeStartLeaderElectionRequest(bytes: Uint8Array): StartLeaderElectionRequest {
  const proto = parseMessage(StartLeaderElectionRequestProtoSchema, bytes);
  return {
    ...serverRpcOf(proto.serverRequest),
    leaderLastEntry: optionalTermIndex(proto.leaderLastEntry),
  };
}

/** StartLeaderElectionReplyProto. */
export function encodeStartLeaderElectionReply(reply: StartLeaderElectionReply): Uint8Array {
  return serialize(StartLeaderElectionReplyProtoSchema, {
    serverReply: replyHead(reply, reply.accepted),
  });
}

export function decodeStartLeaderElectionReply(bytes: Uint8Array): StartLeaderElectionReply {
  const proto = parseMessage(StartLeaderElectionReplyProtoSchema, bytes);
  return { ...serverRpcOf(proto.serverReply), accepted: proto.serverReply?.success ?? false };
}
