/** What an object store gives the console. Its refusals are ConsoleErrors. */
import type { AuditListing, AuditQuestion } from '../api/audit.js';
import type { LoginProvider, Permissions } from '../api/common.js';
import type { BatchRequest, BatchResult, ObjectChange, Selection } from '../api/objects.js';
import type { StoreOperation } from '../api/operations.js';
import type { BucketSettings, SettingRequest } from '../api/settings.js';
import type { SnapshotSource } from '../api/snapshots.js';
import type {
  AccessKeySummary,
  BucketListing,
  FindingHelp,
  NodeAction,
  ObjectListing,
  ObjectPlacement,
  ObjectReport,
  Page,
  RedundancyChoice,
  StoreStatus,
} from '../api/store.js';
import type { UserSource } from '../api/users.js';
import type { Connection } from '../server/call.js';
import type { ServedRequest } from './served.js';

export interface Credentials {
  readonly id: string;
  readonly secret: string;
}

export interface ObjectName {
  readonly bucket: string;
  readonly key: string;
  /** Default: the current version. */
  readonly versionId?: string | undefined;
}

export interface ListQuery {
  readonly bucket: string;
  readonly prefix: string;
  readonly cursor?: string | undefined;
  readonly limit: number;
  /** Also lists earlier versions and delete markers. */
  readonly versions: boolean;
  /** Lists only the newest version of each key, also if that is a delete marker. */
  readonly deleted?: boolean;
  /** Only the entries that have this in their names, in either case. */
  readonly search?: string;
  /** Default: `name`. */
  readonly order?: 'name' | 'nameDescending' | 'newest' | 'oldest' | 'largest' | 'smallest';
}

export interface UploadRequest extends Omit<ObjectName, 'versionId'> {
  /** Throws if the upload is broken off; then nothing may be stored. */
  readonly body: AsyncIterable<Uint8Array>;
  readonly contentType: string | undefined;
  /** Without it, an existing key is a `Conflict`. */
  readonly replace: boolean;
}

export interface ObjectContent {
  readonly size: number;
  readonly contentType?: string | undefined;
  read(): AsyncIterable<Uint8Array>;
  /** `end` is exclusive. Without this method there is no preview. */
  readRange?(start: number, end: number): AsyncIterable<Uint8Array>;
}

/** An object for an archive, or the reason why it is left out. */
export type ArchiveEntry =
  | { readonly key: string; readonly modifiedMs: number; readonly content: ObjectContent }
  | { readonly key: string; readonly problem: string };

export interface ShareRequest extends ObjectName {
  readonly seconds: number;
  /** The name under which the browser reaches this machine. */
  readonly hostname: string;
}

export type NewAccessKey = Omit<
  AccessKeySummary,
  | 'id'
  | 'createdMs'
  | 'hasPolicy'
  | 'parentId'
  | 'isUnusable'
  | 'isDisabled'
  | 'name'
  | 'expiresMs'
  | 'policies'
> & {
  /** The key gets a policy for its `buckets`, if they belong to another user. */
  readonly grantsBuckets?: boolean;
};

/**
 * The store as one access key sees it. The console checks `permissions` before it calls the methods
 * for the cluster and for access keys; those for buckets and objects check access themselves.
 */
export interface StoreAccount {
  readonly user: string;
  readonly permissions: Permissions;
  /** Present if the user has signed in through a provider. */
  readonly displayName?: string | undefined;
  readonly users?: UserSource;
  /** Ends all sessions that such a user has in the console. */
  signOut?(): Promise<void>;
  /**
   * A token for `StoreSource.resume`, which carries `scope`. It ends with the access key. Unless it
   * is for others, it also ends with the session.
   */
  delegate?(
    scope: string,
    terms: { readonly seconds: number; readonly isForOthers?: boolean },
  ): Promise<string>;

  /** Resolves within seconds, also without a majority. */
  status(): Promise<StoreStatus>;
  changeNode(nodeId: string, action: NodeAction): Promise<void>;
  /** Resolves to a sentence that says what happened. */
  operate?(operation: StoreOperation): Promise<string>;
  listRedundancies?(): Promise<readonly RedundancyChoice[]>;
  /** Undefined for an unknown code. */
  explainFinding?(code: string): FindingHelp | undefined;

  listBuckets(prefix: string, cursor: string | undefined): Promise<BucketListing>;
  /** Without `redundancy`, the bucket follows the policy of the cluster. */
  createBucket(name: string, isVersioned: boolean, redundancy?: string): Promise<void>;
  deleteBucket(name: string): Promise<void>;
  readSettings?(bucket: string): Promise<BucketSettings>;
  /** Resolves to a `warning`, and changes nothing, if the request lacks a `confirm` of that. */
  changeSetting?(request: SettingRequest): Promise<{ readonly warning?: string }>;
  readonly snapshots?: SnapshotSource;

  listObjects(query: ListQuery): Promise<ObjectListing>;
  describeObject(name: Omit<ObjectName, 'versionId'>): Promise<ObjectReport>;
  locateObject(name: ObjectName): Promise<ObjectPlacement>;
  upload(request: UploadRequest, signal: AbortSignal): Promise<void>;
  download(name: ObjectName, signal: AbortSignal): Promise<ObjectContent>;
  deleteObject(name: ObjectName): Promise<void>;
  changeObject?(change: ObjectChange): Promise<void>;
  changeBatch?(request: BatchRequest): Promise<BatchResult>;
  /** Resolves once it is known that the folders may be listed. */
  openArchive?(selection: Selection, signal: AbortSignal): Promise<AsyncIterable<ArchiveEntry>>;
  /** A URL from which anyone can download the object, for a time. */
  share(request: ShareRequest): Promise<string>;

  listAccessKeys(cursor: string | undefined): Promise<Page<AccessKeySummary>>;
  createAccessKey(key: NewAccessKey): Promise<Credentials>;
  revokeAccessKey(id: string): Promise<void>;
  /** Searches the audit log. The caller needs the permission `manageKeys`. */
  searchAudit?(question: AuditQuestion): Promise<AuditListing>;
}

export interface StoreSource {
  /**
   * Undefined if the key is unknown or the secret is wrong. Called for every request, so that a
   * revoked key ends its sessions. Rejects if the store does not reply within `timeoutMs`. The
   * account serves the one request that came over `connection`.
   */
  authenticate(
    credentials: Credentials,
    timeoutMs: number,
    connection?: Connection,
  ): Promise<StoreAccount | undefined>;
  /** The same for a token of `finishSignIn` or `delegate`, on any node. */
  resume?(
    token: string,
    timeoutMs: number,
    connection: Connection,
  ): Promise<{ readonly account: StoreAccount; readonly scope: string | undefined } | undefined>;
  /** Whether shared links have a configured address, which browsers reach from anywhere. */
  readonly hasPublicGateway?: boolean;
  /** The URL of the S3 gateway, given the name under which a browser reaches this machine. */
  readonly gatewayUrlFor?: ((hostname: string) => string) | undefined;
  listProviders?(): Promise<readonly LoginProvider[]>;
  /** The browser keeps `sealed`, and goes to `url`. */
  beginSignIn?(
    provider: string,
    redirectUri: string,
  ): Promise<{ readonly url: string; readonly sealed: string }>;
  /** Takes the query with which the provider has sent the browser back. Resolves to a token. */
  finishSignIn?(sealed: string, query: string, connection?: Connection): Promise<string>;
  /** Is called once for each action of a user, also if it was refused. It must not throw. */
  served?(request: ServedRequest): void;
}
