import { pacer } from '../../common/time.js';
import { forVersion } from '../../model/access/actions.js';
import { fromErrorRecord } from '../../model/errors.js';
import { isVersionId } from '../../model/namespace.js';
import type { Deleted, KeyToDelete } from '../../rpc/api/om-api.js';
import { authorizeEarly, decide, mayList, type Subject } from '../access.js';
import { readXml } from '../body/transfer.js';
import { type BucketCall, refOf } from '../call.js';
import { compact } from '../compact.js';
import { notImplemented, S3Error, toS3Error } from '../errors.js';
import { clientGone } from '../http/exchange.js';
import type { Reply } from '../http/reply.js';
import { checkKey, versionIdOf } from '../http/request.js';
import { DEFAULT_S3_SETTINGS } from '../settings.js';
import { DELETE, type OBJECT_TO_DELETE } from '../xml/documents.js';
import { malformedXml, type ValueOf } from '../xml/shape.js';
import { element, leaf, root } from '../xml/write.js';
import { parseEtags, writeConditions } from './conditions.js';
import { forcedKeys, isForced } from './forced-deletion.js';
import { missingObject, versionHeaders } from './object-headers.js';
import { bypassesGovernance } from './object-lock.js';

const MAX_KEYS = 1000;

/** A key of a batch, as policies would see it in a request of its own. */
function subjectOf({ key, versionId, ifMatch }: KeyToDelete): Subject {
  return { key, values: { 's3:VersionId': versionId, 's3:if-match': ifMatch?.join() } };
}

function withBypass(call: BucketCall, key: KeyToDelete, subject = subjectOf(key)): KeyToDelete {
  return compact({ ...key, bypassesGovernance: bypassesGovernance(call, subject) });
}

async function deleteKeys(call: BucketCall, keys: readonly KeyToDelete[]) {
  const args = { ...refOf(call), keys, owner: call.accessKey?.user ?? call.bucket.owner };
  return (await call.om.call('deleteKeys', args)).results;
}

export async function deleteObject(call: BucketCall): Promise<Reply> {
  const { key, query, headers } = call.request;
  const versionId = versionIdOf(query);
  const { ifMatch, ifNoneMatch } = writeConditions(headers) ?? {};
  if (ifNoneMatch !== undefined) throw notImplemented('If-None-Match on a delete. Use If-Match');
  const asked = withBypass(call, compact({ key, versionId, ifMatch }));
  if (isForced(call)) return await deleteForced(call, await forcedKeys(call, asked));
  const [result] = await deleteKeys(call, [asked]);
  if (result?.error !== undefined) throw fromErrorRecord(result.error);
  // A repeated delete names the version too.
  const reply = versionHeaders(call.bucket, result?.versionId ?? versionId);
  if (result?.isDeleteMarker) reply.push('x-amz-delete-marker', 'true');
  return { status: 204, headers: reply };
}

async function deleteForced(call: BucketCall, keys: readonly KeyToDelete[]): Promise<Reply> {
  const deleted = keys.length === 0 ? [] : await deleteKeys(call, keys);
  noteObjects(call, keys, [], deleted);
  const failure = deleted.find(({ error }) => error !== undefined)?.error;
  if (failure !== undefined) throw fromErrorRecord(failure);
  return { status: 204 };
}

export async function deleteObjects(call: BucketCall): Promise<Reply> {
  authorizeEarly(call, 'DeleteObject');
  const { Object: objects, Quiet: isQuiet } = await readXml(call, DELETE);
  if (objects.length > MAX_KEYS) throw malformedXml(`it must name 1 to ${MAX_KEYS} objects`);
  const keys = objects.map(parseObject);
  const { refusals, allowed } = await judge(call, keys);
  noteObjects(call, keys, refusals);
  const [first] = refusals;
  // A caller who has nothing to do with the bucket gets a plain refusal.
  const lacksAllRights = allowed.length === 0 && first?.code === 'AccessDenied' && !mayList(call);
  if (lacksAllRights) throw first;
  const deleted = allowed.length === 0 ? [] : await deleteKeys(call, allowed);
  noteObjects(call, keys, refusals, deleted);
  const results = deleted.values();
  const entries = keys.map((key, index) => {
    const refusal = refusals[index];
    if (refusal !== undefined) return errorXml(key, refusal);
    const result: Deleted | undefined = results.next().value;
    return result === undefined || (isQuiet && !result.error) ? '' : resultXml(key, result);
  });
  return { xml: root('DeleteResult', entries) };
}

/** For the logs. `deleted` has the OM's result for each key that is not refused. */
function noteObjects(
  { notes }: BucketCall,
  keys: readonly KeyToDelete[],
  refusals: readonly (S3Error | undefined)[],
  deleted: readonly Deleted[] = [],
): void {
  if (notes === undefined) return;
  const results = deleted.values();
  notes.objects = keys.map(({ key, versionId }, index) => {
    const failure = refusals[index] ? undefined : results.next().value?.error;
    const error = refusals[index] ?? (failure && toS3Error(fromErrorRecord(failure)));
    return { objectName: key, versionId: versionId?.slice(0, 64), error: error?.code };
  });
}

/** Each key is decided as it would be alone, until the batch has used its steps (S3-70b). */
async function judge(call: BucketCall, keys: readonly KeyToDelete[]) {
  const { runtime, settings } = call.services;
  const refusals: (S3Error | undefined)[] = [];
  const allowed: KeyToDelete[] = [];
  const pace = pacer(runtime);
  let stepsLeft = settings.maxBatchSteps ?? DEFAULT_S3_SETTINGS.maxBatchSteps;
  const onSteps = (steps: number): void => {
    stepsLeft -= steps;
  };
  for (const key of keys) {
    const subject = { ...subjectOf(key), onSteps };
    const refusal = stepsLeft < 0 ? outOfSteps() : refusalOf(call, key, subject);
    refusals.push(refusal);
    if (refusal === undefined) allowed.push(withBypass(call, key, subject));
    await pace();
    if (call.exchange.isGone) throw clientGone();
  }
  return { refusals, allowed };
}

function outOfSteps(): S3Error {
  const what = 'The policies take too long to compare with so many keys';
  return new S3Error('SlowDown', `${what}. Delete this one in another request.`);
}

function refusalOf(call: BucketCall, key: KeyToDelete, subject: Subject): S3Error | undefined {
  const { versionId } = key;
  const { isAllowed, reason } = decide(call, forVersion('DeleteObject', versionId), subject);
  if (!isAllowed) return new S3Error('AccessDenied', reason);
  return versionId === undefined || isVersionId(versionId)
    ? undefined
    : missingObject(key.key, versionId);
}

function parseObject({ Key: key, VersionId, ETag }: ValueOf<typeof OBJECT_TO_DELETE>): KeyToDelete {
  if (key === '') throw malformedXml('a Key is empty');
  checkKey(key);
  return compact({ key, versionId: VersionId, ifMatch: parseEtags(ETag) });
}

function errorXml({ key, versionId }: KeyToDelete, { code, message }: S3Error): string {
  const name = leaf('Key', key) + leaf('VersionId', versionId);
  return element('Error', name, leaf('Code', code), leaf('Message', message));
}

function resultXml(key: KeyToDelete, result: Deleted): string {
  if (result.error !== undefined) return errorXml(key, toS3Error(fromErrorRecord(result.error)));
  const name = leaf('Key', key.key) + leaf('VersionId', key.versionId);
  if (!result.isDeleteMarker) return element('Deleted', name);
  const marker = leaf('DeleteMarker', true) + leaf('DeleteMarkerVersionId', result.versionId);
  return element('Deleted', name, marker);
}
