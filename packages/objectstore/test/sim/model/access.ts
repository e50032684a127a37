/** Who may do what, by the rules S3-70 to S3-75, for the policies and ACLs that the clients set. */
import { type BucketCall, type Call, type Principal, refuse } from './calls.js';
import {
  type Acl,
  type Bucket,
  fits,
  laterOf,
  type Statement,
  snapshotPathOf,
  type Version,
} from './state.js';

/** What an action is about, where that differs from the request's own bucket and key. */
export interface Subject {
  readonly bucket?: Pick<Bucket, 'name' | 'owner' | 'acl' | 'settings'> & Partial<Bucket>;
  readonly key?: string;
  readonly object?: (Pick<Version, 'owner' | 'acl' | 'tags'> & Partial<Version>) | undefined;
  /** That of a listing. */
  readonly prefix?: string | undefined;
}

type Question = Required<Subject> & { readonly action: string };

const ON_OBJECTS = /Object(?!LockConf)|Multipart(?!Uploads)|Governance/;
const READS = /^(Get|List)/;

/** The actions that an ACL can allow: whose ACL, and by which permission. */
const BY_ACL: readonly (readonly [actions: RegExp, of: string, permission: string])[] = [
  [/^(ListBucket|ListBucketVersions|GetBucketLocation)$/, 'bucket', 'READ'],
  [/^(PutObject|DeleteObject)$|Multipart/, 'bucket', 'WRITE'],
  [/^GetBucketAcl$/, 'bucket', 'READ_ACP'],
  [/^PutBucketAcl$/, 'bucket', 'WRITE_ACP'],
  [/^GetObject(Version)?$/, 'object', 'READ'],
  [/^GetObject(Version)?Acl$/, 'object', 'READ_ACP'],
  [/^PutObject(Version)?Acl$/, 'object', 'WRITE_ACP'],
  [/Object(Version)?Tagging$/, 'object', 'FULL_CONTROL'],
];

export const isGroup = (grantee: string): boolean => grantee.endsWith('Users');
export const isPublicAcl = ({ grants }: Acl): boolean => grants.some(([one]) => isGroup(one));

export function isPublicPolicy(policy: readonly Statement[] = []): boolean {
  return policy.some(({ effect, user }) => effect === 'Allow' && user === '*');
}

export function privateAcl(owner: string): Acl {
  return { grants: [[owner, 'FULL_CONTROL']], isStored: false };
}

export function cannedAcl(name: string, owner: string, bucketOwner: string): Acl {
  const canned: Record<string, Acl['grants']> = {
    'public-read': [['AllUsers', 'READ']],
    'public-read-write': [
      ['AllUsers', 'READ'],
      ['AllUsers', 'WRITE'],
    ],
    'authenticated-read': [['AuthenticatedUsers', 'READ']],
    'bucket-owner-read': [[bucketOwner, 'READ']],
    'bucket-owner-full-control': [[bucketOwner, 'FULL_CONTROL']],
  };
  const others = (canned[name] ?? []).filter(([grantee]) => grantee !== owner);
  const isStored = others.length > 0 && name !== 'public-read';
  return { grants: [...others, [owner, 'FULL_CONTROL']], isStored };
}

/** The action for a request that may name a version. */
export function actionOn(action: string, versionId: string | undefined): string {
  return versionId === undefined ? action : action.replace('Object', 'ObjectVersion');
}

function says(
  policy: readonly Statement[] | undefined,
  effect: Statement['effect'],
  user: string | undefined,
  { action, bucket, key, object, prefix }: Question,
): boolean {
  // In an access key's policy the bucket is `*`, which can also match the start of the key.
  const isNamed = (start: string): boolean =>
    policy === bucket.settings.policy ? key.startsWith(start) : `/${key}`.includes(`/${start}`);
  return (policy ?? []).some(
    (one) =>
      one.effect === effect &&
      (one.user === '*' || one.user === user) &&
      one.actions.some((pattern) => fits(pattern, action)) &&
      (!ON_OBJECTS.test(action) || isNamed(one.prefix)) &&
      (one.color === undefined || one.color === object?.tags['color']) &&
      (one.listed === undefined || prefix?.startsWith(one.listed) === true),
  );
}

function isDenied(principal: Principal | undefined, question: Question): boolean {
  const { action, bucket } = question;
  const isInCharge = principal?.isAdmin || principal?.user === bucket.owner;
  const policy = isInCharge && action.endsWith('BucketPolicy') ? [] : bucket.settings.policy;
  // Without versions, the version `null` is the object itself.
  const plain = bucket.settings.versioning ? action : action.replace('ObjectVersion', 'Object');
  return [policy, principal?.policy].some((one) =>
    [action, plain].some((name) =>
      says(one, 'Deny', principal?.user, { ...question, action: name }),
    ),
  );
}

