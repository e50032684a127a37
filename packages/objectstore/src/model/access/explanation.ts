/**
 * What `explain` says: the decision of the policies and ACLs, what else refuses such a request,
 * and what the answer takes for granted. Unlike a refusal over S3, it may name any setting.
 */
import { StoreError } from '../errors.js';
import type { Grant } from '../namespace.js';
import { isSnapshotPath } from '../snapshots.js';
import { CANNED_ACLS, GROUP_URIS, isPublicGrant } from './acl.js';
import { ACTIONS, type Action } from './actions.js';
import { ACTION_KEYS, parseKey, type RequestValues } from './condition-keys.js';
import {
  type AccessRequest,
  type AccessTarget,
  type Decision,
  decideAccess,
  realNameOf,
  whyNot,
} from './decide.js';
import { parseMinioPolicy } from './minio-policy.js';
import { parsePolicy, type Statement } from './policy.js';
import { shown } from './policy-errors.js';
import { decideCarriedTags, mayOmitGrants, ownershipOf } from './rights.js';
import { parseGrantee, policySpellings } from './spellings.js';

/** Whether a request would be allowed, and which rules decide that. */
export interface AccessExplanation {
  /** Whether the rules of access let the request pass. */
  readonly isAllowed: boolean;
  /** The deciding rule, as a sentence. */
  readonly reason: string;
  /** A sentence for each statement of the policies, which says why it applies or does not. */
  readonly statements: readonly string[];
  /** A sentence for each thing that a statement asks about and the question does not give. */
  readonly assumptions: readonly string[];
}

/** The condition keys of a question. */
export interface Context {
  readonly values: RequestValues;
  /** The keys that the question itself gives, as `parseKey` spells them. */
  readonly given: ReadonlySet<string>;
}

export function parseContext(context: Readonly<Record<string, string>>, nowMs: number): Context {
  const given = new Map<string, string[]>();
  const tagNames: string[] = [];
  for (const [name, value] of Object.entries(context)) {
    const { key, tag = '' } = parseKey(name) ?? {};
    if (key === undefined) {
      const message = `${name} is no condition key: name one such as aws:SourceIp`;
      throw new StoreError('InvalidArgument', message);
    }
    const isSource = key === 's3:x-amz-copy-source';
    given.set(key + tag, isSource ? policySpellings(key, value).slice(-1) : [value]);
    if (key === 's3:RequestObjectTag/') tagNames.push(tag);
  }
  if (tagNames.length > 0 && !given.has('s3:RequestObjectTagKeys')) {
    given.set('s3:RequestObjectTagKeys', tagNames);
  }
  const all = new Map([
    ['aws:CurrentTime', [new Date(nowMs).toISOString()]],
    ['aws:EpochTime', [`${Math.floor(nowMs / 1000)}`]],
    ['aws:SecureTransport', ['false']],
    ['s3:ObjectCreationOperation', ['true']],
    ...given,
  ]);
  return { values: (name) => all.get(spelled(name)), given: new Set(given.keys()) };
}

function spelled(name: string): string {
  const found = parseKey(name);
  return found === undefined ? name : found.key + found.tag;
}

export function explanationOf(question: AccessRequest, context: Context): AccessExplanation {
  const request = { ...question, values: context.values };
  const decision = decideAccess(request);
  const refusal = decision.isAllowed ? findRefusal(request) : findBlock(request);
  const requests = [request, ...furtherRequestsOf(request)];
  return {
    ...(refusal === undefined ? decision : { isAllowed: false, reason: refusal }),
    statements: statementsOf(request).map(([whose, statement]) => {
      const why = whyNot(statement, request);
      const name = `${whose} statement ${statement.name} (${statement.isDeny ? 'Deny' : 'Allow'})`;
      return why === undefined ? `${name} applies.` : `${name} does not apply: ${why}.`;
    }),
    assumptions: [...new Set(requests.flatMap((one) => assumptionsOf(one, context)))],
  };
}

function statementsOf({ principal, bucket }: AccessRequest): (readonly [string, Statement])[] {
  const { policy, limitPolicy, ownPolicy, attached = [] } = principal ?? {};
  const ofMinio = (text: string) => parseMinioPolicy(text).statements;
  const policies = [
    ["The bucket's", bucket?.policy && parsePolicy(bucket.policy, realNameOf(bucket))],
    ["The access key's", policy && parsePolicy(policy)],
    ...attached.map(
      ({ name, text }) =>
        [`In the policy ${shown(name)}, read as at MinIO, the`, ofMinio(text)] as const,
    ),
    ["The service account's", limitPolicy && ofMinio(limitPolicy)],
    ["The service account's", ownPolicy && parsePolicy(ownPolicy)],
  ] as const;
  return policies.flatMap(([whose, policy]) => (policy || []).map((one) => [whose, one] as const));
}

