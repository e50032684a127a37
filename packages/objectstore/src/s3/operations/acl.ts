/** The ACLs of buckets and objects. */
import {
  aclOf,
  anyoneMayRead,
  CANNED_ACLS,
  fullControlOf,
  GROUP_URIS,
  type Group,
  isPlainAcl,
  isPublicGrant,
  type WithAcl,
} from '../../model/access/acl.js';
import { type Action, forVersion } from '../../model/access/actions.js';
import { mayOmitGrants, ownershipOf } from '../../model/access/rights.js';
import { parseGrantee } from '../../model/access/spellings.js';
import type { BucketInfo, Grant, KeyAttributes, Permission } from '../../model/namespace.js';
import { authorize, authorizeEarly, may, type Subject } from '../access.js';
import { readBody } from '../body/transfer.js';
import { type BucketCall, type Call, refOf, requireCurrent } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { type Headers, versionIdOf } from '../http/request.js';
import { ACCESS_CONTROL_POLICY, type GRANT } from '../xml/documents.js';
import { parseXml } from '../xml/parse.js';
import { malformedXml, type ValueOf } from '../xml/shape.js';
import { element, leaf, root, userXml } from '../xml/write.js';
import { objectOf, versionHeaders } from './object-headers.js';

const MAX_DOCUMENT_BYTES = 64 * 1024;
const MAX_GRANTS = 100;

const PERMISSIONS = ['READ', 'WRITE', 'READ_ACP', 'WRITE_ACP', 'FULL_CONTROL'] as const;
const headerOf = (permission: Permission): string =>
  `x-amz-grant-${permission.toLowerCase().replace('_', '-')}`;
const PERMISSION_HEADERS = PERMISSIONS.map((one) => ({ name: headerOf(one), permission: one }));
export const GRANT_HEADERS: readonly string[] = PERMISSIONS.map(headerOf);

export type StoredAcl = Pick<KeyAttributes, 'grants'> & { readonly isPublic: boolean };

function grantee(kind: string, value: string, permission: Permission): Grant {
  if (kind !== 'uri') return { user: value, permission };
  const [group] = Object.entries(GROUP_URIS).find(([, uri]) => uri === value) ?? [];
  if (group !== undefined) return { group: group as Group, permission };
  throw invalidArgument('URI', `The groups are ${Object.values(GROUP_URIS).join(', ')}.`);
}

/** The grants that the headers ask for. Undefined if they say nothing. */
function grantsOfHeaders(
  headers: Headers,
  owner: string,
  bucketOwner: string,
): Grant[] | undefined {
  const listed: Grant[] = [];
  for (const { name, permission } of PERMISSION_HEADERS) {
    for (const item of headers.get(name)?.split(',') ?? []) {
      const named = parseGrantee(item);
      if (named === undefined) {
        throw invalidArgument(name, `${name} is a list such as id="USER", uri="GROUP".`);
      }
      listed.push(grantee(named.kind, named.name, permission));
    }
  }
  const canned = headers.get('x-amz-acl');
  if (canned === undefined) return listed.length > 0 ? listed : undefined;
  if (listed.length > 0) throw new S3Error('InvalidRequest', 'Send either a canned ACL or grants.');
  const others = CANNED_ACLS.get(canned)?.(bucketOwner).filter(({ user }) => user !== owner);
  if (others !== undefined) return [...others, fullControlOf(owner)];
  throw invalidArgument('x-amz-acl', `The canned ACLs are ${[...CANNED_ACLS.keys()].join(', ')}.`);
}

function grantOfXml({ Grantee, Permission }: ValueOf<typeof GRANT>): Grant {
  const { ID, URI, EmailAddress } = Grantee.value;
  const [named, another] = Object.entries({
    CanonicalUser: ID,
    Group: URI,
    AmazonCustomerByEmail: EmailAddress,
  }).filter((entry): entry is [string, string] => entry[1] !== undefined);
  if (
    named === undefined ||
    another !== undefined ||
    (Grantee.attribute ?? named[0]) !== named[0]
  ) {
    throw malformedXml('a Grantee has one of ID, URI and EmailAddress, as its type says');
  }
  return grantee(URI === undefined ? 'id' : 'uri', named[1], Permission);
}

