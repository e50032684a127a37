/** Canned ACLs. Of all that they can grant, only public reading exists here. */
import { readBody } from '../body/transfer.js';
import { type BucketCall, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, notImplemented, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { type Headers, versionIdOf } from '../http/request.js';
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
const ALL_USERS = 'http://acs.amazonaws.com/groups/global/AllUsers';

/** Whether `x-amz-acl` makes the bucket or the object public. */
export function isPublicAcl(headers: Headers): boolean {
  const acl = headers.get('x-amz-acl') || 'private';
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

async function requestedAccess(call: BucketCall): Promise<boolean> {
  const { headers } = call.request;
  const isPublic = isPublicAcl(headers);
  if ((await readBody(call)).length > 0) {
    throw notImplemented('lists of grants. Send a canned ACL in the header x-amz-acl');
  }
  if (headers.get('x-amz-acl')) return isPublic;
  throw new S3Error('MissingSecurityHeader', 'The request needs a canned ACL in x-amz-acl.');
}

export function getBucketAcl({ bucket }: BucketCall): Reply {
  return { xml: policyXml(bucket) };
}

export async function putBucketAcl(call: BucketCall): Promise<Reply> {
  const isPublic = await requestedAccess(call);
  await call.services.om.call('updateBucket', { ...refOf(call), set: { isPublic } });
  return {};
}

export function getObjectAcl(call: BucketCall): Reply {
  const object = objectOf(call);
  return { headers: versionHeaders(call.bucket, object.versionId), xml: policyXml(object) };
}

export async function putObjectAcl(call: BucketCall): Promise<Reply> {
  const { key, query } = call.request;
  objectOf(call);
  const isPublic = await requestedAccess(call);
  const args = compact({ ...refOf(call), key, versionId: versionIdOf(query), isPublic });
  const { versionId } = await call.services.om.call('updateKey', args);
  return { headers: versionHeaders(call.bucket, versionId) };
}
