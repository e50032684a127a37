/**
 * A replicated object store that speaks S3 and the protocols of Apache Ozone. `startObjectStore`
 * runs one for a test, `startNode` runs a node of a cluster, and `ObjectStore` is the client.
 *
 * @module kontiki-objectstore
 */
export type { Credentials } from './client/access/access-keys.js';
export type { Declarations, DeclaredBucket, DeclaredKey } from './client/access/declarations.js';
export type { DeclaredGroup, DeclaredUser } from './client/access/declared-users.js';
export type { DeclaredWebhook } from './client/access/declared-webhooks.js';
export type { AccessExplanation, AccessQuestion } from './client/access/explain.js';
export { type AccessKeyInfo, type AccessKeyOptions, ClusterAdmin } from './client/admin/admin.js';
export type { AuditReport, AuditSearchOptions } from './client/admin/audit.js';
export type { DiskBackupReport } from './client/admin/backup.js';
export type { NodeScrub, ScrubOptions, ScrubReport } from './client/admin/scrub.js';
export {
  type DeclaredSite,
  type FollowSiteOptions,
  type PromoteOptions,
  type SetSiteOptions,
  SiteCopy,
  type SyncSiteOptions,
  type WaitForSiteOptions,
} from './client/admin/site.js';
export type { ByteSource } from './client/data/data-access.js';
export type { FsckOptions, FsckProblem, FsckReport } from './client/fsck/fsck.js';
export type { LostKey } from './client/fsck/lost-keys.js';
export type { RepairOptions, RepairPlan, RepairReport } from './client/fsck/repair.js';
export { MultipartUpload } from './client/keys/multipart-upload.js';
export {
  BucketSnapshots,
  type CreateSnapshotOptions,
  type DiffSnapshotOptions,
  type RestoreSnapshotOptions,
} from './client/keys/snapshots.js';
export type {
  Abortable,
  ConnectOptions,
  CreateBucketOptions,
  DeleteOptions,
  GetOptions,
  ListOptions,
  Progress,
  PutOptions,
  RenameOptions,
  UpdateBucketOptions,
  VersionOptions,
  WatchOptions,
} from './client/object-options.js';
export { type Download, type ListEntry, ObjectStore } from './client/object-store.js';
export type { TransferSettings } from './client/settings.js';
export type { LossOutcome } from './client/status/losses.js';
export type { ClusterStatus, Finding, FindingFields, NodeSummary } from './client/status/status.js';
export type { StopCheck } from './client/status/stop-check.js';
export type { DatanodeSettings } from './datanode/index.js';
export type { AccessKey } from './model/access/access-key.js';
export type { Group, NamedPolicy } from './model/access/identities.js';
export type { Provider } from './model/access/providers.js';
export type {
  AuditedCall,
  AuditedObject,
  AuditKind,
  AuditRecord,
  AuditWay,
} from './model/audit.js';
export type { AuditQuery } from './model/audit-query.js';
export type { BlockId, BlockRef, NodeRef, Pipeline } from './model/blocks.js';
export { type ErrorDetails, isStoreError, type Reason, StoreError } from './model/errors.js';
export type { BucketEvent, EventName } from './model/events.js';
export type {
  AclEntry,
  BucketInfo,
  BucketLayout,
  BucketLink,
  BucketName,
  BucketSettings,
  ChecksumAlgorithm,
  ChecksumType,
  CorsRule,
  Grant,
  KeyAttributes,
  KeyInfo,
  KeySummary,
  KmsEncryption,
  LifecycleRule,
  NotificationRule,
  ObjectChecksum,
  ObjectLock,
  Pairs,
  PartInfo,
  Permission,
  PublicAccessBlock,
  Quota,
  RetentionMode,
  VolumeInfo,
} from './model/namespace.js';
export type { Redundancy } from './model/redundancy.js';
export type {
  RestoreInfo,
  SnapshotChange,
  SnapshotInfo,
  SnapshotSchedule,
} from './model/snapshots.js';
export type { TaskName, TaskStatus } from './model/tasks.js';
export type { AuditOptions, AuditWebhook } from './node/config/audit-options.js';
export type {
  ConsoleOptions,
  HttpsOptions,
  ListenOptions,
  NodeOptions,
  OzoneOptions,
  RoleOptions,
  S3Options,
} from './node/config/options.js';
export {
  type EmbeddedStore,
  type ObjectStoreOptions,
  type S3ClientConfig,
  startObjectStore,
} from './node/embedded.js';
export type { OzoneAddress } from './node/front-ends/ozone.js';
export { type PortRange, reservePorts } from './node/ports.js';
export type { FirstKey } from './node/startup/set-up.js';
export { type StoreNode, startNode } from './node/store-node.js';
export type { OmSettings } from './om/index.js';
export type { OzoneSettings } from './ozone/settings.js';
export type { RedundancyStatus, Tolerance } from './rpc/api/coding-api.js';
export type { GroupMembers, MemberState } from './rpc/api/group-api.js';
export type { DiskReport, DiskState } from './rpc/api/heartbeat-api.js';
export type { MetadataReport, RoleName, ScrubResult, ScrubStatus } from './rpc/api/node-api.js';
export type { OmStatistics, Written } from './rpc/api/om-api.js';
export type {
  EventFailure,
  WaitingEvent,
  Webhook,
  WebhookStatus,
} from './rpc/api/protection-api.js';
export type {
  BalancerStatus,
  NodeStatus,
  PipelineStatus,
  StorageStatus,
} from './rpc/api/scm-api.js';
export type {
  FollowChoice,
  LackingObjects,
  Promotion,
  SiteAccess,
  SiteSettings,
  SiteStatus,
  SiteVerification,
} from './rpc/api/site-api.js';
export type { S3Settings } from './s3/index.js';
export type { ScmSettings } from './scm/index.js';
