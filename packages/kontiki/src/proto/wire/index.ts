/**
 * The handwritten codec for hot-path messages: client requests and replies, AppendEntries and log
 * entries.
 *
 * - Encoders write the canonical form, field by field in ascending order (spec: wire-grpc 2.2),
 *   into one buffer of the exact size. Results below 1 KiB are allocated from a shared slab, so
 *   their `buffer` must not be transferred to another thread.
 * - Decoders never copy: byte fields are views on the frame, and a caller that keeps one longer
 *   than the frame must copy it. Ids are instead shared between messages and must not be modified.
 *   Allocation is proportional to the frame size.
 * - Unknown fields are skipped, except in log entries, which keep them. For a repeated scalar or
 *   oneof the last value wins; a repeated message is merged.
 * - Entries have two forms (spec: storage 8). `stored` is what the log file holds; the wire form
 *   has the state machine data in place of its size. An entry that arrives in a non-canonical form
 *   is re-encoded.
 * - Decoders throw only MalformedMessageError, on truncated or hostile input, and
 *   NumberOutOfRangeException, on a term or index above 2^53. Call ids keep all 64 bits.
 */
export { decodeAppendEntriesReply, encodeAppendEntriesReply } from './append-entries-reply.js';
export {
  decodeAppendEntriesRequest,
  encodeAppendEntriesRequest,
  SEPARATE_PART_BYTES,
} from './append-entries-request.js';
export { decodeClientReply, encodeClientReply } from './client-reply.js';
export {
  decodeClientRequest,
  encodeClientRequest,
  encodeClientRequestParts,
} from './client-request.js';
export { MalformedMessageError } from './errors.js';
export {
  commitIndexOf,
  configurationOf,
  createConfigurationEntry,
  createMetadataEntry,
  createStateMachineEntry,
  isDataStream,
  parseStoredEntry,
  parseWireEntry,
  type StateMachineEntryFields,
  sizeOfEntryInRequest,
  stateMachineBodyOf,
  withData,
  withoutData,
} from './log-entry.js';
export { decodeNotLeader, encodeNotLeader } from './not-leader.js';
export { decodePeer, encodePeer } from './peer.js';
export * from './types.js';
export {
  decodeVoteReply,
  decodeVoteRequest,
  encodeVoteReply,
  encodeVoteRequest,
} from './votes.js';
