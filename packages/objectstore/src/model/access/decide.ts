/** Who may do what. S3, the console and `explain` all ask this one pure function. */

import type { BucketInfo, Pairs } from '../namespace.js';
import { isSnapshotPath, parseSnapshotPath } from '../snapshots.js';
import { aclOf, findGrant, isPublicGrant, type WithAcl } from './acl.js';
import { ACTIONS, type Action, type ActionKind } from './actions.js';
import type { RequestValues } from './condition-keys.js';
import { hasKey } from './operations.js';
import { matchesWarily } from './patterns.js';
import {
  isPublicPolicy,
  type Policy,
  parsePolicy,
  resourcesFor,
  type Statement,
} from './policy.js';
import {
  grantingPolicies,
  hasOnlyPolicies,
  limitingPolicies,
  type Principal,
  type Source,
} from './principal.js';
import { valuesOf } from './request-values.js';

export type { Principal };

/**
 * The `owner` of a bucket that is to be created is the user who would own it. A link has the owner,
 * the ACL and the policy of the real bucket.
 */
export type AccessTarget = WithAcl &
  Pick<
    BucketInfo,
    'name' | 'policy' | 'publicAccessBlock' | 'objectOwnership' | 'link' | 'snapshotCount'
  > &
  Partial<Pick<BucketInfo, 'id' | 'versioning'>>;

export interface AccessObject extends WithAcl {
  readonly tags?: Pairs | undefined;
  /** Of an object in a snapshot: the tags that it or its key were given since. */
  readonly laterTags?: readonly Pairs[] | undefined;
  /** Absent for one that is about to be written. */
  readonly objectId?: number | undefined;
  readonly versionId?: string | undefined;
}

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
  readonly object?: AccessObject | undefined;
  /**
   * The condition keys that do not follow from the above. Those that the action lacks are unset.
   */
  readonly values?: RequestValues | undefined;
  readonly allowsAnonymousWrites?: boolean | undefined;
  /** Is told the steps that the decision has taken, so that a batch can limit their sum. */
  readonly onSteps?: ((steps: number) => void) | undefined;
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
const ONE_BUCKET = denied(
  'The events of the whole store name the keys of every bucket. Listen to one.',
);
export const NEEDS_CREDENTIALS = 'This request needs credentials. Sign it with an access key.';

/** Matching takes linear time, but a policy can have thousands of patterns (S3-70a). */
export const MAX_DECISION_STEPS = 8_000_000;
const TOO_COSTLY = denied(
  'The policies take too long to compare with this request. Use fewer wildcards and variables ' +
    'in them, or shorter names and headers.',
);

class TooCostly extends Error {}

/** A request, with the count of the steps that its decision has taken. */
interface Question extends AccessRequest {
  readonly spend: (steps: number) => void;
}

function withinBudget<Result>(request: AccessRequest, decide: (question: Question) => Result) {
  let left = MAX_DECISION_STEPS;
  const spend = (steps: number): void => {
    left -= steps;
    if (left < 0) throw new TooCostly();
  };
  // With each field by name, all questions have one hidden class, whoever has built the request.
  const question = {
    principal: request.principal,
    action: request.action,
    bucket: request.bucket,
    key: request.key,
    object: request.object,
    values: request.values,
    allowsAnonymousWrites: request.allowsAnonymousWrites,
    onSteps: request.onSteps,
    spend,
  } satisfies Record<keyof Question, unknown>;
  try {
    return decide(question);
  } catch (error) {
    if (error instanceof TooCostly) return TOO_COSTLY;
    throw error;
  } finally {
    request.onSteps?.(MAX_DECISION_STEPS - left);
  }
}

export function decideAccess(request: AccessRequest): Decision {
  return withinBudget(request, (question) => {
    const { impliedBy, isOnlyImplied }: ActionKind = ACTIONS[question.action];
    const own = decideAction(question);
    if (impliedBy === undefined || (own.isAllowed && !isOnlyImplied)) return own;
    const other = findAnyDenial(question) ?? decideAction({ ...question, action: impliedBy });
    return other.isAllowed || isOnlyImplied ? other : own;
  });
}

/** The refusal by a `Deny`, whether or not anything allows the request. */
export function decideDenial(request: AccessRequest): Decision | undefined {
  return withinBudget(request, findAnyDenial);
}

/** For an action outside S3, which has the condition keys that all actions have. */
export function decideByValues(
  principal: Principal,
  values: RequestValues | undefined,
  decide: (values: RequestValues) => Decision,
): Decision {
  const request = { principal, values, action: 'ListAllMyBuckets' } as const;
  return withinBudget(request, (question) => decide(valuesOf(question)));
}

