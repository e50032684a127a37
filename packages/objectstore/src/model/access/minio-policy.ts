/**
 * Reads a named policy, or that of a service account, as MinIO reads it (S3-71d). The document is
 * stored as it was given, and becomes ordinary statements here:
 *
 * - MinIO asks about a bucket under the name `BUCKET/`, so `BUCKET/*` covers the bucket too.
 * - It asks for the plain action where Amazon asks for its `Version` form.
 * - Actions of `admin:` need no resource, and are kept apart.
 */

import { isDeepStrictEqual } from 'node:util';
import { ACTION_NAMES, type Action } from './actions.js';
import { type AdminStatement, ALL_ADMIN_ACTIONS, adminActionsOf } from './admin-actions.js';
import { isCommonKey } from './condition-keys.js';
import { bucketAtMinio, type Flaw, flawsOf } from './flaws.js';
import { matches, type Pattern, textOf } from './patterns.js';
import { type Policy, parseKeyStatement, type Statement, statementsIn } from './policy.js';
import { malformedPolicy, objectIn, shown, textsIn } from './policy-errors.js';
import { limitsByEmail, namesClaims, unenforceableIn, withoutProviders } from './provider-keys.js';

const MAX_CACHED_POLICIES = 1024;

export interface MinioPolicy {
  /** With the actions that the document names, for the search for flaws. */
  readonly written: Policy;
  /** With all actions that those stand for at MinIO. */
  readonly statements: Policy;
  readonly admin: readonly AdminStatement[];
  readonly isEmpty: boolean;
  /** A warning for each statement that needs a value which the store does not record. */
  readonly idle: readonly Flaw[];
  /** It says something about OIDC or LDAP, which no release before level 4 can read. */
  readonly namesProviders: boolean;
  /** A key or an action because of which the users of a provider cannot have this policy. */
  readonly unenforceable: string | undefined;
  /** It would allow more to a user whose email address is ignored. */
  readonly needsEmail: boolean;
}

type Covered = readonly (readonly [named: Action, covered: Action])[];

const COVERED: Covered = [
  ['GetObject', 'GetObjectVersion'],
  ['GetObjectVersion', 'GetObject'],
  ['GetObjectAttributes', 'GetObjectVersionAttributes'],
  ['DeleteObject', 'DeleteObjectVersion'],
  ['GetObjectTagging', 'GetObjectVersionTagging'],
  ['PutObjectTagging', 'PutObjectVersionTagging'],
  ['DeleteObjectTagging', 'DeleteObjectVersionTagging'],
  ['ListBucket', 'ListBucketVersions'],
];
/** MinIO lists the buckets that a caller may list or locate. */
const COVERED_IF_ALLOWED: Covered = [
  ['ListBucket', 'ListAllMyBuckets'],
  ['GetBucketLocation', 'ListAllMyBuckets'],
];
/** At MinIO only its policy can open a bucket, so denying that shuts every way. */
const COVERED_IF_DENIED: Covered = [
  ['PutBucketPolicy', 'PutBucketAcl'],
  ['PutBucketPolicy', 'PutObjectAcl'],
  ['PutBucketPolicy', 'PutObjectVersionAcl'],
  ['PutBucketPolicy', 'PutBucketPublicAccessBlock'],
];

const ELEMENTS = 'Sid Effect Action NotAction Resource NotResource Condition'.split(' ');
const OTHER_SERVICE = /^(admin|kms|sts):/i;

const cache = new Map<string, MinioPolicy>();

/** Throws `InvalidArgument`. A document without statements allows nothing. */
export function parseMinioPolicy(text: string): MinioPolicy {
  let policy = cache.get(text);
  if (policy === undefined) {
    const parts = statementsIn(text, withUsualCase).map(readStatement);
    policy = {
      written: parts.flatMap(({ written }) => written ?? []),
      statements: parts.flatMap(({ written, isNot }) => (written ? widen(written, isNot) : [])),
      admin: parts.flatMap(({ admin }) => admin ?? []),
      isEmpty: parts.length === 0,
      idle: parts.flatMap(({ idle }) => idle ?? []),
      namesProviders: namesClaims(text) || parts.some(({ namesProviders }) => namesProviders),
      unenforceable: parts.find((one) => one.unenforceable)?.unenforceable,
      needsEmail: parts.some((one) => one.needsEmail),
    };
    if (cache.size >= MAX_CACHED_POLICIES) cache.clear();
    cache.set(text, policy);
  }
  return policy;
}

export function minioFlawsOf(text: string): Flaw[] {
  const { written, idle } = parseMinioPolicy(text);
  return [...flawsOf(written), ...idle];
}

/** The level from which every member of the OM can read the policy. */
export const levelOfMinioPolicy = (text: string | undefined): number =>
  text && parseMinioPolicy(text).namesProviders ? 4 : 3;

/** Like `parseNewPolicy`. With `keepsFlaws` it refuses only what the store cannot read. */
export function checkNewMinioPolicy(text: string, keepsFlaws = false): void {
  const error = minioFlawsOf(text).find(({ severity }) => severity === 'error');
  if (error !== undefined && !keepsFlaws) throw malformedPolicy(error.text);
}

type Members = Readonly<Record<string, unknown>>;

