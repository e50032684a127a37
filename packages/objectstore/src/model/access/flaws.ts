/**
 * Mistakes that leave a policy valid and make it do something else than it says (S3-71a).
 * They never keep a stored policy from being read.
 */
import { ACTIONS, type Action, ASKED_AS, forVersion } from './actions.js';
import type { Condition } from './conditions.js';
import { hasKey } from './operations.js';
import { isFixed, matches, mayBeginWith, type Pattern, textOf, widened } from './patterns.js';
import { ARN, type Policy, resourcesFor, type Statement } from './policy.js';
import { shown } from './policy-errors.js';

export interface Flaw {
  /**
   * A new policy is refused for an `error`. `status` reports those and each `warning`. A `note` is
   * only for whoever sets the policy.
   */
  readonly severity: 'error' | 'warning' | 'note';
  /** It names the statement and the correction, and has no final period. */
  readonly text: string;
}

interface Place {
  readonly policy: Policy;
  /** Undefined for the policy of an access key or a session. */
  readonly bucket: string | undefined;
}

const flaw = (severity: Flaw['severity'], { name }: Statement, text: string): Flaw => ({
  severity,
  text: `the statement ${name} ${text}`,
});

/** The gravest flaw of each statement that has any. */
export function flawsOf(policy: Policy, bucket?: string): Flaw[] {
  const place = { policy, bucket };
  return policy.flatMap((statement) => {
    const actions = [...statement.actions].filter((one) => canApply(statement, one, place));
    const isReadAsAtMinio = statement.bucketResources !== undefined;
    const flaws = [
      ...statement.resources.flatMap((resource) => checkResource(statement, resource) ?? []),
      isReadAsAtMinio ? undefined : checkBucketsOfMinio(statement, place),
      checkActions(statement, actions, place),
      ...statement.conditions.flatMap((condition) => [
        checkKey(statement, condition, actions),
        checkValues(statement, condition),
      ]),
      isReadAsAtMinio ? undefined : checkVersionsOfMinio(statement, place),
      checkForeignActions(statement),
    ].filter((one) => one !== undefined);
    const first = (wanted: Flaw['severity']) => flaws.find(({ severity }) => severity === wanted);
    return first('error') ?? first('warning') ?? first('note') ?? [];
  });
}

/** The users whom a bucket's policy must find, or it would hold for others than it was meant to. */
export function usersOf(policy: Policy): string[] {
  const users = policy.flatMap(({ principal, conditions, isDeny }) => [
    ...(principal?.users ?? []),
    ...conditions.flatMap(({ users, isNegated }) => (isDeny === isNegated ? [] : users)),
  ]);
  return [...new Set(users)].filter((user) => user !== '*');
}

export function unknownUsersText(users: readonly string[]): string {
  const names = users.slice(0, 5).map(shown).join(', ');
  return `it names ${names}, whom no access key has as its user. Correct the name, or create a key`;
}

/** A bucket's policy is not asked about the service, nor about the creation of the bucket. */
const isAsked = (action: Action, { bucket }: Place): boolean =>
  bucket === undefined || (ACTIONS[action].of !== 'service' && action !== 'CreateBucket');

function canApply(statement: Statement, action: Action, place: Place): boolean {
  const { isNotResource, isDeny } = statement;
  const { bucket } = place;
  const { of } = ACTIONS[action];
  if (!isAsked(action, place)) return false;
  if (isNotResource || (action === 'ListAllMyBuckets' && !isDeny)) return true;
  return resourcesFor(statement, action).some((pattern) => {
    if (of === 'object') {
      if (bucket !== undefined) return mayBeginWith(pattern, `${bucket}/`);
      return pattern.includes('/') || !isFixed(pattern);
    }
    // A denial of listening to the whole store can also leave out single buckets.
    const isOfService = of === 'service' && !(isDeny && action === 'ListenNotification');
    const name = isOfService ? '' : bucket;
    return name === undefined ? !pattern.includes('/') : matches(widened(pattern), name);
  });
}

