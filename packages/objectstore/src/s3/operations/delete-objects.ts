import { fromErrorRecord } from '../../model/errors.js';
import { isVersionId } from '../../model/namespace.js';
import type { Deleted, KeyToDelete } from '../../rpc/om-api.js';
import { readXml } from '../body/transfer.js';
import { accessKeyOf, type BucketCall, refOf } from '../call.js';
import { compact } from '../compact.js';
import { notImplemented, type S3Error, toS3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { checkKey, invalidVersionId, versionIdOf } from '../http/request.js';
import { DELETE, type OBJECT_TO_DELETE } from '../xml/documents.js';
import { malformedXml, type ValueOf } from '../xml/shape.js';
import { element, leaf, root } from '../xml/write.js';
import { parseEtags, writeConditions } from './conditions.js';
import { versionHeaders } from './object-headers.js';

const MAX_KEYS = 1000;

async function deleteKeys(call: BucketCall, keys: readonly KeyToDelete[]) {
  const args = { ...refOf(call), keys, owner: accessKeyOf(call).user };
  return (await call.services.om.call('deleteKeys', args)).results;
}

export async function deleteObject(call: BucketCall): Promise<Reply> {
  const { key, query, headers } = call.request;
  const versionId = versionIdOf(query);
  const { ifMatch, ifNoneMatch } = writeConditions(headers) ?? {};
  if (ifNoneMatch !== undefined) throw notImplemented('If-None-Match on a delete. Use If-Match');
  const [result] = await deleteKeys(call, [compact({ key, versionId, ifMatch })]);
  if (result?.error !== undefined) throw fromErrorRecord(result.error);
  // A repeated delete names the version too.
  const reply = versionHeaders(call.bucket, result?.versionId ?? versionId);
  if (result?.isDeleteMarker) reply.push('x-amz-delete-marker', 'true');
  return { status: 204, headers: reply };
}

export async function deleteObjects(call: BucketCall): Promise<Reply> {
  const { Object: objects, Quiet: isQuiet } = await readXml(call, DELETE);
  if (objects.length > MAX_KEYS) throw malformedXml(`it must name 1 to ${MAX_KEYS} objects`);
  const keys = objects.map(parseObject);
  const results = (await deleteKeys(call, keys.filter(isPossible))).values();
  const entries = keys.map((key) => {
    if (!isPossible(key)) return errorXml(key, invalidVersionId('VersionId'));
    const result: Deleted | undefined = results.next().value;
    return result === undefined || (isQuiet && !result.error) ? '' : resultXml(key, result);
  });
  return { xml: root('DeleteResult', entries) };
}

function isPossible({ versionId }: KeyToDelete): boolean {
  return versionId === undefined || isVersionId(versionId);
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
