/** What members tell each other of their code and their state; see `MemberReportProto`. */
import type { RaftPeerId } from './ids.js';

export interface MemberCode {
  readonly memberId: RaftPeerId;
  readonly serial: number;
  /** Empty for a member that does not report. */
  readonly label: string;
  readonly features: string[];
}

export interface DigestRound {
  readonly id: number;
  readonly index: number;
  readonly isUrgent: boolean;
}

export interface DigestReply {
  readonly roundId: number;
  /** Empty if the member has none for this round. */
  readonly digest: string;
  readonly tookMs: number;
}

export interface LeaderOutcomes {
  readonly oldestIndex: number;
  readonly recheckIndex: number;
  readonly firstIndex: number;
  readonly hashes: Uint8Array;
  readonly askedIndices: number[];
}

export interface FollowerOutcomes {
  readonly nextIndex: number;
  readonly differs: boolean;
  readonly hasLed: boolean;
  readonly answers: { readonly index: number; readonly hash: number }[];
}

export interface OutcomeDifference {
  readonly memberId: RaftPeerId;
  readonly index: number;
  readonly hasLed: boolean;
}

export interface DigestVerdict {
  readonly index: number;
  readonly serial: number;
  readonly outvoted: RaftPeerId[];
  readonly disputed: RaftPeerId[];
  readonly outcomes: OutcomeDifference[];
  readonly servingId?: RaftPeerId;
}

export interface MemberReport {
  readonly codesHash?: string;
  readonly codes: MemberCode[];
  readonly verdict: DigestVerdict | undefined;
  readonly round?: DigestRound | undefined;
  readonly digest?: DigestReply | undefined;
  readonly canDigest?: boolean;
  readonly urgesRound?: boolean;
  readonly wantedEntries?: number;
  readonly leaderOutcomes?: LeaderOutcomes | undefined;
  readonly followerOutcomes?: FollowerOutcomes | undefined;
  readonly silenceSerial?: number;
  readonly isShortOfSpace?: boolean;
  readonly room?: { readonly bytes: number; readonly index: number } | undefined;
}

/** A serial has 32 bits on the wire, and a peer may send the highest. */
export function nextSerial(serial: number): number {
  return Math.min(serial + 1, 0xffff_ffff);
}
