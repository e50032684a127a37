/** Questions that take several decisions. */

import type { Grant } from '../namespace.js';
import { aclOf, findGrant, fullControlOf, isPublicGrant, type WithAcl } from './acl.js';
import { ACTIONS } from './actions.js';
import {
  type AccessRequest,
  type AccessTarget,
  type Decision,
  decideAccess,
  decideDenial,
  type Principal,
  s3NameOf,
  withPrefix,
} from './decide.js';
import { parseMinioPolicy } from './minio-policy.js';
import { matchesWarily, type Pattern } from './patterns.js';
import { parsePolicy, resourcesFor, type Statement } from './policy.js';
import { followsMinio, hasAnyPolicy, hasOnlyPolicies } from './principal.js';
import { valuesOf } from './request-values.js';

/** Whoever may list a key may also learn that it is missing. Others are told nothing. */
export function decideRead(request: AccessRequest): Decision {
  const decision = decideAccess(request);
  const { object, key = '', values, action } = request;
  if (object !== undefined || ACTIONS[action].of !== 'object') return decision;
  const listing = decideAccess({
    ...request,
    action: 'ListBucket',
    values: withPrefix(values, key),
  });
  if (listing.isAllowed || !decision.isAllowed) return listing.isAllowed ? listing : decision;
  // A signed reader would take a refusal for a fault of its key, so it is told, as at MinIO.
  return request.principal === undefined ? listing : decision;
}

/** For the tags of an upload or a copy, which at MinIO need no Allow of their own (S3-71e). */
export function decideCarriedTags(request: AccessRequest): Decision {
  if (!followsMinio(request.principal)) return decideAccess(request);
  return decideDenial(request) ?? { isAllowed: true, reason: 'No policy denies it.' };
}

/**
 * Whether an upload that may not make these grants to others is stored without them, as at MinIO.
 * Its bucket would ignore them anyway (S3-71e).
 */
export function mayOmitGrants(
  { principal, bucket }: Pick<AccessRequest, 'principal' | 'bucket'>,
  grants: readonly Grant[],
): boolean {
  const areIgnored = bucket?.publicAccessBlock?.ignorePublicAcls === true;
  return areIgnored && followsMinio(principal) && grants.every(isPublicGrant);
}

export interface Ownership {
  readonly owner: string;
  /** The object as the writer's further rights to it are judged, such as that to give it an ACL. */
  readonly object: WithAcl;
  /** Whether the owner's grant must be stored, since it is what gives that user rights (S3-75). */
  readonly isGuest: boolean;
}

/**
 * Who owns a new object. A writer gets rights to it only if the bucket's ACL lets them write, or
 * its ownership controls say so. A policy that allows the write allows no more (S3-75a).
 */
export function ownershipOf(
  bucket: AccessTarget,
  principal: Principal | undefined,
  cannedAcl?: string,
): Ownership {
  const { objectOwnership, owner, publicAccessBlock } = bucket;
  const ofBucket = { owner, object: { owner }, isGuest: false };
  if (objectOwnership === 'BucketOwnerEnforced') return ofBucket;
  const grants = aclOf(bucket).filter(
    (grant) => !(publicAccessBlock?.ignorePublicAcls && isPublicGrant(grant)),
  );
  const isByAcl = findGrant(grants, principal?.user, 'WRITE') !== undefined;
  if (principal === undefined) {
    const anyone = { group: 'AllUsers', permission: 'FULL_CONTROL' } as const;
    return isByAcl ? { ...ofBucket, object: { owner, grants: [anyone] } } : ofBucket;
  }
  const { user, isAdmin } = principal;
  const isByPolicy = hasOnlyPolicies(principal) || !(isAdmin || isByAcl);
  if (isByPolicy && objectOwnership === undefined) return ofBucket;
  const object = { owner: user, grants: [fullControlOf(user)] };
  const isGiven =
    objectOwnership === 'BucketOwnerPreferred' && cannedAcl === 'bucket-owner-full-control';
  if (isGiven) return { ...ofBucket, object };
  return {
    owner: user,
    object,
    isGuest: user !== owner && !isAdmin && !hasOnlyPolicies(principal),
  };
}

/** The names of the tags on which rights depend. A name can be in both lists. */
export interface PolicyTags {
  /** An object has fewer rights without one of these. */
  readonly granting: readonly string[];
  /** An object has more rights without one of these. */
  readonly restricting: readonly string[];
}

export function policyTagsOf(statements: readonly Statement[]): PolicyTags {
  const granting = new Set<string>();
  const restricting = new Set<string>();
  for (const { isDeny, conditions } of statements) {
    for (const { key, name, holds } of conditions) {
      if (key !== 's3:ExistingObjectTag/') continue;
      const list = holds(() => undefined, isDeny) === isDeny ? granting : restricting;
      list.add(name.slice(key.length));
    }
  }
  return { granting: [...granting], restricting: [...restricting] };
}

/** An access key with limits could otherwise make one without them. */
export function isUnlimited(principal: Principal): boolean {
  const { isReadOnly, buckets, suspension } = principal;
  return !isReadOnly && (buckets ?? suspension) === undefined && !hasAnyPolicy(principal);
}

/**
 * Whether a listing of buckets shows this one: the user's own, or one that the key's policy names.
 */
export function isBucketShown(principal: Principal, bucket: AccessTarget): boolean {
  const name = s3NameOf(bucket);
  const { owner } = bucket;
  const { buckets, policy, isAdmin, user, limitPolicy, attached = [] } = principal;
  if (buckets?.includes(name) === false) return false;
  const values = valuesOf({ principal, action: 'ListAllMyBuckets' });
  const isListedAtMinio = (text: string): boolean =>
    parseMinioPolicy(text).statements.some(
      (one) =>
        !one.isDeny &&
        one.actions.has('ListAllMyBuckets') &&
        resourcesFor(one, 'ListBucket').some((pattern) =>
          matchesWarily(pattern, name, values, one.isNotResource),
        ) !== one.isNotResource,
    );
  if (limitPolicy !== undefined && !isListedAtMinio(limitPolicy)) return false;
  if (attached.some(({ text }) => isListedAtMinio(text))) return true;
  if (policy === undefined)
    return !hasOnlyPolicies(principal) && (isAdmin === true || user === owner);
  return parsePolicy(policy).some(
    ({ isDeny, actions, resources, isNotResource }) =>
      !isDeny &&
      [...actions].some((action) => ACTIONS[action].of !== 'service') &&
      resources.some((pattern) =>
        matchesWarily(bucketPart(pattern), name, values, isNotResource),
      ) !== isNotResource,
  );
}

function bucketPart(pattern: Pattern): Pattern {
  return pattern.includes('/') ? pattern.slice(0, pattern.indexOf('/')) : pattern;
}
