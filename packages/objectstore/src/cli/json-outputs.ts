/**
 * What each command prints with `--json`. `npm run generate` turns these types and their comments
 * into docs/objectstore/json.md. A released field stays.
 */

import type { AccessExplanation } from '../client/access/explain.js';
import type { AccessKeyInfo } from '../client/admin/admin.js';
import type { DiskBackupReport } from '../client/admin/backup.js';
import type { ScrubReport } from '../client/admin/scrub.js';
import type { FsckReport } from '../client/fsck/fsck.js';
import type { RepairReport } from '../client/fsck/repair.js';
import type { ListEntry } from '../client/object-store.js';
import type { ClusterStatus } from '../client/status/status.js';
import type { StopCheck } from '../client/status/stop-check.js';
import type { Space } from '../minio/importer.js';
import type { Remark } from '../minio/report.js';
import type { Amounts } from '../minio/survey.js';
import type { AccessKey } from '../model/access/access-key.js';
import type { Group, NamedPolicy } from '../model/access/identities.js';
import type { AuditRecord } from '../model/audit.js';
import type { BucketInfo, VolumeInfo } from '../model/namespace.js';
import type { Redundancy } from '../model/redundancy.js';
import type {
  RestoreInfo,
  SnapshotChange,
  SnapshotInfo,
  SnapshotSchedule,
} from '../model/snapshots.js';
import type { OzoneAddress } from '../node/front-ends/ozone.js';
import type { LostDrives } from '../node/recovery/declare-lost.js';
import type { RestorePlan } from '../node/recovery/restore-plan.js';
import type { RedundancyStatus, Tolerance } from '../rpc/api/coding-api.js';
import type { DiskReport } from '../rpc/api/heartbeat-api.js';
import type { RoleName } from '../rpc/api/node-api.js';
import type { Written } from '../rpc/api/om-api.js';
import type { WaitingEvent, WebhookStatus } from '../rpc/api/protection-api.js';
import type { Promotion, SiteStatus } from '../rpc/api/site-api.js';
import type { ProviderStatus, TokenReport } from '../rpc/om/sign-ins.js';
import type { CopyReport, DamagedPoint } from '../site/offline/verify.js';

export interface CommandError {
  /** Such as `KONTIKI_STORE_NO_SUCH_KEY`, or the system's, such as `ENOSPC`. */
  readonly code: string | undefined;
  /** The cause and the next step, for people. */
  readonly message: string;
}

interface OfBucket {
  /** `BUCKET`, or `/VOLUME/BUCKET`. */
  readonly bucket: string;
}

interface OfKey extends OfBucket {
  readonly key: string;
}

interface OfFile {
  /** The path of the local file. */
  readonly file: string;
}

interface OfNode {
  /** The node, as the command named it. */
  readonly node: string;
}

interface Confirmed {
  /** False if nothing was changed, because `--yes` was not given. */
  readonly isDone: boolean;
}

interface SavedObjects {
  /** The history of the point that was read. */
  readonly history: string;
  /** The time of that point. */
  readonly atMs: number;
  /** How many files were written. */
  readonly objects: number;
  /** The size of those files. */
  readonly bytes: number;
  /** How many objects could not be written. */
  readonly failures: number;
}

interface ChosenPolicy {
  readonly policy: Redundancy;
  /** The losses that data with this policy survives. */
  readonly willSurvive: Tolerance;
}

interface ImportSurvey {
  /** A description of the drives, for people. */
  readonly drives: string;
  readonly buckets: readonly (Amounts & { readonly name: string })[];
  readonly users: number;
  readonly groups: number;
  readonly policies: number;
  readonly serviceAccounts: number;
  readonly webhooks: number;
}

interface ImportComparison {
  readonly buckets: readonly string[];
  /** This and the next three count the versions and delete markers on MinIO's drives. */
  readonly equal: number;
  readonly repaired: number;
  /** A client has deleted or replaced them since the import. */
  readonly superseded: number;
  readonly failed: number;
  /** How many items could not be verified. With any, the command exits with 1. */
  readonly leftOut: number;
}

interface ImportResult extends Amounts {
  readonly buckets: number;
  /** How many items could not be imported. With any, the command exits with 1. */
  readonly leftOut: number;
}

