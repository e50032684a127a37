/** The kinds of problem that `kontiki doctor` detects. */
export type Cause =
  | 'noMajority'
  | 'noLeader'
  | 'unreachable'
  | 'frozen'
  | 'accessDenied'
  | 'wrongGroup'
  | 'certificateExpired'
  | 'tls'
  | 'fullDisk'
  | 'damagedLog'
  | 'failed'
  | 'slowDisk'
  | 'clock'
  | 'mismatchedPeers'
  | 'laggingFollower'
  | 'cutOff'
  | 'misrouted'
  | 'splitGroup'
  | 'slowWrites'
  | 'stalled'
  | 'stateDiffers'
  | 'error';

/** A problem (`what`) and the recommended next step (`next`). */
export interface Finding {
  /** An error stops the group or a member from working; a warning makes it slow or fragile. */
  readonly severity: 'error' | 'warning';
  readonly cause: Cause;
  /** The id of the affected member; null if the finding concerns the whole group. */
  readonly member: string | null;
  readonly what: string;
  readonly next: string;
}
