import { isDeepStrictEqual } from 'node:util';
import { pacer } from '../../common/time.js';
import { reachesOtherUsers } from '../../model/access/principal.js';
import { isBucketShown } from '../../model/access/rights.js';
import { isStoreError } from '../../model/errors.js';
import { type BucketInfo, type BucketSettings, S3_VOLUME } from '../../model/namespace.js';
import { MAX_BUCKET_TAGS } from '../../model/tags.js';
import { CURRENT, callerOf } from '../../rpc/api/om-api.js';
import { authorize, obeyDenial } from '../access.js';
import { readBody, readXml } from '../body/transfer.js';
import {
  accessKeyOf,
  type BucketCall,
  type Call,
  checkExpectedOwner,
  refOf,
  requireCurrent,
} from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, notImplemented, S3Error } from '../errors.js';
import { isoDate } from '../http/encoding.js';
import { NO_CONTENT, type Reply } from '../http/reply.js';
import { countOf, isBucketName } from '../http/request.js';
import { BUCKET_CONFIGURATION, VERSIONING } from '../xml/documents.js';
import { parseXml } from '../xml/parse.js';
import { element, escapeXml, leaf, root, userXml } from '../xml/write.js';
import { aclOfNewBucket } from './acl.js';
import { decodeToken, encodeToken } from './listing.js';
import { ownershipOfHeader } from './ownership.js';
import { DEFAULT_REGION, regionHeaders, regionOf } from './region.js';
import { tagsOf } from './tagging.js';

const LOCK_HEADER = 'x-amz-bucket-object-lock-enabled';
const MAX_LISTED_BUCKETS = 10_000;