/** MinIO ignores the case of a member's name, a member that is null, and an empty `Version`. */
function withUsualCase(object: Members, names: readonly string[]): Members {
  const entries = Object.entries(object)
    .filter(([name, value]) => value !== null && (value !== '' || name !== 'Version'))
    .map(([given, value]) => {
      const name = names.find((one) => one.toLowerCase() === given.toLowerCase());
      return [name ?? given, value] as const;
    });
  const members = Object.fromEntries(entries);
  if (Object.keys(members).length === entries.length) return members;
  throw malformedPolicy('an object has a member twice, in different cases. Merge the two');
}

interface Parts {
  readonly written?: Statement;
  readonly admin?: AdminStatement;
  readonly isNot: boolean;
  readonly idle?: Flaw;
  readonly namesProviders?: boolean;
  readonly unenforceable?: string | undefined;
  readonly needsEmail?: boolean;
}

function readStatement(given: unknown, index: number): Parts {
  // MinIO ignores a `Principal`, which people copy from the policies of buckets.
  const members = withUsualCase(objectIn(given, 'a Statement'), [...ELEMENTS, 'Principal']);
  const { Principal: _, ...whole } = members;
  const { statement, obstacle } = withoutProviders(whole);
  const namesProviders = !isDeepStrictEqual(statement, whole);
  const unenforceable = unenforceableIn(whole);
  const parts = statement === undefined ? { isNot: false } : parseParts(statement, index);
  if (obstacle === undefined)
    return { ...parts, namesProviders, unenforceable, needsEmail: limitsByEmail(whole) };
  const what = `the statement ${whole['Sid'] ? shown(whole['Sid']) : index + 1} applies to nobody`;
  const why = `the store records no value for ${shown(obstacle)}`;
  const also = unenforceable ? ', and users of single sign-on with this policy are refused' : '';
  const next = 'Remove it, or attach a policy to the user or the group';
  const text = `${what}, since ${why}${also}. ${next}`;
  return { isNot: false, namesProviders, unenforceable, idle: { severity: 'warning', text } };
}

function parseParts(statement: Members, index: number): Parts {
  const isNot = statement['Action'] === undefined;
  const element = isNot ? 'NotAction' : 'Action';
  const texts = statement[element] === undefined ? [] : textsIn(statement[element], element);
  const ofS3 = texts.filter((text) => !OTHER_SERVICE.test(text));
  const isOfS3 = ofS3.length > 0 || isNot;
  // `kms:*` stands for no action of S3, and lets the other elements be checked as usual.
  const parsed = parseKeyStatement(
    {
      ...(!isOfS3 && statement['NotResource'] === undefined && { Resource: '*' }),
      ...statement,
      ...(texts.length > 0 && { [element]: [...ofS3, 'kms:*'] }),
    },
    index,
  );
  const { name, isDeny, conditions } = parsed;
  if (isDeny && !isNot) checkDeniable(name, texts);
  const foreign = conditions.find(({ key }) => !isCommonKey(key));
  if (!isOfS3 && foreign !== undefined) {
    const what = `the statement ${name} has a condition on ${foreign.name}`;
    throw malformedPolicy(`${what}, which only requests to S3 have. Remove it`);
  }
  const actions = adminActionsIn(texts, parsed, isNot);
  return {
    isNot,
    ...(isOfS3 && { written: { ...parsed, bucketResources: bucketResourcesOf(parsed) } }),
    ...(actions.length > 0 && { admin: { name, isDeny, actions: new Set(actions), conditions } }),
  };
}

function checkDeniable(name: string, texts: readonly string[]): void {
  const idle = texts.find(
    (text) => /^(admin|sts):/i.test(text) && adminActionsOf(text).length === 0,
  );
  if (idle === undefined) return;
  const what = `the statement ${name} denies ${shown(idle)}, which no request needs`;
  throw malformedPolicy(`${what}. Correct the name, or remove it`);
}

/** `*` and `NotAction` reach beyond S3 only if the statement is not about certain buckets. */
function adminActionsIn(texts: readonly string[], statement: Statement, isNot: boolean): string[] {
  const { resources, isNotResource, isDeny } = statement;
  const isOfAll = resources.some((pattern) => matches(pattern, '/')) !== isNotResource;
  const named = texts.flatMap((text) =>
    isOfAll || /^admin:/i.test(text) ? adminActionsOf(text) : [],
  );
  if (!isNot) return named;
  return isDeny && isOfAll ? ALL_ADMIN_ACTIONS.filter((action) => !named.includes(action)) : [];
}

function bucketResourcesOf({ resources, isDeny, isNotResource }: Statement): Pattern[] {
  return resources.flatMap((pattern) => {
    if (pattern.includes('/')) {
      const bucket = bucketAtMinio(pattern);
      return bucket === undefined ? [] : [bucket];
    }
    // `*-logs` does not fit `app-logs/`, so at MinIO it allows nothing on that bucket.
    const isMissed = /[*?]/.test(textOf(pattern)) && !textOf(pattern).endsWith('*');
    return isMissed && isDeny === isNotResource ? [] : [pattern];
  });
}

function widen(statement: Statement, isNot: boolean): Statement {
  const isNamed = (action: Action): boolean => statement.actions.has(action) !== isNot;
  const pairs = [
    ...COVERED,
    ...(statement.isDeny === isNot ? COVERED_IF_ALLOWED : COVERED_IF_DENIED),
  ];
  const covered = pairs.flatMap(([named, other]) => (isNamed(named) ? [other] : []));
  const actions = ACTION_NAMES.filter(
    (action) => (isNamed(action) || covered.includes(action)) !== isNot,
  );
  return { ...statement, actions: new Set(actions) };
}
