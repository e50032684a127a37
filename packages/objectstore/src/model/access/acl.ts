/** The ACLs of buckets and objects. */
import type { Grant, KeyAttributes, Permission } from '../namespace.js';

export interface WithAcl {
  readonly owner: string;
  readonly isPublic?: boolean | undefined;
  readonly grants?: readonly Grant[] | undefined;
}

const PUBLIC_READ: Grant = { group: 'AllUsers', permission: 'READ' };

export const fullControlOf = (user: string): Grant => ({ user, permission: 'FULL_CONTROL' });

export type Group = NonNullable<Grant['group']>;
export const GROUP_URIS: Readonly<Record<Group, string>> = {
  AllUsers: 'http://acs.amazonaws.com/groups/global/AllUsers',
  AuthenticatedUsers: 'http://acs.amazonaws.com/groups/global/AuthenticatedUsers',
  LogDelivery: 'http://acs.amazonaws.com/groups/s3/LogDelivery',
};

const toGroup = (group: Group, ...permissions: Permission[]): Grant[] =>
  permissions.map((permission) => ({ group, permission }));

/** What each canned ACL grants besides the owner's full control. */
export const CANNED_ACLS = new Map<string, (bucketOwner: string) => Grant[]>([
  ['private', () => []],
  ['public-read', () => toGroup('AllUsers', 'READ')],
  ['public-read-write', () => toGroup('AllUsers', 'READ', 'WRITE')],
  ['authenticated-read', () => toGroup('AuthenticatedUsers', 'READ')],
  ['aws-exec-read', () => []],
  ['bucket-owner-read', (user) => [{ user, permission: 'READ' }]],
  ['bucket-owner-full-control', (user) => [fullControlOf(user)]],
  ['log-delivery-write', () => toGroup('LogDelivery', 'WRITE', 'READ_ACP')],
]);

/** The ACL as S3 shows it. */
export function aclOf({ owner, isPublic, grants }: WithAcl): readonly Grant[] {
  return grants ?? [...(isPublic ? [PUBLIC_READ] : []), fullControlOf(owner)];
}

const isSameGrant = ({ user, group, permission }: Grant, other: Grant | undefined): boolean =>
  permission === other?.permission && user === other.user && group === other.group;

/** Whether `aclOf` can do without these grants. */
export function isPlainAcl(owner: string, grants: readonly Grant[]): boolean {
  const plain = aclOf({ owner, isPublic: grants.length > 1 });
  return grants.length === plain.length && grants.every((one, at) => isSameGrant(one, plain[at]));
}

export function isPublicGrant({ group }: Grant): boolean {
  return group === 'AllUsers' || group === 'AuthenticatedUsers';
}

export function anyoneMayRead(grants: readonly Grant[]): boolean {
  return findGrant(grants, undefined, 'READ') !== undefined;
}

export function hasPublicGrant({ isPublic, grants }: KeyAttributes = {}): boolean {
  return isPublic === true || (grants?.some(isPublicGrant) ?? false);
}

/** The same attributes, with only some of their grants. */
export function withGrants(attributes: KeyAttributes, keeps: (grant: Grant) => boolean) {
  const { isPublic, grants: all, ...rest } = attributes;
  const grants = (all ?? (isPublic ? [PUBLIC_READ] : [])).filter(keeps);
  if (grants.length === (all?.length ?? (isPublic ? 1 : 0))) return attributes;
  return { ...rest, ...(anyoneMayRead(grants) && { isPublic: true }), ...(all && { grants }) };
}

export function findGrant(
  grants: readonly Grant[],
  user: string | undefined,
  needed: Permission,
): Grant | undefined {
  return grants.find(
    ({ user: grantee, group, permission }) =>
      (permission === needed || permission === 'FULL_CONTROL') &&
      (group === 'AllUsers' ||
        (user !== undefined && (grantee === user || group === 'AuthenticatedUsers'))),
  );
}