async function parseAcl(body: Buffer): Promise<{ owner: string | undefined; grants: Grant[] }> {
  try {
    const { Owner, AccessControlList } = await parseXml(body, ACCESS_CONTROL_POLICY);
    return { owner: Owner?.ID, grants: AccessControlList.Grant.map(grantOfXml) };
  } catch (error) {
    if (!(error instanceof S3Error) || error.code !== 'MalformedXML') throw error;
    throw new S3Error('MalformedACLError', error.message);
  }
}

/** `isKept`: even the owner's grant is stored, since it gives that user rights (S3-75). */
async function toStored(
  call: Call,
  owner: string,
  grants: readonly Grant[],
  isKept = false,
): Promise<StoredAcl> {
  const isPublic = anyoneMayRead(grants);
  if (!isKept && isPlainAcl(owner, grants)) return { isPublic };
  if (grants.length > MAX_GRANTS)
    throw invalidArgument('Grant', `An ACL has at most ${MAX_GRANTS} grants.`);
  requireCurrent(call, 'ACLs other than private and public-read');
  const users = grants.flatMap(({ user }) =>
    user && user !== owner && user !== call.bucket?.owner ? [user] : [],
  );
  const [unknown] =
    users.length === 0 ? [] : (await call.om.call('findUnknownUsers', { users })).users;
  if (unknown === undefined) return { isPublic, grants };
  const code = unknown.includes('@') ? 'UnresolvableGrantByEmailAddress' : 'InvalidArgument';
  throw new S3Error(code, `No user is named ${JSON.stringify(unknown.slice(0, 256))}.`);
}

function aclsDisabled(): S3Error {
  return new S3Error(
    'AccessControlListNotSupported',
    'The bucket has turned ACLs off. Use a policy.',
  );
}

function checkPublic({ publicAccessBlock }: BucketInfo, grants: readonly Grant[]): void {
  if (!publicAccessBlock?.blockPublicAcls || !grants.some(isPublicGrant)) return;
  throw new S3Error('AccessDenied', "The bucket's public access block forbids public ACLs.");
}

export function aclOfNewBucket(call: Call, owner: string): Promise<StoredAcl> | undefined {
  const grants = grantsOfHeaders(call.request.headers, owner, owner);
  return grants && toStored(call, owner, grants);
}

/** The owner and the ACL of a new object, and the object as decisions about it see it. */
export async function aclOfNewObject(call: BucketCall, headers: Headers, subject: Subject) {
  const { bucket, accessKey } = call;
  const { owner, object, isGuest } = ownershipOf(bucket, accessKey, headers.get('x-amz-acl'));
  const grants = grantsOfHeaders(headers, owner, bucket.owner) ?? [fullControlOf(owner)];
  const toOthers = grants.filter(({ user }) => user !== owner && user !== bucket.owner);
  if (toOthers.length > 0) {
    if (bucket.objectOwnership === 'BucketOwnerEnforced') throw aclsDisabled();
    checkPublic(bucket, grants);
    const isOptional = mayOmitGrants({ principal: accessKey, bucket }, toOthers);
    if (isOptional && !may(call, 'PutObjectAcl', { ...subject, object })) {
      return { owner, object, acl: await toStored(call, owner, [fullControlOf(owner)], isGuest) };
    }
    authorize(call, 'PutObjectAcl', { ...subject, object });
  }
  return { owner, object, acl: await toStored(call, owner, grants, isGuest) };
}

function grantXml({ user, group, permission }: Grant): string {
  const type = group === undefined ? 'CanonicalUser' : 'Group';
  const attributes = `xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="${type}"`;
  const name = group
    ? leaf('URI', GROUP_URIS[group])
    : leaf('ID', user) + leaf('DisplayName', user);
  return element(
    'Grant',
    `<Grantee ${attributes}>${name}</Grantee>`,
    leaf('Permission', permission),
  );
}

