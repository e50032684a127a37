/**
 * Named policies, groups and service accounts, which `mc admin` manages. A user of MinIO is an
 * access key here. Policies are attached to it by name, directly or through its groups, and a
 * service account is a key that has the rights of another.
 */
import { StoreError } from '../errors.js';
import type { AccessKey } from './access-key.js';

/** Of one access key or one group. */
export const MAX_ATTACHED_POLICIES = 100;
export const MAX_GROUPS_PER_KEY = 100;
/** Every lookup of a key carries the texts of all its policies. */
export const MAX_ATTACHED_CHARACTERS = 256 * 1024;

/** A policy that `mc admin` attaches to users and groups. */
export interface NamedPolicy {
  /** By this, users, groups and tokens refer to it. */
  readonly name: string;
  /** JSON, which is read as MinIO reads it. */
  readonly text: string;
  /** A built-in policy has neither time. */
  readonly createdMs?: number;
  /** When it was last changed, in milliseconds since the epoch. */
  readonly updatedMs?: number;
}

/** A group of `mc admin`. Its members are the access keys that name it. */
export interface Group {
  /** Unique among the groups. */
  readonly name: string;
  /** The named policies that its members have. */
  readonly policyNames?: readonly string[];
  /** As at MinIO, its members then lose all their rights, and not only those of the group. */
  readonly isDisabled?: boolean;
  /** When it was last changed, in milliseconds since the epoch. */
  readonly updatedMs: number;
}

/** An access key with the rights that it has from its parent, its groups and its policies. */
export interface EffectiveKey extends AccessKey {
  readonly attached?: readonly Pick<NamedPolicy, 'name' | 'text'>[];
  /** The `policy` of a service account, which only narrows. `policy` is then its parent's. */
  readonly ownPolicy?: string;
  /** Of a service account: when it pauses, unless its user signs in again. */
  readonly pausesMs?: number;
  /** Why it may do nothing at present, in whole sentences. */
  readonly suspension?: string;
}

/** In the details of an error, as `conflict`. */
export type IdentityConflict =
  | 'NoSuchPolicy'
  | 'NoSuchGroup'
  | 'PolicyInUse'
  | 'GroupNotEmpty'
  | 'NotAUser'
  | 'NoSuchUser'
  | 'NoSuchAccount'
  | 'ReservedKey'
  | 'AccountNotAllowed'
  | 'InvalidAccessKey'
  | 'InvalidSecretKey';

export function conflict(kind: IdentityConflict, message: string): StoreError {
  return new StoreError('InvalidArgument', message, { details: { conflict: kind } });
}

const ALL = ['arn:aws:s3:::*'];
const allow = (actions: string, Resource?: readonly string[]) => ({
  Effect: 'Allow',
  Action: actions.split(/\s+/),
  ...(Resource && { Resource }),
});
const builtIn = (name: string, ...Statement: object[]): [string, NamedPolicy] => [
  name,
  { name, text: JSON.stringify({ Version: '2012-10-17', Statement }) },
];
const DIAGNOSTICS = `admin:BandwidthMonitor admin:ConsoleLog admin:OBDInfo admin:Profiling
  admin:Prometheus admin:ServerInfo admin:ServerTrace admin:TopLocksInfo`;

/** MinIO's. A stored policy with the same name takes precedence. */
export const BUILT_IN_POLICIES: ReadonlyMap<string, NamedPolicy> = new Map([
  builtIn('consoleAdmin', allow('admin:*'), allow('kms:*'), allow('s3:*', ALL)),
  builtIn('diagnostics', allow(DIAGNOSTICS, ALL)),
  builtIn('readonly', allow('s3:GetBucketLocation s3:GetObject', ALL)),
  builtIn('readwrite', allow('s3:*', ALL)),
  builtIn('writeonly', allow('s3:PutObject', ALL)),
]);

/** Why a key cannot sign at this time, as a predicate, or undefined if it can. */
export function whyUnusable(
  key: Pick<EffectiveKey, 'isDisabled' | 'expiresMs' | 'pausesMs'>,
  nowMs: number,
): string | undefined {
  if (key.isDisabled) return 'is disabled';
  if (key.pausesMs !== undefined && nowMs >= key.pausesMs)
    return 'is paused until its user signs in again';
  return nowMs >= (key.expiresMs ?? Number.POSITIVE_INFINITY) ? 'has expired' : undefined;
}

/** Whether it is what `mc admin` calls a user. Administrators' keys are MinIO's root user. */
export function isUserKey(key: Pick<AccessKey, 'isAdmin' | 'parentId'>): boolean {
  return !key.isAdmin && key.parentId === undefined;
}

/** The part of a user's key that only `mc admin` changes, and that outlasts its replacement. */
export function attachmentsOf({
  needsPolicy,
  policyNames,
  groups,
  isDisabled,
}: Partial<AccessKey>) {
  return {
    ...(needsPolicy && { needsPolicy }),
    ...(policyNames && { policyNames }),
    ...(groups && { groups }),
    ...(isDisabled && { isDisabled }),
  };
}

/**
 * Whether `holder`, the key whose id is the name of this key's user, limits all keys of that user.
 * Any other user is only a name that keys share. The first key has the user `admin`, whether or not
 * `mc admin` has made a user of that name.
 */
export function limitsKey(
  holder: Partial<AccessKey> | undefined,
  { id, user, isAdmin }: Pick<AccessKey, 'id' | 'user' | 'isAdmin'>,
): boolean {
  if (holder?.user !== user || id === user || (isAdmin && user === 'admin')) return false;
  return isUserKey(holder) && Object.keys(attachmentsOf(holder)).length > 0;
}