export async function listBuckets(call: Call): Promise<Reply> {
  authorize(call, 'ListAllMyBuckets');
  const caller = accessKeyOf(call);
  const { user } = caller;
  const { query } = call.request;
  const limit = countOf(query, 'max-buckets') ?? MAX_LISTED_BUCKETS;
  if (limit < 1 || limit > MAX_LISTED_BUCKETS) {
    throw invalidArgument('max-buckets', `max-buckets must be from 1 to ${MAX_LISTED_BUCKETS}.`);
  }
  const prefix = query.get('prefix');
  const region = query.get('bucket-region');
  const scope = {
    volume: S3_VOLUME,
    owner: reachesOtherUsers(caller) ? undefined : user,
    prefix,
    limit: 1000,
  };
  const found: Pick<BucketInfo, 'name' | 'createdMs' | 'location'>[] = [];
  const pace = pacer(call.services.runtime);
  let after = decodeToken(query.get('continuation-token'));
  do {
    const page = await call.om.call('listBuckets', compact({ ...scope, after }));
    for (const bucket of page.items) {
      await pace();
      const { name, createdMs } = bucket;
      const location = regionOf(bucket);
      if (!isBucketShown(caller, bucket) || (region ?? location) !== location) continue;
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
  const { bucket: name = '' } = call.request;
  const owner = accessKeyOf(call).user;
  if (!isBucketName(name)) {
    const message =
      'A bucket name has 3 to 63 lower-case letters, digits, dots and hyphens. Each label begins ' +
      'and ends with a letter or a digit, and the name is no IP address.';
    throw new S3Error('InvalidBucketName', message, { fields: { BucketName: name } });
  }
  checkExpectedOwner(call.request, 'x-amz-expected-bucket-owner', { owner });
  const wanted = await requestedBucket(call, { name, owner });
  const existing = call.bucket ?? (await createUnlessExists(call, name, wanted));
  const fields = { BucketName: name };
  if (existing !== undefined && existing.owner !== owner) {
    const message = 'Another user has a bucket of this name. Choose another name.';
    throw new S3Error('BucketAlreadyExists', message, { fields });
  }
  if (existing !== undefined && !isAsWanted(existing, wanted)) {
    const message = 'You have this bucket already, with other settings. They were not changed.';
    throw new S3Error('BucketAlreadyOwnedByYou', message, { fields });
  }
  return { headers: ['Location', `/${name}`] };
}

/** What a request says about a new bucket. */
type Wanted = Pick<
  BucketInfo,
  'location' | 'isPublic' | 'grants' | 'tags' | 'objectOwnership' | 'objectLock' | 'versioning'
>;

async function requestedBucket(
  call: Call,
  bucket: { name: string; owner: string },
): Promise<Wanted> {
  const { headers } = call.request;
  const ownership = headers.get('x-amz-object-ownership');
  const objectOwnership = ownership === undefined ? undefined : ownershipOfHeader(ownership);
  const lock = headers.get(LOCK_HEADER)?.toLowerCase() ?? 'false';
  if (lock !== 'true' && lock !== 'false')
    throw invalidArgument(LOCK_HEADER, 'Write true or false.');
  const body = await readBody(call);
  const document = body.length === 0 ? undefined : await parseXml(body, BUCKET_CONFIGURATION);
  const location = document?.LocationConstraint?.trim() || undefined;
  if (location !== undefined && !/^[ -~]{1,64}$/.test(location)) {
    throw invalidArgument('LocationConstraint', 'A location has up to 64 ASCII characters.');
  }
  const tags = document?.Tags && tagsOf(document.Tags.Tag, MAX_BUCKET_TAGS);
  const subject = { bucket, values: { 's3:LocationConstraint': location } };
  authorize(call, 'CreateBucket', subject);
  const acl = await aclOfNewBucket(call, bucket.owner);
  if (acl?.isPublic || acl?.grants) authorize(call, 'PutBucketAcl', subject);
  if (tags?.length) obeyDenial(call, 'PutBucketTagging', subject);
  if (objectOwnership) obeyDenial(call, 'PutBucketOwnershipControls', subject);
  if (lock === 'true') authorize(call, 'PutBucketObjectLockConfiguration', subject);
  if (lock === 'true') obeyDenial(call, 'PutBucketVersioning', subject);
  if (lock === 'true') requireCurrent(call, 'object lock');
  const locked = lock === 'true' && ({ objectLock: {}, versioning: 'enabled' } as const);
  return compact({ location, tags, objectOwnership, ...acl, ...locked });
}

/** Returns the bucket that another request has created meanwhile, if there is one. */
async function createUnlessExists(
  call: Call,
  bucket: string,
  { location, isPublic, ...rest }: Wanted,
): Promise<BucketInfo | undefined> {
  const { om } = call;
  const where = { volume: S3_VOLUME, bucket };
  const settings = compact({ isPublic: isPublic || undefined, ...rest });
  const accessKey = accessKeyOf(call);
  const args = compact({ ...where, owner: accessKey.user, layout: 'flat', location, settings });
  try {
    await om.call('createBucket', { ...args, ...callerOf(accessKey) });
    return undefined;
  } catch (error) {
    if (!isStoreError(error, 'BucketExists')) throw error;
    const found = await om.call('lookup', { ...where, ...CURRENT });
    if (found.bucket !== undefined) return found.bucket;
    if (error.details['isLink'] === true) {
      const message = 'A bucket link that leads nowhere has this name. Choose another name.';
      throw new S3Error('BucketAlreadyExists', message, { fields: { BucketName: bucket } });
    }
    const what = 'The bucket waits for its import, or was created and deleted meanwhile.';
    throw new S3Error('SlowDown', `${what} Try again later.`);
  }
}

function isAsWanted(bucket: BucketInfo, wanted: Wanted): boolean {
  const { location, isPublic, grants, tags, objectOwnership, objectLock } = wanted;
  return (
    (location === undefined || location === regionOf(bucket)) &&
    (isPublic === undefined ||
      (isPublic === (bucket.isPublic ?? false) && isDeepStrictEqual(grants, bucket.grants))) &&
    (objectLock === undefined || bucket.objectLock !== undefined) &&
    (objectOwnership === undefined || objectOwnership === bucket.objectOwnership) &&
    (tags === undefined || isDeepStrictEqual(new Map(tags), new Map(bucket.tags)))
  );
}

export async function deleteBucket(call: BucketCall): Promise<Reply> {
  await call.om.call('deleteBucket', refOf(call));
  return NO_CONTENT;
}

export function headBucket({ bucket }: BucketCall): Reply {
  return { headers: regionHeaders(bucket) };
}

export function getBucketLocation(call: BucketCall): Reply {
  const region = regionOf(call.bucket);
  return { xml: root('LocationConstraint', region === DEFAULT_REGION ? '' : escapeXml(region)) };
}

export function getBucketVersioning({ bucket: { versioning } }: BucketCall): Reply {
  const status = versioning && (versioning === 'enabled' ? 'Enabled' : 'Suspended');
  return { xml: root('VersioningConfiguration', leaf('Status', status)) };
}

export async function putBucketVersioning(call: BucketCall): Promise<Reply> {
  const { Status: status, MfaDelete, MFADelete } = await readXml(call, VERSIONING);
  if (MfaDelete === 'Enabled' || MFADelete === 'Enabled') throw notImplemented('MFA delete');
  if (status === undefined) {
    throw new S3Error('IllegalVersioningConfigurationException', 'The Status must be specified.');
  }
  const versioning = status === 'Enabled' ? 'enabled' : 'suspended';
  await call.om.call('updateBucket', { ...refOf(call), set: { versioning } });
  return {};
}

/** The operation that removes a setting. */
export function deleteSetting(name: keyof BucketSettings) {
  return async (call: BucketCall): Promise<Reply> => {
    await call.om.call('updateBucket', { ...refOf(call), unset: [name] });
    return NO_CONTENT;
  };
}
