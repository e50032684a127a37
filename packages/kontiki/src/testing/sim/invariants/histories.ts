import {
  decodeInstallSnapshotReply,
  decodeRequestVoteReply,
} from '../../../proto/convert/index.js';
import { decodeAppendEntriesReply } from '../../../proto/wire/index.js';
import { AppendResult } from '../../../proto/wire/types.js';
import type { Departure } from '../network/sim-stream.js';
import { isForeign } from '../other-installation.js';
import { InvariantViolation } from './violation.js';

/** Describes what a reply accepts; undefined for a rejection. */
function accepted({ path, bytes }: Departure): string | undefined {
  if (path.endsWith('/appendEntries')) {
    const { result } = decodeAppendEntriesReply(bytes);
    return result === AppendResult.NOT_LEADER ? undefined : 'follows';
  }
  if (path.endsWith('/requestVote')) {
    return decodeRequestVoteReply(bytes).granted ? 'votes for' : undefined;
  }
  if (path.endsWith('/installSnapshot')) {
    return decodeInstallSnapshotReply(bytes).success ? 'takes a snapshot of' : undefined;
  }
  return undefined;
}

/** No server may follow or vote for a server of another installation. */
export function mixedHistories(message: Departure): InvariantViolation | undefined {
  const { from, to, isRequest } = message;
  if (isRequest || to === undefined || isForeign(from.host) === isForeign(to.host))
    return undefined;
  const what = accepted(message);
  if (what === undefined) return undefined;
  return new InvariantViolation('one history', `${from.host} ${what} ${to.host}`);
}
