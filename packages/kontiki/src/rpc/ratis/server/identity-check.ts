import type { RaftPeerId } from '../../../protocol/ids.js';
import type { TermIndex } from '../../../protocol/term-index.js';

// Claims are serialized IdentityClaimProto. Ratis and earlier releases send none.

/** What the identity check needs to know of a request. */
export interface Admission {
  readonly from: RaftPeerId;
  readonly claim: Uint8Array | undefined;
  /** Set for the requests of a leader: appends and snapshots. */
  readonly leaderTerm?: number;
  /** A position in the leader's log: the entry before an append, or the end of a snapshot. */
  readonly position?: TermIndex | undefined;
  /** The last entry that an append carries. */
  readonly lastEntry?: TermIndex | undefined;
  /** The leader's log is committed at least up to here. */
  readonly commitIndex?: number | undefined;
  /** The request carries the first entry of the log. */
  readonly startsLog?: boolean;
}

/** Exactly one of these is called: at once, or after the receiver has asked its peers. */
export interface AdmissionSink {
  proceed(): void;
  /** Reply negatively, with this claim, without letting the division see the request. */
  refuse(claim: Uint8Array): void;
  onFailure(error: Error): void;
}

/** The receiving end of a group's identity check. */
export interface RequestCheck {
  /** For replies to this peer. */
  claimFor(peerId: RaftPeerId): Uint8Array;
  admit(request: Admission, sink: AdmissionSink): void;
}

/** The sending end of a group's identity check. */
export interface ReplyCheck {
  /** For requests to this peer; without one, in the form that assumes nothing of the receiver. */
  claimFor(peerId?: RaftPeerId): Uint8Array;
  /**
   * Why a reply must be discarded; undefined if it counts. `acceptedInTerm` is set when the
   * follower accepted an append in that term.
   */
  checkReply(
    from: RaftPeerId,
    claim: Uint8Array | undefined,
    acceptedInTerm?: number,
  ): Error | undefined;
}

/** Without a check the group does not run here, which the request finds out by itself. */
export function admit(
  check: RequestCheck | undefined,
  request: Admission,
  sink: AdmissionSink,
): void {
  if (check === undefined) sink.proceed();
  else check.admit(request, sink);
}
