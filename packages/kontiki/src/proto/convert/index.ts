/**
 * Converts between wire messages and the objects of `protocol/`. Hot-path messages come from the
 * handwritten codec (`...FromWire`, `...ToWire`); the others convert directly to and from bytes
 * (`encode...`, `decode...`). Invalid input throws MalformedMessageError (not a protocol message),
 * IllegalStateException (ids) or IllegalArgumentException (request types), matching the status that
 * the reply must have (spec: wire-grpc 4.5).
 */
export {
  decodeGroupInfoReply,
  decodeGroupListReply,
  encodeGroupInfoReply,
  encodeGroupListReply,
} from './admin-reply.js';
export {
  type AdminMethod,
  adminMethodOf,
  decodeAdminRequest,
  encodeAdminRequest,
} from './admin-request.js';
export { clientReplyFromWire, clientReplyToWire } from './client-reply.js';
export { clientRequestFromWire, clientRequestToWire } from './client-request.js';
export { commitInfosFromWire, commitInfosToWire } from './commit-info.js';
export { exceptionOfClass } from './exception-class.js';
export {
  decodeInstallSnapshotReply,
  decodeInstallSnapshotRequest,
  encodeInstallSnapshotParts,
  encodeInstallSnapshotReply,
  encodeInstallSnapshotRequest,
} from './install-snapshot.js';
export {
  decodeReadIndexReply,
  decodeReadIndexRequest,
  encodeReadIndexReply,
  encodeReadIndexRequest,
} from './read-index.js';
export {
  EMPTY_STACK_TRACE,
  ExceptionCase,
  exceptionCaseOf,
  replyExceptionFromWire,
  replyExceptionToWire,
} from './reply-exception.js';
export { decodeSpanContext, encodeSpanContext } from './span-context.js';
export {
  exceptionOfTrailers,
  type FailedCall,
  failedCallOfTrailers,
  trailersOfException,
} from './status-exception.js';
export {
  decodeRequestVoteReply,
  decodeRequestVoteRequest,
  decodeStartLeaderElectionReply,
  decodeStartLeaderElectionRequest,
  encodeRequestVoteReply,
  encodeRequestVoteRequest,
  encodeStartLeaderElectionReply,
  encodeStartLeaderElectionRequest,
} from './vote.js';