function checkResource(statement: Statement, resource: Pattern): Flaw | undefined {
  const last = resource.at(-1);
  if (typeof last === 'string' && /[\s\p{Cf}]/u.test(last)) {
    const next = 'Remove it, or write ? in its place';
    return flaw('error', statement, `has a resource that ends with white space. ${next}`);
  }
  const other = resource.find((one) => typeof one !== 'string' || !/[a-z0-9._-]/.test(one));
  if (typeof other !== 'string' || (other === '/' && resource[0] !== '/')) return undefined;
  const what = `has a resource with ${JSON.stringify(other)} in the name of its bucket`;
  const next = 'Write the name in lower case and without spaces';
  return flaw('error', statement, `${what}, so it fits nothing. ${next}`);
}

/** In the policy of a key an Allow that fits nothing is harmless, and other stores' have many. */
function checkActions(statement: Statement, actions: readonly Action[], place: Place) {
  const { isDeny, namedActions, unusedActions } = statement;
  const severity = isDeny || place.bucket !== undefined ? 'error' : 'warning';
  const nothing = isDeny ? 'denies nothing' : 'allows nothing';
  for (const name of unusedActions) {
    const action = ASKED_AS.get(name);
    if (action === undefined || statement.actions.has(action)) continue;
    if (!isDeny && actions.length > 0) continue;
    return flaw(severity, statement, `names s3:${name}, which is s3:${action} here. Write that`);
  }
  if (statement.actions.size === 0) {
    // MinIO has these actions. Nobody may use them here, which is all that a Deny asks.
    if (isDeny && statement.bucketResources !== undefined) return undefined;
    // Table catalogs allow actions of `kms` in the policies of their sessions.
    if (severity === 'warning' && unusedActions.length === 0) return undefined;
    const why = 'since no request to this store needs its actions';
    return flaw(severity, statement, `${nothing}, ${why}. Remove it`);
  }
  const name = place.bucket ?? 'BUCKET';
  const forms = `A bucket is ${ARN}${name}, its objects are ${ARN}${name}/*, and the service is *`;
  if (actions.length === 0) {
    const why = 'since no action of it applies to its resources';
    return flaw(severity, statement, `${nothing}, ${why}. ${forms}`);
  }
  const missed = namedActions.find((one) => isAsked(one, place) && !actions.includes(one));
  if (!isDeny || missed === undefined) return undefined;
  const why = 'which applies to none of its resources';
  return flaw('error', statement, `does not deny s3:${missed}, ${why}. ${forms}`);
}

function checkKey(statement: Statement, condition: Condition, actions: readonly Action[]) {
  const { isDeny, namedActions } = statement;
  const { key } = condition;
  const lacking = actions.filter((action) => !hasKey(action, key));
  const holds = condition.holds(() => undefined, isDeny);
  // A request that names no version really has no version id.
  if (lacking.length === 0 || (key === 's3:VersionId' && holds && !isDeny)) return undefined;
  const about = (action: Action | undefined): string =>
    `has a condition on ${condition.name}, which no request for s3:${action} has. ` +
    `It therefore ${holds ? 'always' : 'never'} holds for that action. ` +
    'Take the action out of the statement, or remove the condition';
  if (lacking.length === actions.length) return flaw('error', statement, about(lacking[0]));
  // The object has its tags whether or not a request shows them, so they seem to protect it.
  const isOfObject = key === 's3:ExistingObjectTag/';
  if (isDeny ? holds : !holds || !isOfObject) return undefined;
  const named = lacking.find((action) => namedActions.includes(action));
  if (named !== undefined) return flaw('error', statement, about(named));
  const write = lacking.find((action) => action === 'DeleteObject' || action === 'PutObject');
  return isOfObject && write !== undefined ? flaw('warning', statement, about(write)) : undefined;
}

