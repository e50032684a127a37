import { type Action, forVersion } from '../../model/access/actions.js';
import type { Pairs } from '../../model/namespace.js';
import { checkedTags, MAX_BUCKET_TAGS } from '../../model/tags.js';
import { authorize, authorizeEarly, may } from '../access.js';
import { readXml } from '../body/transfer.js';
import { type BucketCall, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import { compareUtf8, parsePairs } from '../http/encoding.js';
import { NO_CONTENT, type Reply } from '../http/reply.js';
import { type Headers, versionIdOf } from '../http/request.js';
import { type TAG, TAGGING } from '../xml/documents.js';
import type { ValueOf } from '../xml/shape.js';
import { element, leaf, root } from '../xml/write.js';
import { objectOf, versionHeaders } from './object-headers.js';

export function tagsOfHeader(headers: Headers): Pairs {
  const text = headers.get('x-amz-tagging');
  if (text === undefined) return [];
  if (
    text.split('&').some((pair) =>
      pair
        .split('=')
        .slice(1, -1)
        .some((part) => /[,;]/.test(part)),
    )
  ) {
    throw invalidArgument(
      'x-amz-tagging',
      'Separate tags with &, and write a = in a value as %3D.',
    );
  }
  let tags: Pairs;
  try {
    tags = parsePairs(text);
  } catch {
    throw invalidArgument('x-amz-tagging', 'The tags must be UTF-8, encoded like a URL query.');
  }
  if (new Map(tags).size === tags.length) return checkedTags(tags);
  throw invalidArgument('x-amz-tagging', 'Two tags have the same key.');
}

export function tagsOf(tags: readonly ValueOf<typeof TAG>[], maxCount?: number): Pairs {
  return checkedTags(
    tags.map(({ Key, Value = '' }) => [Key, Value]),
    maxCount,
  );
}

export function tagsXml(tags: Pairs = []): string[] {
  return tags.map(([key, value]) => element('Tag', leaf('Key', key), leaf('Value', value)));
}

function taggingXml(tags: Pairs = []): string {
  const sorted = tags.toSorted(([left], [right]) => compareUtf8(left, right));
  return root('Tagging', element('TagSet', tagsXml(sorted)));
}

export function getBucketTagging({ bucket }: BucketCall): Reply {
  if (!bucket.tags?.length) throw new S3Error('NoSuchTagSet', 'The bucket has no tags.');
  return { xml: taggingXml(bucket.tags) };
}

export async function putBucketTagging(call: BucketCall): Promise<Reply> {
  const tags = tagsOf((await readXml(call, TAGGING)).TagSet.Tag, MAX_BUCKET_TAGS);
  await call.om.call('updateBucket', { ...refOf(call), set: { tags } });
  return NO_CONTENT;
}

export function getObjectTagging(call: BucketCall): Reply {
  const { tags, versionId } = objectOf(call, 'refused');
  return { headers: versionHeaders(call.bucket, versionId), xml: taggingXml(tags) };
}

export async function putObjectTagging(call: BucketCall): Promise<Reply> {
  authorizeEarly(call, 'PutObjectTagging');
  const tags = tagsOf((await readXml(call, TAGGING)).TagSet.Tag);
  authorize(call, forVersion('PutObjectTagging', call.request.query.get('versionId')), { tags });
  return { headers: await setTags(call, 'PutObjectTagging', tags) };
}

export async function deleteObjectTagging(call: BucketCall): Promise<Reply> {
  return { status: 204, headers: await setTags(call, 'DeleteObjectTagging', []) };
}

async function setTags(call: BucketCall, action: Action, tags: Pairs): Promise<string[]> {
  const { key, query } = call.request;
  const { objectId } = objectOf(call, 'refused');
  // Another user's right may have come from this very object.
  const ifObjectId = may(call, forVersion(action, query.get('versionId')), {
    object: undefined,
    tags,
  })
    ? undefined
    : objectId;
  const args = compact({ ...refOf(call), key, versionId: versionIdOf(query), tags, ifObjectId });
  return versionHeaders(call.bucket, (await call.om.call('updateKey', args)).versionId);
}
