/** Why a request is allowed or denied, and whether a new access key could do anything at all. */

import { ACTION_NAMES, ACTIONS, type Action } from '../../model/access/actions.js';
import { ADMIN_ACTIONS } from '../../model/access/admin-actions.js';
import { decideAdmin } from '../../model/access/admin-rights.js';
import { NEEDS_CREDENTIALS, type Principal } from '../../model/access/decide.js';
import {
  type AccessExplanation,
  explanationOf,
  parseContext,
} from '../../model/access/explanation.js';
import { type EffectiveKey, limitsKey, whyUnusable } from '../../model/access/identities.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { actionOfOperation } from '../../model/access/operations.js';
import { StoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT, type OmClient } from '../../rpc/api/om-api.js';
import { findStoredKey } from './replaced-keys.js';

/** A request to check against the rules of access, without making it. */
export interface AccessQuestion {
  /** Default: a request without credentials. */
  readonly accessKeyId?: string | undefined;
  /** Such as `s3:GetObject` or `admin:CreateUser`. */
  readonly action: string;
  /** Left out for an action on the whole store. */
  readonly bucket?: string | undefined;
  /** The object's key, for an action on an object. */
  readonly key?: string | undefined;
  /**
   * Condition keys of the request, such as `aws:SourceIp`. By default the time is the present,
   * `aws:SecureTransport` is false, and `s3:ObjectCreationOperation` is true. `s3:VersionId` also
   * chooses the version of the object.
   */
  readonly context?: Readonly<Record<string, string>> | undefined;
  /** Whether the gateway in question runs with the option of this name. Default: false. */
  readonly allowAnonymousWrites?: boolean | undefined;
}

export type { AccessExplanation };

function actionOf({ action, bucket, key }: AccessQuestion): Action {
  const found = ACTION_NAMES.find(
    (name) => name.toLowerCase() === action.replace(/^s3:/i, '').toLowerCase(),
  );
  if (found === undefined) {
    const meant = actionOfOperation(action);
    const next = meant ? `that operation needs s3:${meant}` : 'name one such as s3:GetObject';
    throw new StoreError('InvalidArgument', `there is no action ${action}: ${next}`);
  }
  const { of } = ACTIONS[found];
  if (of === (bucket === undefined ? 'service' : key ? 'object' : 'bucket')) return found;
  // Listening to the whole store is also decided for each bucket.
  if (found === 'ListenNotification' && !key) return found;
  const path = { service: 'no bucket', bucket: 'BUCKET', object: 'BUCKET/KEY' }[of];
  throw new StoreError('InvalidArgument', `s3:${found} is an action on the ${of}: name ${path}`);
}

function withExpiry(key: EffectiveKey, nowMs: number): EffectiveKey {
  const why = whyUnusable(key, nowMs);
  return why === undefined ? key : { suspension: `The access key ${why}. Use another.`, ...key };
}

const noSuchKey = (id: string): StoreError =>
  new StoreError('NoSuchAccessKey', `there is no access key ${id}: list the keys`);

async function explainAdmin(om: OmClient, question: AccessQuestion, nowMs: number) {
  const { accessKeyId, action: given } = question;
  const action = ADMIN_ACTIONS.find((one) => `admin:${one}`.toLowerCase() === given.toLowerCase());
  if (action === undefined) {
    const next = 'name one such as admin:CreateUser';
    throw new StoreError('InvalidArgument', `no request needs the action ${given}: ${next}`);
  }
  if (accessKeyId === undefined) {
    return { isAllowed: false, reason: NEEDS_CREDENTIALS, statements: [], assumptions: [] };
  }
  const { values } = parseContext(question.context ?? {}, nowMs);
  const { accessKey } = await om.call('lookup', { volume: S3_VOLUME, accessKeyId, ...CURRENT });
  if (accessKey === undefined) throw noSuchKey(accessKeyId);
  const decision = decideAdmin({ principal: withExpiry(accessKey, nowMs), action, values });
  return {
    ...decision,
    statements: [],
    assumptions: ['The call is taken to be about another user.'],
  };
}

export async function explainAccess(
  om: OmClient,
  question: AccessQuestion,
  nowMs: number,
): Promise<AccessExplanation> {
  const { accessKeyId, bucket: name, key } = question;
  if (/^admin:/i.test(question.action)) return await explainAdmin(om, question, nowMs);
  const action = actionOf(question);
  const context = parseContext(question.context ?? {}, nowMs);
  const [versionId] = context.values('s3:VersionId') ?? [];
  const found = await om.call('lookup', {
    volume: S3_VOLUME,
    ...CURRENT,
    select: {},
    ...(accessKeyId !== undefined && { accessKeyId }),
    ...(name !== undefined && { bucket: name }),
    ...(key && { key }),
    ...(versionId && { versionId }),
  });
  const principal = found.accessKey && withExpiry(found.accessKey, nowMs);
  if (accessKeyId !== undefined && principal === undefined) {
    throw noSuchKey(accessKeyId);
  }
  const isNew = action === 'CreateBucket' && name !== undefined;
  const bucket = isNew ? { name, owner: principal?.user ?? '' } : found.bucket;
  if (name !== undefined && bucket === undefined) {
    throw new StoreError('NoSuchBucket', `there is no bucket ${name}: check its name`);
  }
  const object = found.key?.isDeleteMarker ? undefined : found.key;
  const allowsAnonymousWrites = question.allowAnonymousWrites;
  return explanationOf({ principal, action, bucket, key, object, allowsAnonymousWrites }, context);
}

/** Refuses a key whose limits leave it nothing. A bucket that is missing may still be created. */
export async function checkKeyCanWork(
  om: OmClient,
  key: Principal & { readonly id: string },
): Promise<void> {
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
  // The policies of its user may reach any bucket.
  if (limitsKey(await findStoredKey(om, user), key)) return;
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
