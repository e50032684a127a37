import { isStoreError } from '../../model/errors.js';
import { type BucketInfo, type BucketSettings, S3_VOLUME } from '../../model/namespace.js';
import { readBody, readXml } from '../body/transfer.js';
import { accessKeyOf, authorize, type BucketCall, type Call, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, notImplemented, S3Error } from '../errors.js';
import { isoDate } from '../http/encoding.js';
import { NO_CONTENT, type Reply } from '../http/reply.js';
import { countOf, isBucketName } from '../http/request.js';
import { malformedXml, parseXml } from '../xml/parse.js';
import { element, escapeXml, leaf, root, userXml } from '../xml/write.js';
import { isPublicAcl } from './acl.js';
import { decodeToken, encodeToken } from './listing.js';
import { checkedTags, tagOf } from './tagging.js';

const DEFAULT_REGION = 'us-east-1';
const MAX_LISTED_BUCKETS = 10_000;

const regionOf = (bucket: BucketInfo): string => bucket.location ?? DEFAULT_REGION;

export async function listBuckets(call: Call): Promise<Reply> {
  const { user, isAdmin, buckets: allowed } = accessKeyOf(call);
  const { query } = call.request;
  const limit = countOf(query, 'max-buckets') ?? MAX_LISTED_BUCKETS;
  if (limit < 1 || limit > MAX_LISTED_BUCKETS) {
    throw invalidArgument('max-buckets', `max-buckets must be from 1 to ${MAX_LISTED_BUCKETS}.`);
  }
  const prefix = query.get('prefix');
  const region = query.get('bucket-region');
  const scope = { volume: S3_VOLUME, owner: isAdmin ? undefined : user, prefix, limit: 1000 };
  const found: Pick<BucketInfo, 'name' | 'createdMs' | 'location'>[] = [];
  let after = decodeToken(query.get('continuation-token'));
  do {
    const page = await call.services.om.call('listBuckets', compact({ ...scope, after }));
    for (const bucket of page.items) {
      const { name, createdMs } = bucket;
      const location = regionOf(bucket);
      if (allowed?.includes(name) === false || (region ?? location) !== location) continue;
      found.push({ name, createdMs, location });
    }
    after = page.isTruncated ? page.items.at(-1)?.name : undefined;
  } while (after !== undefined && found.length <= limit);
  const entries = found
    .slice(0, limit)
    .map(({ name, createdMs, location }) =>
      element(
        'Bucket',
        leaf('Name', name),
        leaf('CreationDate', isoDate(createdMs)),
        leaf('BucketRegion', location),
      ),
    );
  const last = found.length > limit ? found[limit - 1]?.name : undefined;
  const xml = root(
    'ListAllMyBucketsResult',
    userXml('Owner', user),
    element('Buckets', entries),
    leaf('ContinuationToken', last && encodeToken(last)),
    leaf('Prefix', prefix),
  );
  return { xml };
}

export async function createBucket(call: Call): Promise<Reply> {
  const { bucket: name = '', headers } = call.request;
  const owner = accessKeyOf(call).user;
  if (!isBucketName(name)) {
    const message =
      'A bucket name has 3 to 63 lower-case letters, digits, dots and hyphens. Each label begins ' +
      'and ends with a letter or a digit, and the name is no IP address.';
    throw new S3Error('InvalidBucketName', message, { fields: { BucketName: name } });
  }
  authorize(call, 'write', { name, owner });
  const isPublic = isPublicAcl(headers) || undefined;
  const body = await readBody(call);
  const document =
    body.length === 0
      ? undefined
      : await parseXml(body, 'CreateBucketConfiguration', 'CreateBucketConstraint');
  if (document?.child('Bucket') || document?.child('Location')) {
    throw notImplemented('directory buckets');
  }
  const location = document?.textOf('LocationConstraint')?.trim() || undefined;
  if (location !== undefined && !/^[ -~]{1,64}$/.test(location)) {
    throw invalidArgument('LocationConstraint', 'A location has up to 64 ASCII characters.');
  }
  const tags = document?.child('Tags')?.all('Tag').map(tagOf);
  const settings = compact({ isPublic, tags: tags && checkedTags(tags, 50) });
  const args = compact({ volume: S3_VOLUME, bucket: name, owner, layout: 'flat', location });
  try {
    if (call.bucket?.owner !== owner) {
      await call.services.om.call('createBucket', { ...args, settings });
    }
  } catch (error) {
    if (!isStoreError(error, 'BucketExists')) throw error;
    if (error.details['owner'] !== owner) {
      const message = 'Another user has a bucket of this name. Choose another name.';
      throw new S3Error('BucketAlreadyExists', message, { fields: { BucketName: name } });
    }
  }
  return { headers: ['Location', `/${name}`] };
}

export async function deleteBucket(call: BucketCall): Promise<Reply> {
  await call.services.om.call('deleteBucket', refOf(call));
  return NO_CONTENT;
}

export function headBucket({ bucket }: BucketCall): Reply {
  return { headers: ['x-amz-bucket-region', regionOf(bucket)] };
}

export function getBucketLocation({ bucket }: BucketCall): Reply {
  const region = regionOf(bucket);
  return { xml: root('LocationConstraint', region === DEFAULT_REGION ? '' : escapeXml(region)) };
}

export function getBucketVersioning({ bucket: { versioning } }: BucketCall): Reply {
  const status = versioning && (versioning === 'enabled' ? 'Enabled' : 'Suspended');
  return { xml: root('VersioningConfiguration', leaf('Status', status)) };
}

export async function putBucketVersioning(call: BucketCall): Promise<Reply> {
  const document = await readXml(call, 'VersioningConfiguration');
  document.allowOnly('Status', 'MfaDelete', 'MFADelete');
  if ((document.textOf('MfaDelete') ?? document.textOf('MFADelete')) === 'Enabled') {
    throw notImplemented('MFA delete');
  }
  const status = document.textOf('Status');
  if (status === undefined) {
    throw new S3Error('IllegalVersioningConfigurationException', 'The Status must be specified.');
  }
  if (status !== 'Enabled' && status !== 'Suspended') {
    throw malformedXml('Status must be Enabled or Suspended');
  }
  const versioning = status === 'Enabled' ? 'enabled' : 'suspended';
  await call.services.om.call('updateBucket', { ...refOf(call), set: { versioning } });
  return {};
}

/** The operation that removes a setting. */
export function deleteSetting(name: keyof BucketSettings) {
  return async (call: BucketCall): Promise<Reply> => {
    await call.services.om.call('updateBucket', { ...refOf(call), unset: [name] });
    return NO_CONTENT;
  };
}