function aclXml(bucket: BucketInfo, holder: WithAcl): string {
  const shown = bucket.objectOwnership === 'BucketOwnerEnforced' ? { owner: bucket.owner } : holder;
  const list = element('AccessControlList', aclOf(shown).map(grantXml));
  return root('AccessControlPolicy', userXml('Owner', shown.owner), list);
}

/** The headers that say the same as a document, so that a policy's conditions hold for both. */
function headersOfGrants(grants: readonly Grant[], owner: string, bucketOwner: string): Headers {
  const textOf = (list: readonly Grant[]): string =>
    [...new Set(list.map((one) => JSON.stringify([one.user, one.group, one.permission])))]
      .sort()
      .join();
  const others = grants.filter(({ user }) => user !== owner);
  const [canned] =
    [...CANNED_ACLS].find(([, of]) => textOf(of(bucketOwner)) === textOf(others)) ?? [];
  const headers = new Map(canned === undefined ? [] : [['x-amz-acl', canned]]);
  // What the owner grants to the owner gives nobody a new right.
  for (const { user, group, permission } of others) {
    const name = headerOf(permission);
    const item = group === undefined ? `id=${user}` : `uri=${GROUP_URIS[group]}`;
    headers.set(name, headers.has(name) ? `${headers.get(name)},${item}` : item);
  }
  return headers;
}

/**
 * Authorizes a change of an ACL, and returns the ACL that its headers or its document set.
 * `holderOf` throws if the object is missing, which only an authorized caller may learn.
 */
async function requestedAcl(
  call: BucketCall,
  action: Action,
  holderOf: () => WithAcl,
): Promise<StoredAcl> {
  const { bucket, request } = call;
  const hasHeaders = ['x-amz-acl', ...GRANT_HEADERS].some((name) => request.headers.has(name));
  if (hasHeaders) authorize(call, action);
  else authorizeEarly(call, action);
  const body = await readBody(call, { maxBytes: MAX_DOCUMENT_BYTES });
  if (hasHeaders && body.length > 0) {
    throw new S3Error('UnexpectedContent', 'Send the ACL either in headers or as a document.');
  }
  const document = body.length === 0 ? undefined : await parseAcl(body);
  const listed = document?.grants ?? [];
  if (!hasHeaders) {
    const said = document && headersOfGrants(listed, (call.object ?? bucket).owner, bucket.owner);
    authorize(call, action, { headers: new Map([...request.headers, ...(said ?? [])]) });
    if (!document) throw new S3Error('MissingSecurityHeader', 'The request needs an ACL.');
  }
  const { owner, grants: before } = holderOf();
  if ((document?.owner ?? owner) !== owner) {
    throw new S3Error('AccessDenied', 'An ACL cannot change the owner. Name the present one.');
  }
  const grants = grantsOfHeaders(request.headers, owner, bucket.owner) ?? listed;
  if (bucket.objectOwnership === 'BucketOwnerEnforced') throw aclsDisabled();
  checkPublic(bucket, grants);
  return await toStored(call, owner, grants, before !== undefined && owner !== bucket.owner);
}

export function getBucketAcl({ bucket }: BucketCall): Reply {
  return { xml: aclXml(bucket, bucket) };
}

export async function putBucketAcl(call: BucketCall): Promise<Reply> {
  const set = await requestedAcl(call, 'PutBucketAcl', () => call.bucket);
  await call.om.call('updateBucket', { ...refOf(call), set });
  return {};
}

export function getObjectAcl(call: BucketCall): Reply {
  const object = objectOf(call);
  return {
    headers: versionHeaders(call.bucket, object.versionId),
    xml: aclXml(call.bucket, object),
  };
}

export async function putObjectAcl(call: BucketCall): Promise<Reply> {
  const { key, query } = call.request;
  const action = forVersion('PutObjectAcl', query.get('versionId'));
  const acl = await requestedAcl(call, action, () => objectOf(call, 'refused'));
  const object = objectOf(call);
  const version = { key, versionId: versionIdOf(query), ifObjectId: object.objectId };
  const { versionId } = await call.om.call(
    'updateKey',
    compact({ ...refOf(call), ...version, ...acl }),
  );
  return { headers: versionHeaders(call.bucket, versionId) };
}
