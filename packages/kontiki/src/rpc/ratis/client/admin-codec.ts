import {
  adminMethodOf,
  clientReplyFromWire,
  decodeGroupInfoReply,
  decodeGroupListReply,
} from '../../../proto/convert/index.js';
import { decodeClientReply } from '../../../proto/wire/index.js';
import type { AdminOperation, RaftClientReply } from '../../../protocol/requests.js';
import { ADMIN_SERVICE } from './method-paths.js';

/** The full path of the method that executes `operation` (spec: wire-grpc 1.2). */
export function adminPathOf(operation: AdminOperation): string {
  return `${ADMIN_SERVICE}/${adminMethodOf(operation)}`;
}

/**
 * Decodes the reply to `operation`: a GroupListReply or GroupInfoReply for those operations. Throws
 * MalformedMessageError, or IllegalStateException for wrong ids.
 */
export function decodeAdminReply(operation: AdminOperation, bytes: Uint8Array): RaftClientReply {
  switch (operation.kind) {
    case 'groupList':
      return decodeGroupListReply(bytes);
    case 'groupInfo':
      return decodeGroupInfoReply(bytes);
    default:
      return clientReplyFromWire(decodeClientReply(bytes));
  }
}
