/** What `kontiki doctor` can find. */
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
  | 'error';

/** One thing that is wrong, and the next step. */
export interface Finding {
  /** An error keeps the group or a member from working; a warning makes it slow or fragile. */
  readonly severity: 'error' | 'warning';
  readonly cause: Cause;
  /** The member that it is about; null for the group. */
  readonly member: string | null;
  readonly what: string;
  readonly next: string;
}
