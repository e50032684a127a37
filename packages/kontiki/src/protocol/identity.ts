import type { Lineage } from './lineage.js';

/** Bytes of a group identity. */
export const IDENTITY_BYTES = 16;

/** What a member knows of the identity of its group; docs/group-identity.md explains the states. */
export interface IdentityState {
  /** Random bytes, in hexadecimal. While `ballot` is 0 they stand for this process alone. */
  readonly id: string;
  /** Term of the leader that proposed `id`; 0 if none did. */
  readonly ballot: number;
  /** Term of the log's first entry, if the leader that wrote that entry chose `id`; else 0. */
  readonly foundedTerm: number;
  /** Digest of the peers that the group was formed with, in hexadecimal; empty if unknown. */
  readonly founders: string;
  /** `foundedTerm` is set, and the first entry is committed. */
  readonly isRooted: boolean;
  /** A majority of the voters has stored `id`: no leader of this group will choose another. */
  readonly isEstablished: boolean;
}

/** Why a request was refused. */
export const Refusal = {
  NONE: 0,
  /** The two servers have different histories. */
  OTHER_HISTORY: 1,
  /** The sender is empty, and the receiver's group has no such member at its address. */
  NOT_A_MEMBER: 2,
  /** The receiver has no identity yet, and none of its peers belongs to the sender's group. */
  NOT_MY_PEERS: 3,
} as const;
export type Refusal = (typeof Refusal)[keyof typeof Refusal];

/** What a server says about itself in each request and reply to another server. */
export interface IdentityClaim extends IdentityState {
  /** The sender has no entry, no snapshot, and no identity that binds it. */
  readonly isEmpty: boolean;
  /** The state is on the sender's disk. */
  readonly isDurable: boolean;
  /** The sender's address in its own configuration; empty if it has none there. */
  readonly address: string;
  /** In a request: it only asks for the receiver's claim. */
  readonly isProbe: boolean;
  /** In a reply: a `Refusal`, or a value of a later version. */
  readonly refusal: number;
  /** Absent in the claims of earlier releases. */
  readonly lineage?: Lineage;
}