function findAnyDenial(question: Question): Decision | undefined {
  return [question, ...originalsOf(question)].map(findDenial).find(Boolean);
}

function decideAction(question: Question): Decision {
  const originals = originalsOf(question);
  if (originals.length === 0) return decideByName(question);
  const decisions = originals.map(decideByName);
  return findDenial(question) ?? decisions.reduce((one, next) => (one.isAllowed ? next : one));
}

/**
 * A read in a snapshot needs the right to the original key or prefix, and no denial may name its
 * path in the snapshot. Nothing there can be changed, so it must not decide alone: the old ACL
 * grants nothing, and the right must hold with the later tags as well as the old (spec: O-72a).
 */
function originalsOf(question: Question): Question[] {
  const { action, bucket, key, object, values } = question;
  if (!bucket?.snapshotCount || ACTIONS[action].isWrite) return [];
  const isListing = ACTIONS[action].of !== 'object';
  const path = (isListing ? values?.('s3:prefix')?.[0] : key) ?? '';
  if (!isSnapshotPath(bucket, path)) return [];
  const original = parseSnapshotPath(path)?.key ?? '';
  if (isListing) return [{ ...question, values: withPrefix(values, original) }];
  if (object === undefined) return [{ ...question, key: original }];
  // An OM of 0.2.0 does not say which tags came later, so the right must not depend on any.
  const { owner, tags, laterTags = [[]] } = object;
  return [tags, ...laterTags].map((one) => ({
    ...question,
    key: original,
    object: { owner, tags: one },
  }));
}

export function withPrefix(values: RequestValues | undefined, prefix: string): RequestValues {
  return (name) => (name.toLowerCase() === 's3:prefix' ? [prefix] : values?.(name));
}

