/** The values that the conditions and variables of policies see. */
import type { Pairs } from '../namespace.js';
import type { Action } from './actions.js';
import { isUnknownClaim } from './claims.js';
import { type ConditionKey, parseKey, type RequestValues } from './condition-keys.js';
import { hasKey } from './operations.js';
import type { Principal } from './principal.js';
import { requestSpellings, USER_ARN } from './spellings.js';

interface Facts {
  readonly principal: Principal | undefined;
  readonly action: Action;
  readonly bucket?: { readonly owner: string } | undefined;
  readonly object?: { readonly tags?: Pairs | undefined } | undefined;
  readonly values?: RequestValues | undefined;
  readonly spend?: (steps: number) => void;
}

/** Whatever a route supplies, an action has only the keys that `operations.ts` gives it. */
export function valuesOf(facts: Facts): RequestValues {
  const { action, values, spend } = facts;
  const known = new Map<string, readonly string[]>();
  const find = (name: string): readonly string[] => {
    const { key, tag = '' } = parseKey(name) ?? {};
    if (key === undefined || !hasKey(action, key)) return [];
    return ownValues(facts, key, tag) ?? requestSpellings(action, key, values?.(name) ?? []);
  };
  const remembered = (name: string): readonly string[] => {
    const found = known.get(name) ?? find(name);
    known.set(name, found);
    return found;
  };
  const claims = facts.principal?.claims;
  if (claims !== undefined) {
    const isUnknown = (name: string): boolean =>
      /^jwt:/i.test(name) && isUnknownClaim(claims, name.slice('jwt:'.length).toLowerCase());
    Object.assign(remembered, { isUnknown });
  }
  return spend ? Object.assign(remembered, { spend }) : remembered;
}

/** Undefined for a key that only the route knows. */
function ownValues(
  { principal, bucket, object }: Facts,
  key: ConditionKey,
  tag: string,
): readonly string[] | undefined {
  const user = principal?.user;
  const one = (value: string | undefined): string[] => (value === undefined ? [] : [value]);
  switch (key) {
    case 's3:ExistingObjectTag/':
      return one(object?.tags?.find(([name]) => name === tag)?.[1]);
    case 'aws:username':
      return one(user);
    case 'aws:userid':
    case 'aws:PrincipalAccount':
      return [user ?? 'anonymous'];
    case 'aws:PrincipalArn':
      return one(user && USER_ARN + user);
    case 'aws:PrincipalType':
      return [user === undefined ? 'Anonymous' : 'User'];
    case 'aws:PrincipalIsAWSService':
      return one(user && 'false');
    case 'aws:ResourceAccount':
    case 's3:ResourceAccount':
      return one(bucket?.owner);
    default:
      return key.startsWith('jwt:')
        ? (principal?.claims?.[key.slice('jwt:'.length)] ?? [])
        : undefined;
  }
}
