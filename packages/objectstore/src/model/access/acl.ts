/** The ACLs of buckets and objects. */
import { isDeepStrictEqual } from 'node:util';
import type { Grant, KeyAttributes, Permission } from '../namespace.js';

export interface WithAcl {
  readonly owner: string;
  readonly isPublic?: boolean | undefined;
  readonly grants?: readonly Grant[] | undefined;
}

const PUBLIC_READ: Grant = { group: 'AllUsers', permission: 'READ' };

export const fullControlOf = (user: string): Grant => ({ user, permission: 'FULL_CONTROL' });

/** The ACL as S3 shows it. */
export function aclOf({ owner, isPublic, grants }: WithAcl): readonly Grant[] {
  return grants ?? [...(isPublic ? [PUBLIC_READ] : []), fullControlOf(owner)];
}

/** Whether `aclOf` can do without these grants. */
export function isPlainAcl(owner: string, grants: readonly Grant[]): boolean {
  return [true, false].some((isPublic) => isDeepStrictEqual(grants, aclOf({ owner, isPublic })));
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
