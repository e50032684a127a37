/** The S3 operations that delete objects, or change their tags, ACLs and locks. */
import { isDeepStrictEqual } from 'node:util';
import { actionOn, authorize, authorizeEarly, cannedAcl, may } from './access.js';
import {
  type BucketCall,
  type Handlers,
  type Logged,
  type Plan,
  Refusal,
  refuse,
} from './calls.js';
import { type Change, checkWritable, type Deletion, isLocked } from './change.js';
import { xml } from './formats.js';
import { namedObject, requireObject, versionHeaders } from './object-reads.js';
import { checkAclAllowed, checkTags, conditionsOf } from './object-writes.js';
import { type Bucket, type Fields, findVersion, type Retention, type Version } from './state.js';

export interface BatchDeletion {
  readonly objects: readonly Deletion[];
  readonly isQuiet: boolean;
}

function bypasses(call: BucketCall, key = call.key, object?: Version): boolean {
  const isAsked = call.found.settings.lock && call.headers['x-amz-bypass-governance-retention'];
  return Boolean(isAsked) && may(call, 'BypassGovernanceRetention', { key, object });
}

function namesAll({ keys = [] }: Logged, deletions: readonly Deletion[]): boolean {
  const shown = ({ key, versionId, bypassesGovernance = false }: Deletion) => [
    key,
    versionId,
    bypassesGovernance,
  ];
  return isDeepStrictEqual(keys.map(shown), deletions.map(shown));
}

function deleteObject(call: BucketCall): Plan {
  const { found, key } = call;
  const { versionId } = call.query;
  authorize(call, actionOn('DeleteObject', versionId));
  const deletion = { key, versionId, ...conditionsOf(call), bypassesGovernance: bypasses(call) };
  return {
    method: 'deleteKeys',
    fits: (args) => namesAll(args, [deletion]),
    commit(change) {
      const chosenId = change.entry.result.results?.[0]?.versionId;
      const version = change.delete(change.open(found), deletion, chosenId);
      const isMarker = version?.kind === 'marker';
      const headers = {
        ...versionHeaders(found, isMarker ? version.versionId : versionId),
        'x-amz-delete-marker': isMarker ? 'true' : undefined,
      };
      return { status: '204', headers };
    },
  };
}

function deleteObjects(call: BucketCall): ReturnType<Handlers[string]> {
  const { objects, isQuiet } = call.meaning as BatchDeletion;
  authorizeEarly(call, 'DeleteObject');
  const all = objects.map((one) => ({ ...one, bypassesGovernance: bypasses(call, one.key) }));
  const allowed = all.filter(({ key, versionId }) =>
    may(call, actionOn('DeleteObject', versionId), { key }),
  );
  if (allowed.length === 0) authorize(call, 'ListBucket');
  const replyOf = (perform?: (deletion: Deletion, at: number) => Version | undefined) => {
    const entries = all.map((deletion) => {
      const name = { Key: deletion.key, VersionId: deletion.versionId };
      try {
        if (!allowed.includes(deletion)) refuse('403 AccessDenied');
        const version = perform?.(deletion, allowed.indexOf(deletion));
        const marker = { DeleteMarker: true, DeleteMarkerVersionId: version?.versionId };
        return isQuiet ? {} : { Deleted: { ...name, ...(version?.kind === 'marker' && marker) } };
      } catch (error) {
        if (!(error instanceof Refusal)) throw error;
        return { Error: { ...name, Code: error.reply.status.split(' ')[1] } };
      }
    });
    return { status: '200', body: xml({ DeleteResult: { '': entries } }) };
  };
  if (allowed.length === 0) return replyOf();
  return {
    method: 'deleteKeys',
    fits: (args) => namesAll(args, allowed),
    commit(change) {
      const bucket = change.open(call.found);
      const { results } = change.entry.result;
      return replyOf((deletion, at) => change.delete(bucket, deletion, results?.[at]?.versionId));
    },
  };
}

