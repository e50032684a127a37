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

export interface DigestVerdict {
  readonly index: number;
  readonly serial: number;
  readonly outvoted: RaftPeerId[];
  readonly disputed: RaftPeerId[];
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
}

/** A serial has 32 bits on the wire, and a peer may send the highest. */
export function nextSerial(serial: number): number {
  return Math.min(serial + 1, 0xffff_ffff);
}
