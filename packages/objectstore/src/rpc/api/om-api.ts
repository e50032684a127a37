/**
 * The methods of the object manager (OM). Commands go through its Raft log, and their arguments
 * are therefore a stored format. Queries are linearizable.
 *
 * Names are ordered by their UTF-8 bytes. Every `after` is exclusive, and need not exist.
 */

import type { ServiceClient } from '../control/service.js';
import type { AccessKeyCommands, AccessKeyQueries } from '../om/access-keys.js';
import type { AccountingQueries } from '../om/accounting.js';
import type { BucketCommands, BucketQueries } from '../om/buckets.js';
import type { IdentityCommands, IdentityQueries } from '../om/identities.js';
import type { ImportCommands, ImportQueries } from '../om/imports.js';
import type { MultipartCommands, MultipartQueries } from '../om/multipart.js';
import type { ReadQueries } from '../om/reads.js';
import type { SignInCommands } from '../om/sign-ins.js';
import type { WriteCommands } from '../om/writes.js';
import type { OzoneCommands, OzoneQueries } from './ozone-api.js';
import type { ProtectionCommands, ProtectionQueries } from './protection-api.js';
import type { OmRecovery } from './recovery-api.js';
import type { SnapshotCommands, SnapshotQueries } from './snapshot-api.js';

export type { OmStatistics } from '../om/accounting.js';
export {
  type BucketRef,
  type Caller,
  callerOf,
  type KeyRef,
  type ListArgs,
  type Listing,
  type Page,
  type UploadRef,
  type VersionRef,
} from '../om/arguments.js';
export type { CountedVolume } from '../om/buckets.js';
export type { ClockDoubt, OmClock } from '../om/clock.js';
export type { Attachment, KeyChanges } from '../om/identities.js';
export {
  CURRENT,
  type FoundKey,
  type FoundUpload,
  type ReadOptions,
  type Selection,
} from '../om/reads.js';
export type {
  BlockLease,
  CommitResult,
  Conditions,
  Deleted,
  KeyCommit,
  KeyToDelete,
  Protection,
  WriteIntent,
  Written,
  WrittenData,
} from '../om/writes.js';

export { GROUP_LEVEL, MAX_GROUP_KEYS } from '../om/writes.js';

export interface OmCommands
  extends BucketCommands,
    WriteCommands,
    MultipartCommands,
    ImportCommands,
    AccessKeyCommands,
    IdentityCommands,
    SignInCommands,
    SnapshotCommands,
    OmRecovery,
    ProtectionCommands,
    OzoneCommands {}

export interface OmQueries
  extends BucketQueries,
    ReadQueries,
    MultipartQueries,
    ImportQueries,
    AccessKeyQueries,
    IdentityQueries,
    AccountingQueries,
    SnapshotQueries,
    ProtectionQueries,
    OzoneQueries {}

export type OmApi = OmCommands & OmQueries;
export type OmClient = ServiceClient<OmApi>;
