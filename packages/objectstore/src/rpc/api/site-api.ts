/** The methods of the OM's leader that concern the copy at another site. */
import type { Empty } from '../control/service.js';

/** Where a copy is, and what opens it. */
export interface SiteAccess {
  /** `https://HOST/BUCKET/PREFIX`, or the absolute path of a folder on the members of the OM. */
  readonly url: string;
  /** The copy key, which encrypts every file of the copy: 32 bytes in base64. */
  readonly key: string;
  /** The access key of the S3 service. */
  readonly credentials?: { readonly id: string; readonly secret: string } | undefined;
  /** The region with which requests are signed. Default: `us-east-1`. */
  readonly region?: string | undefined;
  /** Certificates in PEM that are trusted for the S3 service, besides the machine's. */
  readonly ca?: string | undefined;
  /** Allows `http://` to a host that is not this machine. */
  readonly allowHttp?: boolean | undefined;
}

/** How a store keeps its copy. */
export interface SiteSettings {
  /** The pause between two rounds, each of which writes a point if anything has changed. */
  readonly everyMs: number;
  /** How long a point stays after its successor was written. */
  readonly keepMs: number;
  /** Whether the files get a retention in compliance mode, so that nobody can delete them. */
  readonly isLocked: boolean;
  /** The most bytes that are sent in a second. 0 is no limit. */
  readonly bytesPerSecond: number;
  /** The buckets whose objects are left out, and which arrive empty. Absent if there are none. */
  readonly except?: readonly string[] | undefined;
}

/** Which points a standby applies. By default it applies the latest. */
export interface FollowChoice {
  /** The standby stays at the last point up to this time, in milliseconds since the epoch. */
  readonly atMs?: number | undefined;
  /** The standby applies only points that are at least this old. */
  readonly delayMs?: number | undefined;
  /** The standby applies only the points of this history. */
  readonly history?: string | undefined;
}

/** The objects whose bytes a point lacks. */
export interface LackingObjects {
  /** How many rows of the OM name a block that is lacking. */
  readonly count: number;
  /** The first of the objects, each as `BUCKET/KEY`. */
  readonly keys: readonly string[];
}

/** The result of the daily comparison of the target with the files that the points need. */
export interface SiteVerification {
  /** When the comparison ended, in milliseconds since the epoch. */
  readonly timeMs: number;
  /** How many files the kept points need. */
  readonly files: number;
  /** How many of those files are missing or corrupt. */
  readonly damagedFiles: number;
}

/** The state of the copy at another site. */
export interface SiteStatus {
  /**
   * A `primary` takes writes and sends them. A `retired` store was the primary, and is read-only
   * since a hand-over or since another store was promoted. A `standby` follows the copy.
   */
  readonly role: 'primary' | 'retired' | 'standby';
  /** Where the copy is. */
  readonly url: string;
  /** How the copy is kept. A standby shows the settings of the store that it follows. */
  readonly settings: SiteSettings;
  /** The history that this store writes, or from which a standby has its point. */
  readonly history?: string | undefined;
  /**
   * The copy has every write that was acknowledged before this time, in milliseconds since the
   * epoch. On a standby, the standby has those writes. Absent while there is no such time.
   */
  readonly completeMs?: number | undefined;
  /** How long the oldest change that is not copied, or not applied by a standby, has waited. */
  readonly waitedMs: number;
  /** About how many bytes a base has yet to examine or send. Absent unless one is being written. */
  readonly leftBytes?: number | undefined;
  /** The bytes that the present leader of the OM has sent, or has fetched for a standby. */
  readonly movedBytes: number;
  /** Why the last round has failed. Absent if it has succeeded. */
  readonly failure?: string | undefined;
  /** The objects whose bytes the last point lacks. Absent if there are none. */
  readonly lacking?: LackingObjects | undefined;
  /** The last comparison of the target with the files that the points need. */
  readonly verification?: SiteVerification | undefined;
  /** With a lock: the files of the last point cannot be deleted before this time. */
  readonly lockedUntilMs?: number | undefined;
  /** The history of the promoted store that has made this store read-only. */
  readonly supersededBy?: string | undefined;
  /** Which points a standby applies. */
  readonly follows?: FollowChoice | undefined;
}

/** What a promotion has done. */
export interface Promotion {
  /** The store has every write that was acknowledged before this time. Absent if it lacks any. */
  readonly completeMs?: number | undefined;
  /** The objects whose bytes the store lacks. Absent if there are none. */
  readonly lacking?: LackingObjects | undefined;
  /** The buckets that have arrived empty, because the copy leaves them out. */
  readonly except?: readonly string[] | undefined;
  /** Deletion and expiry are frozen, because the store was promoted from an earlier point. */
  readonly isFrozen: boolean;
  /** The access keys that work here, and that the latest point has revoked or changed. */
  readonly revivedKeys: readonly string[];
}

export type SiteChanges = {
  readonly [Name in keyof SiteSettings]?: SiteSettings[Name] | undefined;
};

export type SiteJob =
  | {
      readonly kind: 'set';
      readonly access: SiteAccess;
      readonly settings: SiteChanges;
      readonly takesOver: boolean;
      /** Does nothing on a read-only or detached store, or if the store has this set-up already. */
      readonly isDeclared?: boolean | undefined;
    }
  | {
      readonly kind: 'follow';
      readonly access: SiteAccess;
      readonly choice: FollowChoice;
      readonly discards: boolean;
    }
  | { readonly kind: 'promote'; readonly detaches: boolean; readonly isAsIs: boolean }
  | { readonly kind: 'sync' | 'handOver' | 'remove' };

export interface SiteJobReply {
  readonly isDone: boolean;
  /** This call has started the job, which is not done yet. */
  readonly isNew?: boolean;
  readonly site?: SiteStatus | undefined;
  readonly promotion?: Promotion | undefined;
}

export interface SiteDescription {
  readonly site?: SiteStatus | undefined;
  /** The store was promoted for a drill. */
  readonly isDetached?: boolean;
}

export interface OmSite {
  describeSite(args: Empty): SiteDescription;
  /**
   * Starts a job, or waits a moment for the one with this token. The caller repeats the call until
   * the job is done. A new leader starts the job again, unless its change is in the log.
   */
  runSiteJob(args: { token: string; job: SiteJob }): SiteJobReply;
  /** Any member answers it: it reads a file that the leader has just written to the target. */
  probeSite(args: { access: SiteAccess; file: string }): Empty;
}
