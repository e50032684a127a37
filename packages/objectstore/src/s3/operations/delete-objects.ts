import { fromErrorRecord } from '../../model/errors.js';
import type { Deleted, KeyToDelete } from '../../rpc/om-api.js';
import { readXml } from '../body/transfer.js';
import { accessKeyOf, type BucketCall, refOf } from '../call.js';
import { compact } from '../compact.js';
import { notImplemented, toS3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { checkKey, versionIdOf } from '../http/request.js';
import { malformedXml, type XmlElement } from '../xml/parse.js';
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
  const named = versionId !== undefined && /^\w+$/.test(versionId) ? versionId : undefined;
  const reply = versionHeaders(call.bucket, result?.versionId ?? named);
  if (result?.isDeleteMarker) reply.push('x-amz-delete-marker', 'true');
  return { status: 204, headers: reply };
}

export async function deleteObjects(call: BucketCall): Promise<Reply> {
  const document = (await readXml(call, 'Delete')).allowOnly('Object', 'Quiet');
  const isQuiet = document.booleanOf('Quiet') ?? false;
  const objects = document.all('Object');
  if (objects.length === 0 || objects.length > MAX_KEYS) {
    throw malformedXml(`it must name 1 to ${MAX_KEYS} objects`);
  }
  const keys = objects.map(parseObject);
  const results = await deleteKeys(call, keys);
  const entries = keys.map((key, index) => {
    const result = results[index];
    return result === undefined || (isQuiet && !result.error) ? '' : resultXml(key, result);
  });
  return { xml: root('DeleteResult', entries) };
}

function parseObject(xml: XmlElement): KeyToDelete {
  if (xml.child('Size') || xml.child('LastModifiedTime')) {
    throw notImplemented('deletions on condition of size or time. Use the ETag');
  }
  const key = xml.allowOnly('Key', 'VersionId', 'ETag').required('Key').text;
  if (key === '') throw malformedXml('a Key is empty');
  checkKey(key);
  const versionId = xml.textOf('VersionId') || undefined;
  return compact({ key, versionId, ifMatch: parseEtags(xml.textOf('ETag')) });
}

function resultXml({ key, versionId }: KeyToDelete, result: Deleted): string {
  const name = leaf('Key', key) + leaf('VersionId', versionId);
  if (result.error !== undefined) {
    const { code, message } = toS3Error(fromErrorRecord(result.error));
    return element('Error', name, leaf('Code', code), leaf('Message', message));
  }
  if (!result.isDeleteMarker) return element('Deleted', name);
  const marker = leaf('DeleteMarker', true) + leaf('DeleteMarkerVersionId', result.versionId);
  return element('Deleted', name, marker);
}
