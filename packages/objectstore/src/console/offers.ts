/**
 * What a page offers before it knows the name or values of a change. It allows nothing. A policy
 * may allow only some names or values, so a button appears unless no statement could allow it.
 */
import type { Action } from '../model/access/actions.js';
import { s3NameOf } from '../model/access/decide.js';
import { matches, mayBeginWith, type Pattern } from '../model/access/patterns.js';
import type { Statement } from '../model/access/policy.js';
import { grantingPolicies, hasOnlyPolicies } from '../model/access/principal.js';
import { valuesOf } from '../model/access/request-values.js';
import type { BucketInfo } from '../model/namespace.js';
import type { Authorizer } from './authorizer.js';

function allowing({ key }: Authorizer, action: Action): Statement[] {
  if (key.isReadOnly || key.suspension) return [];
  return grantingPolicies(key).flatMap(([, policy]) =>
    policy.filter(({ isDeny, actions }) => !isDeny && actions.has(action)),
  );
}

export const offersNewBucket = (access: Authorizer): boolean =>
  hasOnlyPolicies(access.key)
    ? allowing(access, 'CreateBucket').length > 0
    : !access.key.isReadOnly;

/** `path` is a key or a folder. Without it, the question is about anywhere in the bucket. */
export function offers(
  access: Authorizer,
  action: Action,
  bucket: BucketInfo,
  path?: string,
): boolean {
  const isFolder = /(^|\/)$/.test(path ?? '');
  const key = `${path ?? ''}${isFolder ? 'name' : ''}`;
  const may = (one: string): boolean => access.may(action, { bucket, key: one });
  const values = valuesOf({ principal: access.key, action });
  const fits = ({ conditions }: Statement, pattern: Pattern): boolean => {
    if (path === undefined) return mayBeginWith(pattern, `${s3NameOf(bucket)}/`);
    const ending = pattern.slice(pattern.findLastIndex((token) => typeof token !== 'string') + 1);
    const sample = isFolder ? key + ending.join('') : key;
    return conditions.length > 0
      ? matches(pattern, `${s3NameOf(bucket)}/${sample}`, values)
      : may(sample);
  };
  return (
    may(key) ||
    allowing(access, action).some((one) => one.resources.some((pattern) => fits(one, pattern)))
  );
}
