/**
 * A web console for Raft groups and the object store.
 *
 * @module kontiki-console
 */
export type { AuditEntry, AuditListing, AuditQuestion } from './api/audit.js';
export type { Finding, LoginProvider, Permissions } from './api/common.js';
export type { BatchRequest, BatchResult, ObjectChange, Selection } from './api/objects.js';
export type {
  BalancerStatus,
  LossStatus,
  MemberStatus,
  Membership,
  ScrubStatus,
  StoreOperation,
  TaskStatus,
  WebhookStatus,
} from './api/operations.js';
export type {
  BucketGrant,
  BucketQuota,
  BucketSettings,
  CorsRule,
  DefaultRetention,
  EditableRule,
  EventRule,
  LifecycleRule,
  PublicAccessBlock,
  RetentionMode,
  Setting,
  SettingChange,
  SettingRequest,
} from './api/settings.js';
export type {
  SnapshotAction,
  SnapshotDifference,
  SnapshotListing,
  SnapshotPlan,
  SnapshotSource,
  SnapshotSummary,
} from './api/snapshots.js';
export type {
  AccessKeySummary,
  BucketListing,
  BucketSummary,
  ContainerStatus,
  DatanodeStatus,
  DiskStatus,
  FindingHelp,
  GroupPlacement,
  NodeAction,
  NodeHealth,
  ObjectListing,
  ObjectPlacement,
  ObjectReport,
  ObjectSummary,
  Page,
  PipelineStatus,
  Place,
  RedundancyChoice,
  RedundancyStatus,
  RepairStatus,
  StorageStatus,
  StoreStatus,
  VisibleBucket,
} from './api/store.js';
export type {
  AccessAnswer,
  AccessQuestion,
  GroupSummary,
  NameQuery,
  NewAccount,
  PolicyRemark,
  PolicySummary,
  UserChange,
  UserRight,
  UserSource,
  UserSummary,
} from './api/users.js';
export { ConsoleError, type ConsoleErrorReason } from './errors.js';
export type {
  HttpsOptions,
  RaftConsoleOptions,
  ServingOptions,
  StoreConsoleOptions,
} from './options.js';
export type { Connection } from './server/call.js';
export type { RunningConsole } from './server/listen.js';
export { type RaftConsole, startRaftConsole, startStoreConsole } from './start.js';
export type { ServedRequest } from './store/served.js';
export type {
  ArchiveEntry,
  Credentials,
  ListQuery,
  NewAccessKey,
  ObjectContent,
  ObjectName,
  ShareRequest,
  StoreAccount,
  StoreSource,
  UploadRequest,
} from './store/source.js';
