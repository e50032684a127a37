/** Why a request is allowed or denied, and whether a new access key could do anything at all. */
import { ACTION_NAMES, ACTIONS, type Action } from '../../model/access/actions.js';
import { parseKey, type RequestValues } from '../../model/access/condition-keys.js';
import {
  type AccessRequest,
  decideAccess,
  type Principal,
  realNameOf,
  whyNot,
} from '../../model/access/decide.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { parsePolicy } from '../../model/access/policy.js';
import { policySpellings } from '../../model/access/spellings.js';
import { StoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT, type OmClient } from '../../rpc/api/om-api.js';

export interface AccessQuestion {
  /** Default: a request without credentials. */
  readonly accessKeyId?: string | undefined;
  /** Such as `s3:GetObject`. */
  readonly action: string;
  readonly bucket?: string | undefined;
  readonly key?: string | undefined;
  /**
   * Condition keys of the request, such as `aws:SourceIp`. The time has a default, and
   * `s3:ObjectCreationOperation` is true. `s3:VersionId` also chooses the version of the object.
   */
  readonly context?: Readonly<Record<string, string>> | undefined;
}

export interface AccessExplanation {
  readonly isAllowed: boolean;
  readonly reason: string;
  /** A sentence for each statement of the policies, which says why it applies or does not. */
  readonly statements: readonly string[];
}

function actionOf({ action, bucket, key }: AccessQuestion): Action {
  const found = ACTION_NAMES.find(
    (name) => name.toLowerCase() === action.replace(/^s3:/i, '').toLowerCase(),
  );
  if (found === undefined) {
    throw new StoreError(
      'InvalidArgument',
      `there is no action ${action}: name one such as s3:GetObject`,
    );
  }
  const { of } = ACTIONS[found];
  if (of === (bucket === undefined ? 'service' : key ? 'object' : 'bucket')) return found;
  // Listening to the whole store is also decided for each bucket.
  if (found === 'ListenNotification' && !key) return found;
  const path = { service: 'no bucket', bucket: 'BUCKET', object: 'BUCKET/KEY' }[of];
  throw new StoreError('InvalidArgument', `s3:${found} is an action on the ${of}: name ${path}`);
}

export async function explainAccess(
  om: OmClient,
  question: AccessQuestion,
  nowMs: number,
): Promise<AccessExplanation> {
  const { accessKeyId, bucket: name, key, context = {} } = question;
  const action = actionOf(question);
  const values = valuesOf(context, nowMs);
  const [versionId] = values('s3:VersionId') ?? [];
  const found = await om.call('lookup', {
    volume: S3_VOLUME,
    ...CURRENT,
    select: {},
    ...(accessKeyId !== undefined && { accessKeyId }),
    ...(name !== undefined && { bucket: name }),
    ...(key && { key }),
    ...(versionId && { versionId }),
  });
  const principal = found.accessKey;
  if (accessKeyId !== undefined && principal === undefined) {
    throw new StoreError('NoSuchAccessKey', `there is no access key ${accessKeyId}: list the keys`);
  }
  const isNew = action === 'CreateBucket' && name !== undefined;
  const bucket = isNew ? { name, owner: principal?.user ?? '' } : found.bucket;
  if (name !== undefined && bucket === undefined) {
    throw new StoreError('NoSuchBucket', `there is no bucket ${name}: check its name`);
  }
  const object = found.key?.isDeleteMarker ? undefined : found.key;
  const request = { principal, action, bucket, key, object, values };
  return { ...decideAccess(request), statements: statementsOf(request) };
}

function valuesOf(context: Readonly<Record<string, string>>, nowMs: number): RequestValues {
  const given = new Map([
    ['aws:CurrentTime', [new Date(nowMs).toISOString()]],
    ['aws:EpochTime', [`${Math.floor(nowMs / 1000)}`]],
    ['s3:ObjectCreationOperation', ['true']],
  ]);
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
  if (!given.has('s3:RequestObjectTagKeys')) given.set('s3:RequestObjectTagKeys', tagNames);
  return (name) => {
    const found = parseKey(name);
    return found && given.get(found.key + found.tag);
  };
}

function statementsOf(request: AccessRequest): string[] {
  const { principal, bucket } = request;
  const policies = [
    ["The bucket's", bucket?.policy && parsePolicy(bucket.policy, realNameOf(bucket))],
    ["The access key's", principal?.policy && parsePolicy(principal.policy)],
  ] as const;
  return policies.flatMap(([whose, policy]) =>
    (policy || []).map((statement) => {
      const why = whyNot(statement, request);
      const name = `${whose} statement ${statement.name} (${statement.isDeny ? 'Deny' : 'Allow'})`;
      return why === undefined ? `${name} applies.` : `${name} does not apply: ${why}.`;
    }),
  );
}

/** Refuses a key whose limits leave it nothing. A bucket that is missing may still be created. */
export async function checkKeyCanWork(om: OmClient, key: Principal): Promise<void> {
  const { user, isAdmin, isReadOnly, buckets, policy } = key;
  const refuse = (why: string): StoreError =>
    new StoreError('InvalidArgument', `this access key could never work: ${why}`);
  if (buckets?.length === 0)
    throw refuse('it is limited to no bucket. Name one, or leave the limit out');
  if (buckets?.every((name) => !/^[a-z0-9.-]{3,63}$/.test(name))) {
    const next = 'Name a bucket as S3 does, or for one of another volume its link in s3v';
    throw refuse(`no bucket can have the name ${JSON.stringify(buckets[0])}. ${next}`);
  }
  if (policy !== undefined) {
    const isUsable = (action: Action): boolean => !isReadOnly || !ACTIONS[action].isWrite;
    if (
      parseNewPolicy(policy).some(({ isDeny, actions }) => !isDeny && [...actions].some(isUsable))
    )
      return;
    throw refuse(`its policy allows nothing${isReadOnly ? ' that a read-only key may do' : ''}`);
  }
  if (isAdmin || buckets === undefined) return;
  const owners = new Set<string>();
  for (const name of buckets) {
    const { bucket } = await om.call('lookup', { volume: S3_VOLUME, bucket: name, ...CURRENT });
    if (bucket === undefined || bucket.owner === user || bucket.policy || bucket.grants) return;
    owners.add(bucket.owner);
  }
  throw refuse(
    `its buckets belong to ${[...owners].join(', ')}, and a limit grants nothing. ` +
      'Make it a key of that user, or give it a policy',
  );
}