function changeable(bucket: Bucket, key: string, versionId: string | undefined): Version {
  checkWritable(bucket, key);
  const version = findVersion(bucket, key, versionId);
  if (version !== undefined && version.kind !== 'marker') return version;
  return refuse(versionId === undefined ? '404 NoSuchKey' : '404 NoSuchVersion');
}

/** With `pinned`, only that very version may be changed, since the right came from it. */
function update(
  { found, key, query }: BucketCall,
  fields: Partial<Version>,
  event: string,
  pinned: Version | undefined,
  status = '200',
): Plan {
  return {
    method: 'updateKey',
    fits: ({ ifObjectId }) => (ifObjectId === undefined) === (pinned === undefined),
    commit(change) {
      const bucket = change.open(found);
      const version = changeable(bucket, key, query['versionId']);
      if (pinned && pinned.id !== version.id) refuse('503 SlowDown');
      change.update(bucket, version, fields);
      change.tell(bucket, event, version);
      return { status, headers: versionHeaders(found, version.versionId) };
    },
  };
}

export const taggingEvent = (tags: Fields): string =>
  `ObjectTagging:${Object.keys(tags).length > 0 ? 'Put' : 'Delete'}`;

function setTags(call: BucketCall, action: string, tags: Fields, status: string): Plan {
  authorize(call, actionOn(action, call.query['versionId']), { object: namedObject(call) });
  const object = requireObject(call);
  const event = taggingEvent(tags);
  const isFree = may(call, actionOn(action, call.query['versionId']));
  return update(call, { tags }, event, isFree ? undefined : object, status);
}

function putAcl(call: BucketCall): Plan {
  const { found, query, headers } = call;
  authorize(call, actionOn('PutObjectAcl', query['versionId']), { object: namedObject(call) });
  const object = requireObject(call);
  const canned = cannedAcl(headers['x-amz-acl']!, object.owner, found.owner);
  checkAclAllowed(found, canned);
  const isStored = canned.isStored || (object.acl.isStored && object.owner !== found.owner);
  const plan = update(call, { acl: { ...canned, isStored } }, 'ObjectAcl:Put', object);
  return { ...plan, fits: (args) => 'grants' in args === isStored };
}

/** A lock is set on the version that was the newest when the request was authorized. */
function setLock(
  call: BucketCall,
  action: string,
  fieldsOf: (version: Version, change: Change, mayBypass: boolean) => Partial<Version>,
): Plan {
  const { found, key } = call;
  authorize(call, action, { object: namedObject(call) });
  if (!found.settings.lock) refuse('400 InvalidRequest');
  const object = requireObject(call);
  const mayBypass = bypasses(call, key, object);
  return {
    method: 'setLock',
    fits: ({ versionId, bypassesGovernance = false }) =>
      versionId === object.versionId && bypassesGovernance === mayBypass,
    commit(change) {
      const bucket = change.open(found);
      const version = changeable(bucket, key, object.versionId);
      change.update(bucket, version, fieldsOf(version, change, mayBypass));
      return { status: '200' };
    },
  };
}

function putRetention(call: BucketCall): Plan {
  const retention = call.meaning as Retention | undefined;
  return setLock(call, 'PutObjectRetention', ({ retention: before }, { entry }, mayBypass) => {
    const isExtended =
      retention && retention.mode === before?.mode && retention.untilMs >= before.untilMs;
    if (!isExtended && isLocked({ retention: before }, entry.trustedMs, mayBypass)) {
      refuse('403 AccessDenied');
    }
    return { retention };
  });
}

export const OBJECT_CHANGES: Handlers = {
  DeleteObject: deleteObject,
  DeleteObjects: deleteObjects,
  PutObjectTagging(call) {
    authorizeEarly(call, 'PutObjectTagging', { object: namedObject(call) });
    checkTags(call.meaning as Fields);
    return setTags(call, 'PutObjectTagging', call.meaning as Fields, '200');
  },
  DeleteObjectTagging: (call) => setTags(call, 'DeleteObjectTagging', {}, '204'),
  PutObjectAcl: putAcl,
  PutObjectRetention: putRetention,
  PutObjectLegalHold: (call) =>
    setLock(call, 'PutObjectLegalHold', () => ({ legalHold: call.meaning as string })),
};