/** The steps are those of rule S3-70. */
function decideByName(request: Question): Decision {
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
function mayRepair({ principal, action, bucket }: AccessRequest): boolean {
  if (principal === undefined || !/^(Get|Put|Delete)BucketPolicy$/.test(action)) return false;
  return principal.isAdmin === true || principal.user === bucket?.owner;
}

function findDenial(request: Question): Decision | undefined {
  const { principal, bucket } = request;
  const sources: Source[] = principal
    ? [...grantingPolicies(principal), ...limitingPolicies(principal)]
    : [];
  if (bucket?.policy && !mayRepair(request)) {
    sources.unshift(["the bucket's policy", parsePolicy(bucket.policy, realNameOf(bucket))]);
  }
  for (const [name, policy] of sources) {
    for (const one of deniedAs(request, policy)) {
      const found = findStatement(policy, true, { ...request, action: one });
      if (found) return denied(`The statement ${found.name} of ${name} denies s3:${one}.`);
    }
  }
  return undefined;
}

/** The actions whose denial refuses a request, because it is another way to do the same. */
function deniedAs({ action, bucket }: AccessRequest, policy: Policy): Action[] {
  if (bucket === undefined) return [action];
  if (action === 'ListenNotification') return [action, 'ListenBucketNotification'];
  // In a bucket that never had versions, `?versionId=null` only spells the object differently.
  const plain = bucket.versioning ? action : action.replace('ObjectVersion', 'Object');
  const actions = plain === action ? [action] : [action, plain as Action];
  // At MinIO only a bucket's policy publishes an object, and its Deny may name the bucket alone.
  const isOfMinio = policy[0]?.bucketResources !== undefined;
  return isOfMinio && /^PutObject(Version)?Acl$/.test(action)
    ? [...actions, 'PutBucketPolicy']
    : actions;
}

/** The limits of an access key also bind an administrator. */
function findLimit(request: Question, principal: Principal): Decision | undefined {
  const { action, bucket } = request;
  const { buckets, isReadOnly, suspension } = principal;
  if (suspension !== undefined) return denied(suspension);
  if (bucket !== undefined && buckets?.includes(s3NameOf(bucket)) === false) {
    return denied('This access key is limited to other buckets. Use another access key.');
  }
  if (action === 'ListenNotification' && buckets !== undefined) return ONE_BUCKET;
  if (isReadOnly && ACTIONS[action].isWrite) {
    return denied('This access key is read-only. Use one that may write.');
  }
  const [name] =
    limitingPolicies(principal).find(([, one]) => !findStatement(one, false, request)) ?? [];
  return name === undefined
    ? undefined
    : denied(`T${name.slice(1)} does not allow s3:${action} here.`);
}

function decideForUser(request: Question, principal: Principal): Decision {
  const { action, bucket } = request;
  const { user, isAdmin, policy } = principal;
  for (const [name, statements] of grantingPolicies(principal)) {
    const found = findStatement(statements, false, request);
    if (found) return allowed(`The statement ${found.name} of ${name} allows it.`);
  }
  if (policy !== undefined)
    return denied(`The access key's policy does not allow s3:${action} here.`);
  if (hasOnlyPolicies(principal)) {
    return denied(`No policy that is attached to the user allows s3:${action} here.`);
  }
  if (isAdmin) return ADMINISTRATOR;
  if (action === 'ListenNotification') return ONE_BUCKET;
  if (bucket === undefined) return allowed('Every user may ask about their own buckets.');
  if (bucket.owner === user) return OWNER;
  const what = `The bucket belongs to another user, and no policy or ACL allows s3:${action}`;
  return findGrantOfBucket(request) ?? denied(`${what}. Use its owner's access key.`);
}

/** What the bucket's policy and the ACLs give to callers other than its owner. */
function findGrantOfBucket(request: Question): Decision | undefined {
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

function findStatement(policy: Policy, isDeny: boolean, request: Question): Statement | undefined {
  const values = valuesOf(request);
  return policy.find((one) => one.isDeny === isDeny && !findObstacle(one, request, values));
}

const OTHER_ACTIONS = 'it is about other actions';

/** Undefined if the statement applies to the request, in any form that `decideAccess` judges. */
export function whyNot(statement: Statement, request: AccessRequest): string | undefined {
  const why = withinBudget(request, (question) => {
    const { impliedBy, isOnlyImplied }: ActionKind = ACTIONS[question.action];
    const own = isOnlyImplied && !statement.isDeny ? [] : [question.action];
    const isImplied = impliedBy !== undefined && (isOnlyImplied || !isAllowedByItself(question));
    const actions = isImplied ? [...own, impliedBy] : own;
    return nearest(actions.map((action) => whyNotFor(statement, { ...question, action })));
  });
  return typeof why === 'object' ? 'it takes too long to compare' : why;
}

const isAllowedByItself = (question: Question): boolean => decideAction(question).isAllowed;

/** A Deny applies if it fits any form of the request, and an Allow must fit all originals. */
function whyNotFor(statement: Statement, question: Question): string | undefined {
  const obstacleOf = (one: Question) => findObstacle(statement, one, valuesOf(one));
  const originals = originalsOf(question);
  if (!statement.isDeny) {
    return (originals.length > 0 ? originals : [question]).map(obstacleOf).find(Boolean);
  }
  const forms = [...originals, question].flatMap((one) =>
    deniedAs(one, [statement]).map((action) => ({ ...one, action })),
  );
  const why = nearest(forms.map(obstacleOf));
  const isExempt = why === undefined && statement.principal !== undefined && mayRepair(question);
  return isExempt ? 'the owner and administrators can always change the policy' : why;
}

/** Undefined if one of the forms has no obstacle, and otherwise the obstacle that says most. */
function nearest(obstacles: readonly (string | undefined)[]): string | undefined {
  if (obstacles.includes(undefined)) return undefined;
  return obstacles.find((one) => one !== OTHER_ACTIONS) ?? OTHER_ACTIONS;
}

function findObstacle(statement: Statement, request: Question, values: RequestValues) {
  const { principal, action, bucket, key } = request;
  if (!statement.actions.has(action)) return OTHER_ACTIONS;
  const { users = ['*'], isNot = false } = statement.principal ?? {};
  if (users.some((user) => user === '*' || user === principal?.user) === isNot) {
    return 'it is about other principals';
  }
  const { of } = ACTIONS[action];
  const resources = namesFor(statement, bucket).map((name) =>
    of === 'object' ? `${name}/${key ?? ''}` : name,
  );
  const isFitDenying = statement.isDeny !== statement.isNotResource;
  const isNamed = (resource: string): boolean =>
    resourcesFor(statement, action).some((pattern) =>
      matchesWarily(pattern, resource, values, isFitDenying),
    );
  // As at MinIO, a policy that names `s3:*` and one bucket lets its key list the buckets.
  const isListed =
    (action === 'ListAllMyBuckets' && !statement.isDeny && !statement.isNotResource) ||
    resources.some(isNamed);
  if (isListed === statement.isNotResource) return 'it is about other resources';
  const failed = statement.conditions.find((one) => !one.holds(values, statement.isDeny));
  if (failed === undefined) return undefined;
  if (failed.readsUnknown(values)) return `its condition ${failed.text} reads an unknown claim`;
  const why = hasKey(action, failed.key) ? '' : `, since s3:${action} has no such key`;
  return `its condition ${failed.text} does not hold${why}`;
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
