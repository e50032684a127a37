/** A caller, and the policies that bind it. */
import type { EffectiveKey } from './identities.js';
import { parseMinioPolicy } from './minio-policy.js';
import { type Policy, parsePolicy } from './policy.js';
import { shown } from './policy-errors.js';

export interface Principal
  extends Pick<
    EffectiveKey,
    | 'user'
    | 'isAdmin'
    | 'isReadOnly'
    | 'buckets'
    | 'policy'
    | 'needsPolicy'
    | 'limitPolicy'
    | 'ownPolicy'
    | 'claims'
    | 'attached'
    | 'suspension'
  > {
  /** Of temporary credentials. It only narrows what the access key may do. */
  readonly sessionPolicy?: string | undefined;
}

/** `name` is for the middle of a sentence. */
export type Source = readonly [name: string, policy: Policy];

export const LIMIT_NAME = "the service account's policy";
export const attachedName = (name: string): string => `the attached policy ${shown(name)}`;

/** A request needs an `Allow` in one of these, unless the key has rights without a policy. */
export function grantingPolicies({ policy, attached = [] }: Principal): Source[] {
  const sources = attached.map(
    ({ name, text }): Source => [attachedName(name), parseMinioPolicy(text).statements],
  );
  if (policy !== undefined) sources.unshift(["the access key's policy", parsePolicy(policy)]);
  return sources;
}

/** A request needs an `Allow` in each of these. */
export function limitingPolicies({ limitPolicy, ownPolicy, sessionPolicy }: Principal): Source[] {
  const sources: Source[] = [];
  if (ownPolicy !== undefined) sources.push([LIMIT_NAME, parsePolicy(ownPolicy)]);
  if (limitPolicy !== undefined)
    sources.push([LIMIT_NAME, parseMinioPolicy(limitPolicy).statements]);
  if (sessionPolicy !== undefined)
    sources.push(["the session's policy", parsePolicy(sessionPolicy)]);
  return sources;
}

export function hasAnyPolicy(principal: Principal): boolean {
  const { policy, attached, limitPolicy, ownPolicy, sessionPolicy } = principal;
  return (policy ?? attached ?? limitPolicy ?? ownPolicy ?? sessionPolicy) !== undefined;
}

/** Whether it has no right as an owner, an administrator or a grantee. */
export function hasOnlyPolicies({ policy, needsPolicy, isAdmin }: Principal): boolean {
  return policy !== undefined || (needsPolicy === true && !isAdmin);
}

/** Whether a listing of buckets must look beyond those of its user. */
export function reachesOtherUsers({ isAdmin, policy, attached }: Principal): boolean {
  return isAdmin === true || (policy ?? attached) !== undefined;
}

/** Whether all its rights come from policies that are read as at MinIO (S3-71e). */
export function followsMinio(principal: Principal | undefined): boolean {
  if (principal === undefined) return false;
  const { policy, sessionPolicy, needsPolicy, isAdmin, limitPolicy } = principal;
  if ((policy ?? principal.ownPolicy ?? sessionPolicy) !== undefined) return false;
  return isAdmin ? limitPolicy !== undefined : needsPolicy === true;
}
