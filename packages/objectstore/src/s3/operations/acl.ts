/** ACLs. Of all that they can grant, only public reading exists here. */
import { readBody } from '../body/transfer.js';
import { type BucketCall, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, notImplemented, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { type Headers, versionIdOf } from '../http/request.js';
import { ACCESS_CONTROL_POLICY, type GRANT } from '../xml/documents.js';
import { parseXml } from '../xml/parse.js';
import { malformedXml, type ValueOf } from '../xml/shape.js';
import { element, leaf, root, userXml } from '../xml/write.js';
import { objectOf, versionHeaders } from './object-headers.js';

const PUBLIC_ACLS = ['public-read', 'public-read-write'];
const PRIVATE_ACLS = [
  'private',
  'authenticated-read',
  'aws-exec-read',
  'bucket-owner-read',
  'bucket-owner-full-control',
  'log-delivery-write',
];
const MAX_DOCUMENT_BYTES = 64 * 1024;
const ALL_USERS = 'http://acs.amazonaws.com/groups/global/AllUsers';

/** Whether `x-amz-acl` makes the bucket or the object public. */
export function isPublicAcl(headers: Headers): boolean {
  const acl = headers.get('x-amz-acl') ?? 'private';
  if (PRIVATE_ACLS.includes(acl)) return false;
  if (PUBLIC_ACLS.includes(acl)) return true;
  throw invalidArgument('x-amz-acl', 'Unknown canned ACL. Use private or public-read.');
}

function grantXml(type: string, grantee: string, permission: string): string {
  const attributes = `xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="${type}"`;
  return element(
    'Grant',
    `<Grantee ${attributes}>${grantee}</Grantee>`,
    leaf('Permission', permission),
  );
}

function policyXml({ owner, isPublic }: { owner: string; isPublic?: boolean }): string {
  const grants = [
    isPublic ? grantXml('Group', leaf('URI', ALL_USERS), 'READ') : '',
    grantXml('CanonicalUser', leaf('ID', owner) + leaf('DisplayName', owner), 'FULL_CONTROL'),
  ];
  return root('AccessControlPolicy', userXml('Owner', owner), element('AccessControlList', grants));
}

/** What a grant gives, if it is one of the two that exist here. */
function kindOf({ Grantee, Permission }: ValueOf<typeof GRANT>, owner: string) {
  const { ID, URI, EmailAddress } = Grantee.value;
  if ([ID, URI, EmailAddress].filter((name) => name !== undefined).length !== 1) {
    throw malformedXml('a Grantee has one of ID, URI and EmailAddress');
  }
  const isOfType = (type: string): boolean => (Grantee.attribute ?? type) === type;
  if (ID === owner && isOfType('CanonicalUser') && Permission === 'FULL_CONTROL') return 'owner';
  if (URI === ALL_USERS && isOfType('Group') && Permission === 'READ') return 'public';
  throw notImplemented('grants other than FULL_CONTROL for the owner and READ for all users');
}

/** Whether the canned ACL or the document of the request means `public-read`, or `private`. */
async function requestedAccess(call: BucketCall, owner: string): Promise<boolean> {
  const { headers } = call.request;
  const isPublic = isPublicAcl(headers);
  const body = await readBody(call, { maxBytes: MAX_DOCUMENT_BYTES });
  if (headers.has('x-amz-acl')) {
    if (body.length === 0) return isPublic;
    throw new S3Error('InvalidRequest', 'Send either a canned ACL or a list of grants.');
  }
  if (body.length === 0) {
    throw new S3Error('MissingSecurityHeader', 'The request needs a canned ACL in x-amz-acl.');
  }
  const { Owner, AccessControlList } = await parseXml(body, ACCESS_CONTROL_POLICY);
  if ((Owner?.ID ?? owner) !== owner) {
    throw new S3Error('AccessDenied', 'An ACL cannot change the owner. Name the present one.');
  }
  const kinds = AccessControlList?.Grant.map((grant) => kindOf(grant, owner)) ?? [];
  if (kinds.includes('owner')) return kinds.includes('public');
  throw notImplemented('an ACL without FULL_CONTROL for the owner');
}

export function getBucketAcl({ bucket }: BucketCall): Reply {
  return { xml: policyXml(bucket) };
}

export async function putBucketAcl(call: BucketCall): Promise<Reply> {
  const isPublic = await requestedAccess(call, call.bucket.owner);
  await call.services.om.call('updateBucket', { ...refOf(call), set: { isPublic } });
  return {};
}

export function getObjectAcl(call: BucketCall): Reply {
  const object = objectOf(call);
  return { headers: versionHeaders(call.bucket, object.versionId), xml: policyXml(object) };
}

export async function putObjectAcl(call: BucketCall): Promise<Reply> {
  const { key, query } = call.request;
  const isPublic = await requestedAccess(call, objectOf(call).owner);
  const args = compact({ ...refOf(call), key, versionId: versionIdOf(query), isPublic });
  const { versionId } = await call.services.om.call('updateKey', args);
  return { headers: versionHeaders(call.bucket, versionId) };
}
