/** Who may do what. S3, the console and `explain` all ask this one pure function. */

import type { AccessKey, BucketInfo, Pairs } from '../namespace.js';
import { isSnapshotPath, parseSnapshotPath } from '../snapshots.js';
import { aclOf, findGrant, isPublicGrant, type WithAcl } from './acl.js';
import { ACTIONS, type Action, type ActionKind } from './actions.js';
import { type RequestValues, TAG_KEY } from './condition-keys.js';
import { matches } from './patterns.js';
import { isPublicPolicy, type Policy, parsePolicy, type Statement } from './policy.js';

export interface Principal
  extends Pick<AccessKey, 'user' | 'isAdmin' | 'isReadOnly' | 'buckets' | 'policy'> {
  /** Of temporary credentials. It only narrows what the access key may do. */
  readonly sessionPolicy?: string | undefined;
}

/**
 * The `owner` of a bucket that is to be created is the user who would own it. A link has the owner,
 * the ACL and the policy of the real bucket.
 */
export type AccessTarget = WithAcl &
  Pick<
    BucketInfo,
    'name' | 'policy' | 'publicAccessBlock' | 'objectOwnership' | 'link' | 'snapshotCount'
  >;

/** The name that a bucket's own policy uses for it, whichever link leads there. */
export const realNameOf = ({ name, link }: AccessTarget): string => link?.real?.bucket ?? name;

/**
 * The name that access keys use for it. A bucket of another volume goes by its link, because its
 * own name may be that of an unrelated bucket of S3.
 */
export const s3NameOf = ({ name, link }: AccessTarget): string => link?.s3Name ?? name;

export interface AccessRequest {
  /** Undefined for a request without credentials. */
  readonly principal: Principal | undefined;
  readonly action: Action;
  /** Absent for an action on the service. */
  readonly bucket?: AccessTarget | undefined;
  readonly key?: string | undefined;
  /** The version that the request names, if it exists. */
  readonly object?: (WithAcl & { readonly tags?: Pairs | undefined }) | undefined;
  /** The condition keys that do not follow from the above. */
  readonly values?: RequestValues | undefined;
  readonly allowsAnonymousWrites?: boolean | undefined;
}

export interface Decision {
  readonly isAllowed: boolean;
  /** Whole sentences, which tell the caller nothing that the request has not named. */
  readonly reason: string;
}

const allowed = (reason: string): Decision => ({ isAllowed: true, reason });
const denied = (reason: string): Decision => ({ isAllowed: false, reason });

const OWNER = allowed("The bucket belongs to this access key's user.");
const ADMINISTRATOR = allowed("The access key is an administrator's.");
export const NEEDS_CREDENTIALS = 'This request needs credentials. Sign it with an access key.';

/**
 * A read in a snapshot needs the right to the original key or prefix, and no denial may name its
 * path in the snapshot. The ACL that the key had then grants nothing, since it cannot be revoked.
 */
export function decideAccess(request: AccessRequest): Decision {
  const { action, bucket, key, object, values } = request;
  if (!bucket?.snapshotCount || ACTIONS[action].isWrite) return decideByName(request);
  const isListing = ACTIONS[action].of !== 'object';
  const path = (isListing ? values?.('s3:prefix')?.[0] : key) ?? '';
  if (!isSnapshotPath(bucket, path)) return decideByName(request);
  const original = parseSnapshotPath(path)?.key ?? '';
  const inPresent: Partial<AccessRequest> = isListing
    ? { values: (name) => (name.toLowerCase() === 's3:prefix' ? [original] : values?.(name)) }
    : { key: original, object: object && { owner: object.owner, tags: object.tags } };
  return findDenial(request) ?? decideByName({ ...request, ...inPresent });
}

/** The steps are those of rule S3-70. */
function decideByName(request: AccessRequest): Decision {
  const { principal, action, bucket } = request;
  const { isWrite } = ACTIONS[action];
  const denial = findDenial(request);
  if (denial !== undefined) return denial;
  if (principal === undefined) {
    const grant = findGrantOfBucket(request);
    if (grant === undefined) return denied(NEEDS_CREDENTIALS);
    if (!isWrite || request.allowsAnonymousWrites) return grant;
    return denied('Writes without credentials are turned off (--allow-anonymous-writes).');
  }
  const own = findLimit(request, principal) ?? decideForUser(request, principal);
  if (own.isAllowed || isWrite || bucket === undefined) return own;
  // To sign a read never makes it worse.
  const anyone = decideByName({ ...request, principal: undefined });
  return anyone.isAllowed ? anyone : own;
}

/** As at Amazon, a policy cannot lock the owner out of the policy itself. */
function findDenial(request: AccessRequest): Decision | undefined {
  const { principal, action, bucket } = request;
  const mayRepair =
    /^(Get|Put|Delete)BucketPolicy$/.test(action) &&
    (principal?.isAdmin || (principal !== undefined && principal.user === bucket?.owner));
  const sources = [
    ["the bucket's policy", mayRepair ? undefined : bucket?.policy, bucket && realNameOf(bucket)],
    ["the access key's policy", principal?.policy],
    ["the session's policy", principal?.sessionPolicy],
  ] as const;
  for (const [name, text, bucketName] of sources) {
    const found = text && findStatement(parsePolicy(text, bucketName), true, request);
    if (found) return denied(`The statement ${found.name} of ${name} denies s3:${action}.`);
  }
  return undefined;
}