function assumptionsOf(request: AccessRequest, context: Context): string[] {
  const read = new Set<string>();
  const values: RequestValues = (name) => {
    read.add(spelled(name));
    return context.values(name);
  };
  // A statement stops at its first condition that fails, so each is tried alone.
  for (const [, statement] of statementsOf(request)) {
    for (const conditions of [[], ...statement.conditions.map((one) => [one])]) {
      whyNot({ ...statement, conditions }, { ...request, values });
    }
  }
  const sentences = [...read]
    .filter((key) => !context.given.has(key))
    .map((key) => {
      const [value] = context.values(key) ?? [];
      const taken = value === undefined ? 'absent' : value;
      return `${key} was not given, and is taken as ${taken}. Give it with --context ${key}=VALUE.`;
    });
  const isTurnedOff =
    request.principal === undefined &&
    !request.allowsAnonymousWrites &&
    ACTIONS[request.action].isWrite &&
    decideAccess({ ...request, allowsAnonymousWrites: true }).isAllowed;
  if (isTurnedOff) {
    const next = 'If it has that flag, give it here too';
    sentences.push(`The gateway is taken to run without --allow-anonymous-writes. ${next}.`);
  }
  return sentences;
}

/** Why a request that the policies and ACLs allow is refused all the same. */
function findRefusal(request: AccessRequest): string | undefined {
  const { action, bucket, key = '' } = request;
  if (bucket === undefined || !ACTIONS[action].isWrite) return undefined;
  if (isSnapshotPath(bucket, key)) return 'A snapshot is read-only. Name a key outside .snapshot/.';
  const setsAcl = /^Put(Bucket|Object|ObjectVersion)Acl$/.test(action);
  const grants = setsAcl || action === 'PutObject' ? grantsToOthers(request, bucket) : [];
  if (bucket.objectOwnership === 'BucketOwnerEnforced' && (setsAcl || grants.length > 0)) {
    return 'The bucket has turned ACLs off (BucketOwnerEnforced). Use a policy.';
  }
  if (bucket.publicAccessBlock?.blockPublicAcls && grants.some(isPublicGrant)) {
    return "The bucket's public access block (BlockPublicAcls) forbids public ACLs.";
  }
  for (const further of furtherRequestsOf(request)) {
    if (further.action === 'PutObjectAcl' && mayOmitGrants(request, grants)) continue;
    const decide = further.action === 'PutObjectTagging' ? decideCarriedTags : decideAccess;
    const { isAllowed, reason }: Decision = decide(further);
    if (!isAllowed) return `Such an upload also needs s3:${further.action}. ${reason}`;
  }
  return undefined;
}

/** An upload needs a further action for grants to others, for tags, and for each kind of lock. */
function furtherRequestsOf(request: AccessRequest): AccessRequest[] {
  const { action, bucket, principal, values } = request;
  if (action !== 'PutObject' || bucket === undefined) return [];
  const has = (key: string): boolean => values?.(key) !== undefined;
  const needs: [Action, boolean][] = [
    ['PutObjectAcl', grantsToOthers(request, bucket).length > 0],
    ['PutObjectTagging', has('s3:RequestObjectTagKeys')],
    ['PutObjectRetention', has('s3:object-lock-mode') || has('s3:object-lock-retain-until-date')],
    ['PutObjectLegalHold', has('s3:object-lock-legal-hold')],
  ];
  const { object } = ownershipOf(bucket, principal, values?.('s3:x-amz-acl')?.[0]);
  return needs.flatMap(([one, isNeeded]) => (isNeeded ? { ...request, action: one, object } : []));
}

/** Those whom the request gives rights, besides the owners of the bucket and the new object. */
function grantsToOthers({ principal, values }: AccessRequest, bucket: AccessTarget): Grant[] {
  const [canned = 'private'] = values?.('s3:x-amz-acl') ?? [];
  const listed = ACTION_KEYS.filter((key) => key.startsWith('s3:x-amz-grant-'))
    .flatMap((key) => values?.(key)?.[0]?.split(',') ?? [])
    .flatMap((item) => parseGrantee(item) ?? [])
    .map(({ name }): Grant => {
      const [group] = Object.entries(GROUP_URIS).find(([, uri]) => uri === name) ?? [];
      const grantee = group ? { group: group as keyof typeof GROUP_URIS } : { user: name };
      // Which permission it is makes no difference to a refusal.
      return { ...grantee, permission: 'READ' };
    });
  const { owner } = ownershipOf(bucket, principal, canned);
  return [...(CANNED_ACLS.get(canned)?.(bucket.owner) ?? []), ...listed].filter(
    ({ user }) => user !== owner && user !== bucket.owner,
  );
}

/** Names the public access block if the request would be allowed without it. */
function findBlock(request: AccessRequest): string | undefined {
  const { bucket } = request;
  const block = bucket?.publicAccessBlock;
  if (bucket === undefined || block === undefined) return undefined;
  for (const [lifted, name] of [
    [{ restrictPublicBuckets: false }, 'RestrictPublicBuckets'],
    [{ ignorePublicAcls: false }, 'IgnorePublicAcls'],
  ] as const) {
    const without = { ...bucket, publicAccessBlock: { ...block, ...lifted } };
    const { isAllowed, reason } = decideAccess({ ...request, bucket: without });
    if (isAllowed) return `The bucket's public access block (${name}) overrules this: ${reason}`;
  }
  return undefined;
}
