import { decodeAppendEntriesReply, decodeAppendEntriesRequest } from '../../../proto/wire/index.js';
import type { CallId } from '../../../protocol/ids.js';
import type { Departure } from '../network/sim-stream.js';
import { InvariantViolation } from './violation.js';

/** The stream on which a leader has last sent entries to one follower. */
interface EntriesStream {
  readonly stream: Departure['stream'];
  /** The requests with entries to which the follower has not replied. */
  readonly unanswered: Set<CallId>;
  lastCallId: CallId;
}

/**
 * A leader that moves to a new stream sends no entries there before the follower has replied to all
 * entries on the old stream. The new entries could otherwise overtake the old ones.
 */
export class MoveWatch {
  /** By term, group and follower. */
  readonly #latest = new WeakMap<Departure['from'], Map<string, EntriesStream>>();
  readonly #byStream = new WeakMap<Departure['stream'], EntriesStream>();
  readonly #isAwaited: (old: Departure['stream']) => boolean;

  /** `isAwaited` selects the streams whose replies the leader must wait for. */
  constructor(isAwaited = (old: Departure['stream']): boolean => old.isMoving) {
    this.#isAwaited = isAwaited;
  }

  check({ from, path, isRequest, bytes, stream }: Departure): InvariantViolation | undefined {
    if (!path.endsWith('/appendEntries')) return undefined;
    if (!isRequest) {
      const unanswered = this.#byStream.get(stream)?.unanswered;
      const reply = unanswered?.size ? decodeAppendEntriesReply(bytes) : undefined;
      if (reply?.isHeartbeat === false) unanswered?.delete(reply.callId);
      return undefined;
    }
    const { entries, leaderTerm, raftGroupId, replyId, callId } = decodeAppendEntriesRequest(bytes);
    if (entries.length === 0) return undefined;
    const latest = this.#latest.get(from) ?? new Map<string, EntriesStream>();
    this.#latest.set(from, latest);
    const key = `${leaderTerm} ${raftGroupId} ${replyId}`;
    const old = latest.get(key);
    const own = this.#byStream.get(stream) ?? { stream, unanswered: new Set(), lastCallId: callId };
    this.#byStream.set(stream, own);
    latest.set(key, own);
    own.unanswered.add(callId);
    own.lastCallId = callId;
    // An appender that replaces another one numbers its requests anew.
    if (old === undefined || old === own || callId <= old.lastCallId) return undefined;
    if (!this.#isAwaited(old.stream) || old.unanswered.size === 0) return undefined;
    const text = `${from.host} sends entries to ${replyId} that may overtake earlier ones`;
    return new InvariantViolation('ordered moves', text);
  }
}