/** The name of an entry is its command, or several with commas between them. */
export interface JsonOutputs {
  /**
   * The last line of any command that fails. A wrong flag or a missing argument is only reported on
   * standard error.
   */
  failure: { readonly error: CommandError };
  /**
   * With `--recursive`, `put`, `get` and `rm` print this for each file or key that fails, and go on
   * with the others.
   */
  'failure in a folder': {
    /** With `put`. */
    readonly file?: string;
    /** With `get` and `rm`. */
    readonly key?: string;
    readonly error: CommandError;
  };
  /** One line when the node is ready. */
  'start, server': {
    readonly id: string;
    /** `HOST:PORT` of its first cluster port, which `--node` and `--join` take. */
    readonly address: string;
    readonly clusterId: string;
    readonly roles: readonly RoleName[];
    /** The URL of the S3 gateway, with the role `s3`. */
    readonly s3Endpoint: string | undefined;
    /** With `--ozone`. */
    readonly ozone: OzoneAddress | undefined;
    /** The URL below which `/metrics`, `/livez` and `/readyz` are served. */
    readonly monitoringUrl: string | undefined;
    /** Absent with `--no-console`. */
    readonly consoleUrl: string | undefined;
    /** The preset access key, or else the oldest of an administrator. */
    readonly accessKeyId: string | undefined;
    /** Its secret, if the key is new or the output is a terminal. A preset one is never printed. */
    readonly secretKey: string | undefined;
  };
  /** The key that was stored. */
  put: OfKey & Written;
  /** A line for each file that was stored. */
  'put --recursive': OfKey & OfFile & Written;
  /** The file that was saved; with `--recursive`, a line for each. */
  get: OfKey & OfFile & Pick<Written, 'size' | 'etag' | 'versionId'>;
  /** A line for each bucket of the volume, or the bucket that was created. */
  'ls, mb': BucketInfo;
  /** A line for each volume. */
  'ls /': VolumeInfo;
  /** A line for each key, and without `--recursive` for each common prefix. */
  'ls BUCKET': ListEntry;
  /** One line, also with `--recursive`. */
  rm: OfKey & {
    /** How many keys were deleted. */
    readonly deleted: number;
  };
  /** The bucket that was deleted. */
  rb: OfBucket;
  /** The new snapshot, or a line for each one. */
  'snapshot create, snapshot list': SnapshotInfo;
  /** A line for each change. */
  'snapshot diff': SnapshotChange;
  /** What a restore would undo. */
  'snapshot restore': Confirmed & {
    /** How many keys have had each kind of change since the snapshot. */
    readonly changes: Readonly<Record<SnapshotChange['type'], number>>;
  };
  /** The finished restore. */
  'snapshot restore --yes': RestoreInfo & Confirmed;
  /** The snapshot that was deleted, or would be. */
  'snapshot delete': SnapshotInfo & Confirmed;
  /**
   * The schedule from now on. If it would delete snapshots and `--yes` is missing, their number.
   */
  'snapshot schedule':
    | (OfBucket & {
        /** Null if the bucket has none. */
        readonly schedule: SnapshotSchedule | null;
      })
    | (OfBucket & {
        /** How many scheduled snapshots would be deleted. */
        readonly surplus: number;
        readonly isDone: false;
      });
  /** The key with its secret. Only `key show` has `createdMs`. */
  'key create, key show': Omit<AccessKey, 'createdMs'> & Partial<Pick<AccessKey, 'createdMs'>>;
  /** A line for each key, without its secret. */
  'key list': AccessKeyInfo;
  /** The key that was revoked. */
  'key revoke': { readonly id: string };
  /** A line for each group. */
  'key groups': Group & {
    /** The ids of their access keys. */
    readonly members: readonly string[];
  };
  /** A line for each named policy. */
  'key policies': NamedPolicy;
  /** A line for each user. */
  'user list': AccessKeyInfo;
  /** A line for each group. */
  'group list': JsonOutputs['key groups'];
  /** A line for each named policy. */
  'named-policy list': NamedPolicy;
  /** What was set or removed. */
  'user set, user remove, group set, group remove, named-policy set, named-policy remove': {
    readonly name: string;
  };
  /** A line for each provider. */
  'idp list': ProviderStatus;
  /** The checks and their result. */
  'idp explain': TokenReport;
  /** The provider. */
  'idp accept-issuer, idp remove': { readonly name: string };
  /** The policy document itself, or `{}` if the bucket has none. */
  'policy show': Readonly<Record<string, unknown>>;
  /** The bucket whose policy was changed. */
  'policy set, policy remove': OfBucket;
  /** The decision. */
  explain: AccessExplanation;
  /** The keys, buckets and webhooks that the file has changed, for people. */
  declare: { readonly changed: readonly string[] };
  /** The webhook that was added or changed. */
  'webhook add': {
    readonly name: string;
    /** What the notification rules of buckets call it. */
    readonly arn: string;
  };
  /** A line for each webhook. */
  'webhook list': WebhookStatus;
  /** A line for each event, up to `--limit`. */
  'webhook backlog': WaitingEvent;
  /** The webhook, and what it has lost. */
  'webhook drop, webhook remove': {
    readonly name: string;
    /** How many events were dropped. */
    readonly dropped: number;
  };
  /** The whole status, as `admin.status()` of the client returns it. */
  status: ClusterStatus;
  /** One line, also with `--wait`: the last check. */
  'safe-to-stop': StopCheck;
  /** The result of the check. */
  fsck: FsckReport;
  /** What a repair would delete, or with `--yes` has deleted. */
  'fsck --repair': RepairReport;
  /** The scrubs of each node; with `--wait`, when they have ended. */
  scrub: ScrubReport;
  /** The node that was changed. */
  'node decommission, node recommission, node remove': OfNode & {
    /** After `node remove`: what to do if the other nodes cannot hold the cluster's code. */
    readonly advice?: string | undefined;
  };
  /** The maintenance that has begun. */
  'node pause': OfNode & {
    /** When it ends by itself. */
    readonly untilMs: number;
  };
  /** The node whose maintenance has ended. */
  'node resume': OfNode;
  /** The disk; with `--wait`, when it is empty. */
  'disk empty': OfNode & DiskReport;
  /** The disk that was written off. */
  'disk write-off': OfNode & {
    readonly path: string;
    /** How many containers the node no longer waits for. */
    readonly containers: number;
  };
  /** The cluster's policy, and how far it is applied. An SCM of 0.1.0 gives only `policy`. */
  redundancy: RedundancyStatus | { readonly policy: 'replicas' };
  /** The policy that was set. */
  'redundancy POLICY': ChosenPolicy;
  /** The policy of the bucket's new objects. */
  'redundancy --bucket': OfBucket &
    ChosenPolicy & {
      /** False if the bucket follows the cluster. */
      readonly isOwn: boolean;
    };
  /** The new count. On a single node it can change the policy, and the line then names that too. */
  replicas: { readonly replicas: number } & Partial<ChosenPolicy>;
  /** The clock is trusted again. */
  'accept-clock': { readonly isAccepted: true };
  /** One line for each record, as in the [audit log](audit-log.md) itself. */
  audit: AuditRecord;
  /** The state from now on. */
  'freeze, unfreeze': { readonly isFrozen: boolean };
  /** The nodes that have stored a backup on their disks, and those that have failed to. */
  backup: DiskBackupReport;
  /** The file that was written and verified. */
  'backup FILE': {
    /** Its absolute path. */
    readonly path: string;
    readonly bytes: number;
    readonly clusterId: string;
    readonly createdMs: number;
  };
  /** The state of the copy, or of the standby, when the command ends. */
  'site set, site sync, site follow': SiteStatus;
  /** The store keeps no copy any more. */
  'site remove': { readonly isRemoved: true };
  /** The state in which the store begins to take writes. */
  'site promote': Promotion;
  /** One line for each history that has points, oldest first. */
  'site points': {
    /** The name of the history. */
    readonly history: string;
    /** An `abandoned` history keeps its last point until `--drop`. An `ended` one expires. */
    readonly state: 'latest' | 'abandoned' | 'ended';
    /** The time of each point, oldest first. */
    readonly timesMs: readonly number[];
  };
  /** The history that the command would drop, or with `--yes` has dropped. */
  'site points --drop': { readonly history: string } & Confirmed;
  /** One line for each damaged point, and then the line `verified`. */
  'site verify': { readonly damaged: DamagedPoint } | { readonly verified: CopyReport };
  /** One line for each object that has failed, and then the line `saved`. */
  'site get':
    | { readonly key: string; readonly error: CommandError }
    | { readonly saved: SavedObjects };
  /** What the command would change, or with `--yes` has changed. */
  'restore, recover': RestorePlan & Confirmed;
  /** The drives that the command would give up, or with `--yes` has given up. */
  'declare-lost': LostDrives & Confirmed;
  /**
   * The lines `found`, `space` and `imported`, in this order, and among them a line for each
   * remark. `--dry-run` ends after `found`. `--verify` prints the remarks, and then `verified`.
   */
  'import-minio':
    | { readonly found: ImportSurvey }
    | { readonly space: Space }
    | { readonly imported: ImportResult }
    | { readonly verified: ImportComparison }
    | Remark;
  /** The buckets and settings about which `status` has warned. */
  'import-minio --accept': { readonly accepted: readonly string[] };
  /** The buckets of unfinished imports that were removed. */
  'import-minio --discard': { readonly discarded: readonly string[] };
}
