/** The methods of the OM for object lock, encryption and events. They need level 2 or more. */
import type { BucketEvent } from '../../model/events.js';
import type { KmsEncryption, ObjectLock } from '../../model/namespace.js';
import type { Empty } from '../control/service.js';
import type { BucketRef, Page, VersionRef } from './om-api.js';

/** The key of an object's bytes. */
export interface Cipher {
  readonly kind: 'store' | 'customer';
  /**
   * In base64. A `customer` key is sealed with the client's key. A `store` key travels as it is,
   * and the OM seals it before it is logged.
   */
  readonly key: string;
  /** From level 3. */
  readonly kms?: KmsEncryption;
}

/** Where events go. Only an administrator can define one. */
export interface Webhook {
  /** Buckets name it as `arn:minio:sqs::NAME:webhook`. */
  readonly name: string;
  /** Where the events are posted. */
  readonly url: string;
  /** The header `Authorization`. A single word is sent after `Bearer`. */
  readonly token?: string | undefined;
  /** The most events that wait for it. Default: 1,000,000. */
  readonly maxBacklog?: number | undefined;
  /** With a full backlog, events are dropped. By default the changes are refused instead. */
  readonly dropsWhenFull?: boolean | undefined;
  /**
   * The records that it gets. With `by-arn`, a rule with MinIO's ARN sends MinIO's, and any other
   * Amazon's. Default: its present format, which is `by-arn` for a new webhook and `amazon` for one
   * from 0.2.0.
   */
  readonly format?: 'by-arn' | 'amazon' | 'minio' | undefined;
}

/** Why the events of a key wait: the webhook has not taken the first of them. */
export interface EventFailure {
  /** Since the OM's leader was elected. */
  readonly attempts: number;
  /** Of the last attempt. */
  readonly reason: string;
}

/** An event in the backlog of a webhook. */
export interface WaitingEvent extends BucketEvent {
  /** Why the events of this key wait. Absent unless sending the first of them has failed. */
  readonly failure?: EventFailure;
}

/** A webhook with the state of its backlog, and without its token. */
export interface WebhookStatus extends Omit<Webhook, 'token' | 'maxBacklog'> {
  /** The most events that may wait. Then changes are refused, or their events are dropped. */
  readonly maxBacklog: number;
  /** Present if a token is stored for the header `Authorization`. */
  readonly hasToken?: true;
  /** The events that wait. */
  readonly backlog: number;
  /** The events that were dropped. */
  readonly dropped: number;
  /** When the oldest event of the backlog happened. */
  readonly oldestMs?: number;
}

export interface ProtectionCommands {
  /** With `null`, the retention is removed. To weaken one needs `bypassesGovernance`. */
  setLock(
    args: VersionRef & {
      retention?: NonNullable<ObjectLock['retention']> | null;
      hasLegalHold?: boolean;
      bypassesGovernance?: boolean;
    },
  ): Empty;
  /** One of the same name is changed, and keeps its backlog. `keepsToken` is from level 3. */
  putWebhook(args: { webhook: Webhook; keepsToken?: boolean }): Empty;
  /** Fails with `PreconditionFailed` while events wait, unless they are to be dropped. */
  removeWebhook(args: { name: string; dropsBacklog?: boolean }): { dropped: number };
  /** Takes events out of a backlog, and counts them as dropped. From level 3. */
  dropEvents(args: { name: string; sequences: readonly number[] }): { dropped: number };
  /** Queues the event of a read. */
  noteAccess(args: VersionRef & { method: 'Get' | 'Head' }): Empty;
  /**
   * Has the events of a bucket, or of all, kept in the feed for `validMs`. `end` is its end now.
   */
  watchEvents(args: Partial<BucketRef>): { bucketId: number; end: number; validMs: number };
}

/** It has a bucket, an access key, or the name of a named policy. */
export interface PolicyFlaw {
  readonly bucket?: string;
  readonly accessKeyId?: string;
  readonly policyName?: string;
  readonly isServiceAccount?: boolean;
  readonly text: string;
}

export interface ProtectionQueries {
  /** The first 20 statements of stored policies that do not do what they say. 0.2.0 lacks it. */
  findPolicyFlaws(args: Empty): {
    items: readonly PolicyFlaw[];
    /** The first 20 keys that their user does not limit. 0.3.0 lacks this and the next. */
    unboundKeys?: readonly { id: string; user: string }[];
    hasProviders?: boolean;
  };
  listWebhooks(args: Empty): { items: readonly WebhookStatus[] };
  /** The feed from `from` on. Fails with `LimitExceeded` if that part is gone. */
  readEvents(args: { bucketId: number; from: number }): {
    events: readonly BucketEvent[];
    next: number;
    hasMore: boolean;
  };
  /**
   * The id of the master key that the store's latest key is sealed with, and the number of its
   * keys.
   */
  getKeyring(args: Empty): { masterKeyId?: string; generation?: number };
  /** Those of the users who have no access key. */
  findUnknownUsers(args: { users: readonly string[] }): { users: readonly string[] };
}

/** The objects and secrets that are sealed under master keys which a member lacks. */
export interface LockedOut {
  readonly masterKeyIds: readonly string[];
  /** Absent until they have been counted. */
  readonly count?: number;
  readonly examples: readonly string[];
}

/** What a member replies without the log. */
export interface OmKeys {
  /** The ids of its own master keys, and what `getKeyring` would say. */
  describeMasterKeys(args: Empty): {
    ids: readonly string[];
    masterKeyId?: string;
    isOnDemand?: boolean;
    /** Earlier ones of `ids` that some of the store's keys are still sealed with. */
    neededIds?: readonly string[];
    lockedOut?: LockedOut | undefined;
  };
  /**
   * Fails, with the next step, unless the store can encrypt. Only the leader replies, from level 3
   * on with the names of its master keys, the current one first.
   */
  prepareEncryption(args: Empty): { keyNames?: readonly string[] };
}

/** What the leader replies without the log. */
export interface OmDelivery {
  /** The backlog of a webhook, from the event after the sequence `after` on. */
  listWaitingEvents(args: { name: string; after: number; limit: number }): Page<WaitingEvent>;
}