/** Whether the bucket's policy or an ACL gives the right to a caller who is not the owner. */
function isGranted(user: string | undefined, question: Question): boolean {
  const { action, bucket, object } = question;
  const { policy, block, ownership } = bucket.settings;
  const isRestricted = block?.RestrictPublicBuckets && isPublicPolicy(policy);
  if (!isRestricted && says(policy, 'Allow', user, question)) return true;
  const [, of, needed] = BY_ACL.find(([actions]) => actions.test(action)) ?? [];
  const acl = of === 'bucket' ? bucket.acl : object?.acl;
  if (!of || !acl || ownership === 'BucketOwnerEnforced') return false;
  return acl.grants.some(([grantee, permission]) => {
    if (permission !== needed && permission !== 'FULL_CONTROL') return false;
    if (!isGroup(grantee)) return acl.isStored && grantee === user;
    return !block?.IgnorePublicAcls && (grantee === 'AllUsers' || user !== undefined);
  });
}

function isAllowed(principal: Principal | undefined, question: Question): boolean {
  const isRead = READS.test(question.action);
  if (isDenied(principal, question)) return false;
  if (principal === undefined) return isRead && isGranted(undefined, question);
  if (isRead && isAllowed(undefined, question)) return true;
  const { user, isAdmin, isReadOnly, buckets, policy } = principal;
  if (buckets?.includes(question.bucket.name) === false || (isReadOnly && !isRead)) return false;
  if (policy !== undefined) return says(policy, 'Allow', user, question);
  return isAdmin || user === question.bucket.owner || isGranted(user, question);
}

type Asking = Call & Partial<Pick<BucketCall, 'found'>>;

function questionOf({ found, key, query }: Asking, action: string, subject: Subject): Question {
  const prefix = key === '' ? query['prefix'] : undefined;
  return { action, bucket: found!, key, object: undefined, prefix, ...subject };
}

export function meetsDenial(call: Asking, action: string, subject: Subject): boolean {
  const question = questionOf(call, action, subject);
  return [question, ...originalsOf(question)].some((one) => isDenied(call.principal, one));
}

export function may(call: Asking, action: string, subject: Subject = {}): boolean {
  if (meetsDenial(call, action, subject)) return false;
  if (action.endsWith('Attributes')) return may(call, action.replace('Attributes', ''), subject);
  if (action === 'GetBucketLocation' && may(call, 'ListBucket', subject)) return true;
  const originals = originalsOf(questionOf(call, action, subject));
  return originals.every((one) => isAllowed(call.principal, one));
}

/** A snapshot is read by the right to the original key, with its old tags and its later ones. */
function originalsOf(question: Question): Question[] {
  const { action, key, prefix, object } = question;
  const bucket = question.bucket as Bucket;
  const isOnObject = ON_OBJECTS.test(action);
  const path = READS.test(action) && snapshotPathOf(bucket, (isOnObject ? key : prefix) ?? '');
  if (!path) return [question];
  if (!isOnObject) return [{ ...question, prefix: path.key }];
  if (object === undefined) return [{ ...question, key: path.key }];
  const { last, successor, present } = laterOf(bucket, path.snapshot!, object as Version);
  const known = [object, last, successor].filter((one) => one !== undefined);
  return [...known.map(({ tags }) => tags), present?.tags ?? {}].map((tags) => ({
    ...question,
    key: path.key,
    object: { ...object, acl: privateAcl(''), tags },
  }));
}

/** Whether the bucket's ACL lets others than its owner write. */
export function writesByAcl({ acl, settings }: Bucket): boolean {
  const isPublic = acl.grants.some(([one, permission]) => isGroup(one) && permission === 'WRITE');
  return isPublic && !settings.block?.IgnorePublicAcls;
}

export function authorize(call: Asking, action: string, subject?: Subject): void {
  if (!may(call, action, subject)) refuse('403 AccessDenied');
}

/** A caller who may list a key may also learn that it is missing. */
export function authorizeRead(call: BucketCall, action: string, subject: Subject): void {
  if (subject.object === undefined) {
    if (may(call, 'ListBucket', { ...subject, prefix: subject.key ?? call.key })) return;
    if (call.principal === undefined) refuse('403 AccessDenied');
  }
  authorize(call, action, subject);
}

/** Where no policy could look into the body, the request as a whole needs the right. */
export function authorizeEarly(call: BucketCall, action: string, subject?: Subject): void {
  if (!call.found.settings.policy && !call.principal?.policy) authorize(call, action, subject);
}