function checkValues(statement: Statement, condition: Condition): Flaw | undefined {
  const { impossible, starred, isNegated, name } = condition;
  if (impossible === undefined) {
    if (starred === undefined) return undefined;
    const what = `compares ${name} with ${shown(starred)}, in which * is a plain character`;
    return flaw('note', statement, `${what}. Wildcards need StringLike or StringNotLike`);
  }
  // In these two cases, a value that fits nothing only lets the policy allow less.
  const isSafe = statement.isDeny === isNegated;
  if (isSafe && impossible.isAmazons) return undefined;
  const what = `compares ${name} with ${shown(impossible.value)} in a way that no request fits`;
  return flaw(isSafe ? 'warning' : 'error', statement, `${what}. Write ${impossible.form}`);
}

function checkForeignActions(statement: Statement): Flaw | undefined {
  const names = statement.foreignActions.slice(0, 5).map(shown).join(', ');
  if (names === '') return undefined;
  const what = `names ${names}, which only Amazon has`;
  return flaw('note', statement, `${what}. That has no effect here, and you can take it out`);
}

/** The bucket of a pattern that fits `BUCKET/`, the name by which MinIO asks about the bucket. */
export function bucketAtMinio(pattern: Pattern): Pattern | undefined {
  const slash = pattern.indexOf('/');
  return slash > 0 && matches(pattern.slice(slash + 1), '') ? pattern.slice(0, slash) : undefined;
}

/** Whether a statement names the buckets of this pattern, as far as its text shows that. */
function names({ resources }: Statement, bucket: Pattern): boolean {
  const text = textOf(bucket);
  return resources.some((one) => !one.includes('/') && matches(widened(one), text));
}

/**
 * At MinIO `BUCKET/*` also fits the actions on the bucket, and at Amazon and here it does not. A
 * policy from there must not deny less without a word, nor seem to allow what it does not. MinIO
 * reads the policy of a bucket as Amazon does.
 */
function checkBucketsOfMinio(statement: Statement, { policy, bucket }: Place): Flaw | undefined {
  const { isDeny, isNotResource } = statement;
  const actions = [...statement.actions].filter((action) => ACTIONS[action].of === 'bucket');
  if (actions.length === 0 || bucket !== undefined) return undefined;
  const related = policy.filter((one) => actions.some((action) => one.actions.has(action)));
  for (const resource of statement.resources) {
    const name = bucketAtMinio(resource);
    if (name === undefined || names(statement, name)) continue;
    const arn = ARN + textOf(name);
    const isAllowed = related.some(
      (one) => !one.isDeny && (one.isNotResource || !isFixed(name) || names(one, name)),
    );
    const isDenied = related.some(
      (one) =>
        one.isDeny &&
        !one.isNotResource &&
        one.conditions.length === 0 &&
        names(one, name) &&
        actions.every((action) => one.actions.has(action)),
    );
    const what = `names ${arn}/*, which at MinIO covers the bucket too, and here only its objects`;
    const both = `Write ["${arn}", "${arn}/*"] for both`;
    if (isDeny !== isNotResource) {
      if (!isAllowed || isDenied) continue;
      return flaw('error', statement, `${what}. ${both}, or "${arn}/?*" for the objects alone`);
    }
    const isNamedElsewhere = policy.some((one) => !one.isDeny && names(one, name));
    if (!isDeny && isNamedElsewhere) continue;
    const isVoid = !isDeny && actions.length === statement.actions.size;
    const severity =
      isVoid && !statement.resources.some((one) => !one.includes('/')) ? 'warning' : 'note';
    return flaw(severity, statement, `${what}, so the key cannot list or find the bucket. ${both}`);
  }
  return undefined;
}

/** At MinIO these two actions also cover the requests that name a version. */
function checkVersionsOfMinio(statement: Statement, { policy, bucket }: Place): Flaw | undefined {
  if (!statement.isDeny || bucket !== undefined) return undefined;
  for (const action of ['GetObject', 'DeleteObject'] as const) {
    const other = forVersion(action, '');
    if (!statement.actions.has(action) || statement.actions.has(other)) continue;
    if (!policy.some((one) => !one.isDeny && one.actions.has(other))) continue;
    const what = `denies s3:${action}, which only at MinIO covers single versions too`;
    return flaw('note', statement, `${what}. For a bucket with versions, add s3:${other}`);
  }
  return undefined;
}