/** The limits of an access key also bind an administrator. */
function findLimit(request: AccessRequest, principal: Principal): Decision | undefined {
  const { action, bucket } = request;
  const { buckets, isReadOnly, sessionPolicy } = principal;
  if (bucket !== undefined && buckets?.includes(s3NameOf(bucket)) === false) {
    return denied('This access key is limited to other buckets. Use another access key.');
  }
  if (isReadOnly && ACTIONS[action].isWrite) {
    return denied('This access key is read-only. Use one that may write.');
  }
  if (sessionPolicy === undefined || findStatement(parsePolicy(sessionPolicy), false, request)) {
    return undefined;
  }
  return denied(`The session's policy does not allow s3:${action} here.`);
}

function decideForUser(request: AccessRequest, { user, isAdmin, policy }: Principal): Decision {
  const { action, bucket } = request;
  if (policy !== undefined) {
    const found = findStatement(parsePolicy(policy), false, request);
    if (found) return allowed(`The statement ${found.name} of the access key's policy allows it.`);
    return denied(`The access key's policy does not allow s3:${action} here.`);
  }
  if (isAdmin) return ADMINISTRATOR;
  if (bucket === undefined) return allowed('Every user may ask about their own buckets.');
  if (bucket.owner === user) return OWNER;
  const what = `The bucket belongs to another user, and no policy or ACL allows s3:${action}`;
  return findGrantOfBucket(request) ?? denied(`${what}. Use its owner's access key.`);
}

/** What the bucket's policy and the ACLs give to callers other than its owner. */
function findGrantOfBucket(request: AccessRequest): Decision | undefined {
  const { principal, action, bucket, object } = request;
  if (bucket === undefined) return undefined;
  const block = bucket.publicAccessBlock;
  if (bucket.policy !== undefined) {
    const policy = parsePolicy(bucket.policy, realNameOf(bucket));
    const isRestricted = block?.restrictPublicBuckets && isPublicPolicy(policy);
    const found = !isRestricted && findStatement(policy, false, request);
    if (found) return allowed(`The statement ${found.name} of the bucket's policy allows it.`);
  }
  const { acl }: ActionKind = ACTIONS[action];
  const holder = acl?.[0] === 'bucket' ? bucket : object;
  if (!acl || !holder || bucket.objectOwnership === 'BucketOwnerEnforced') return undefined;
  const [of, permission] = acl;
  // The owner of an object without stored grants has no rights by that (S3-75).
  const isOwner = holder.grants !== undefined && holder.owner === principal?.user;
  if (isOwner && permission.endsWith('_ACP')) return allowed('The object belongs to this user.');
  const grants = aclOf(holder).filter((grant) =>
    isPublicGrant(grant) ? !block?.ignorePublicAcls : holder.grants !== undefined,
  );
  const grant = findGrant(grants, principal?.user, permission);
  return (
    grant && allowed(`The ${of}'s ACL grants ${grant.permission} to ${grant.group ?? grant.user}.`)
  );
}

function findStatement(
  policy: Policy,
  isDeny: boolean,
  request: AccessRequest,
): Statement | undefined {
  return policy.find((one) => one.isDeny === isDeny && whyNot(one, request) === undefined);
}

/** Undefined if the statement applies to the request. */
export function whyNot(statement: Statement, request: AccessRequest): string | undefined {
  const { principal, action, bucket, key } = request;
  if (!statement.actions.has(action)) return 'it is about other actions';
  const { users = ['*'], isNot = false } = statement.principal ?? {};
  if (users.some((user) => user === '*' || user === principal?.user) === isNot) {
    return 'it is about other principals';
  }
  const values = valuesOf(request);
  const { of } = ACTIONS[action];
  const resources = namesFor(statement, bucket).map((name) =>
    of === 'object' ? `${name}/${key ?? ''}` : name,
  );
  const isNamed = (resource: string): boolean =>
    statement.resources.some((pattern) => matches(pattern, resource, values));
  // As at MinIO, a policy that names `s3:*` and one bucket lets its key list the buckets.
  const isListed =
    (action === 'ListAllMyBuckets' && !statement.isDeny && !statement.isNotResource) ||
    resources.some(isNamed);
  if (isListed === statement.isNotResource) return 'it is about other resources';
  const failed = statement.conditions.find((condition) => !condition.holds(values));
  return failed && `its condition ${failed.text} does not hold`;
}

/**
 * Only the statements of a bucket's policy have a principal. A denial in an access key's policy
 * also holds if it names the link that the request uses.
 */
function namesFor(statement: Statement, bucket: AccessTarget | undefined): string[] {
  if (bucket?.link === undefined) return [bucket?.name ?? ''];
  if (statement.principal !== undefined) return [realNameOf(bucket)];
  const isDenial = statement.isDeny && !statement.isNotResource;
  return isDenial ? [s3NameOf(bucket), bucket.name] : [s3NameOf(bucket)];
}

function valuesOf({ principal, bucket, object, values }: AccessRequest): RequestValues {
  const user = principal?.user;
  const one = (value: string | undefined) => (value === undefined ? undefined : [value]);
  return (key) => {
    const [, family, tag] = TAG_KEY.exec(key) ?? [];
    if (family?.toLowerCase() === 'existing') {
      return one(object?.tags?.find(([name]) => name === tag)?.[1]);
    }
    switch (key.toLowerCase()) {
      case 'aws:username':
        return one(user);
      case 'aws:userid':
      case 'aws:principalaccount':
        return [user ?? 'anonymous'];
      case 'aws:principalarn':
        return one(user && `arn:aws:iam:::user/${user}`);
      case 'aws:principaltype':
        return [user === undefined ? 'Anonymous' : 'User'];
      case 'aws:principalisawsservice':
        return one(user && 'false');
      case 'aws:resourceaccount':
      case 's3:resourceaccount':
        return one(bucket?.owner);
      default:
        return values?.(key);
    }
  };
}
