/**
 * The rules between the settings of a bucket. They are checked in the log, so no race breaks one.
 */

import type { Reader } from '../../db/types.js';
import { aclOf, isPublicGrant } from '../../model/access/acl.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { isPublicPolicy } from '../../model/access/policy.js';
import { namesClaims } from '../../model/access/provider-keys.js';
import { StoreError } from '../../model/errors.js';
import type { BucketSettings } from '../../model/namespace.js';
import { NO_MASTER_KEY, storeKeysOf } from '../state/keyring.js';
import type { Bucket } from '../state/tables.js';
import { requireWebhook } from './events.js';

const SINCE_LEVEL_2 = [
  'grants',
  'policy',
  'publicAccessBlock',
  'objectLock',
  'isEncrypted',
  'notifications',
  'redundancy',
  'snapshotSchedule',
] as const;

export function levelOfSettings(settings: BucketSettings = {}): number {
  if (namesClaims(settings.policy)) return 4;
  if (settings.encryptionRule !== undefined) return 3;
  if (settings.lifecycle?.some((rule) => rule.noncurrentExpiration?.days === 0)) return 3;
  const isNew = SINCE_LEVEL_2.some((name) => settings[name] !== undefined);
  return isNew || settings.objectOwnership === 'BucketOwnerEnforced' ? 2 : 1;
}

/** A gateway of 0.1.0 would serve such a bucket without obeying it. */
export function restrictsAccess({ policy, publicAccessBlock, objectOwnership }: BucketSettings) {
  return (policy ?? publicAccessBlock) !== undefined || objectOwnership === 'BucketOwnerEnforced';
}

/** The leader reads a policy, so that the log does not depend on what a release understands. */
export function prepareSettings(bucket: string, { policy }: BucketSettings = {}) {
  return policy === undefined
    ? undefined
    : { isPublic: isPublicPolicy(parseNewPolicy(policy, bucket)) };
}

export type PreparedSettings = ReturnType<typeof prepareSettings>;

const refusal = (s3Code: string, message: string): StoreError =>
  new StoreError('InvalidArgument', message, { details: { s3Code } });

/** `bucket` has the settings of `set` already. */
export function checkSettings(
  reader: Reader,
  bucket: Bucket,
  set: BucketSettings,
  policy: PreparedSettings,
): void {
  if (bucket.versioning !== undefined && bucket.layout !== 'flat') {
    throw new StoreError('NotSupported', 'a bucket of directories has no versions: use a flat one');
  }
  if (bucket.objectLock !== undefined && bucket.versioning !== 'enabled') {
    throw refusal('InvalidBucketState', 'object lock needs versioning: enable that, and keep it');
  }
  if (set.isEncrypted && storeKeysOf(reader).length === 0) {
    throw new StoreError('NotSupported', NO_MASTER_KEY);
  }
  for (const { webhook } of set.notifications ?? []) requireWebhook(reader, webhook);
  const grants = aclOf(bucket);
  const isEnforced = bucket.objectOwnership === 'BucketOwnerEnforced';
  if (isEnforced && grants.some(({ user }) => user !== bucket.owner)) {
    const s3Code = set.objectOwnership
      ? 'InvalidBucketAclWithObjectOwnership'
      : 'AccessControlListNotSupported';
    throw refusal(
      s3Code,
      'with BucketOwnerEnforced, the ACL grants nothing to others: use a policy',
    );
  }
  const { blockPublicAcls, blockPublicPolicy } = bucket.publicAccessBlock ?? {};
  const setsPublicAcl = (set.isPublic || set.grants) && grants.some(isPublicGrant);
  if ((blockPublicAcls && setsPublicAcl) || (blockPublicPolicy && policy?.isPublic)) {
    const message = "the bucket's public access block forbids this: change that first";
    throw new StoreError('AccessDenied', message);
  }
}
