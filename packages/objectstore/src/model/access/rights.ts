/** Questions that take several decisions. */
import { ACTIONS } from './actions.js';
import {
  type AccessRequest,
  type AccessTarget,
  type Decision,
  decideAccess,
  type Principal,
  s3NameOf,
} from './decide.js';
import { matches, type Pattern } from './patterns.js';
import { parsePolicy } from './policy.js';

/** Whoever may list a key may also learn that it is missing. Others are told nothing. */
export function decideRead(request: AccessRequest): Decision {
  const decision = decideAccess(request);
  const { object, key = '', values, action } = request;
  if (object !== undefined || ACTIONS[action].of !== 'object') return decision;
  const listing = decideAccess({
    ...request,
    action: 'ListBucket',
    values: (name) => (name.toLowerCase() === 's3:prefix' ? [key] : values?.(name)),
  });
  if (listing.isAllowed || !decision.isAllowed) return listing.isAllowed ? listing : decision;
  // A signed reader would take a refusal for a fault of its key, so it is told, as at MinIO.
  return request.principal === undefined ? listing : decision;
}

/** An access key with limits could otherwise make one without them. */
export function isUnlimited(principal: Principal): boolean {
  const { isReadOnly, buckets, policy, sessionPolicy } = principal;
  return !isReadOnly && (buckets ?? policy ?? sessionPolicy) === undefined;
}

/**
 * Whether a listing of buckets shows this one: the user's own, or one that the key's policy names.
 */
export function isBucketShown(principal: Principal, bucket: AccessTarget): boolean {
  const name = s3NameOf(bucket);
  const { owner } = bucket;
  const { buckets, policy, isAdmin, user } = principal;
  if (buckets?.includes(name) === false) return false;
  if (policy === undefined) return isAdmin === true || user === owner;
  const values = (key: string) => (/^aws:user(name|id)$/i.test(key) ? [user] : undefined);
  return parsePolicy(policy).some(
    ({ isDeny, actions, resources, isNotResource }) =>
      !isDeny &&
      [...actions].some((action) => ACTIONS[action].of !== 'service') &&
      resources.some((pattern) => matches(bucketPart(pattern), name, values)) !== isNotResource,
  );
}

function bucketPart(pattern: Pattern): Pattern {
  return pattern.includes('/') ? pattern.slice(0, pattern.indexOf('/')) : pattern;
}
