/** The rows of providers and of their users (spec: O-150 to O-150c). */
import { hash } from 'node:crypto';
import { textKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { claimedPolicies, type TokenClaims } from '../../model/access/claims.js';
import { MAX_ATTACHED_POLICIES } from '../../model/access/identities.js';
import { parseMinioPolicy } from '../../model/access/minio-policy.js';
import { type Provider, userOfSubject } from '../../model/access/providers.js';
import { StoreError } from '../../model/errors.js';
import type { SignIn } from '../../rpc/om/sign-ins.js';
import { allKeys, findPolicy, requirePolicy } from './identities.js';
import { MAX_NAMED, quoted } from './limits.js';
import {
  ACCESS_KEYS,
  type AccessKeyRow,
  NAMED_COUNTS,
  PROVIDERS,
  type ProviderRow,
} from './tables.js';

type StsCode =
  | 'AccessDenied'
  | 'InvalidIdentityToken'
  | 'ExpiredTokenException'
  | 'IDPCommunicationError'
  | 'ValidationError';

export const refusal = (s3Code: StsCode, message: string): StoreError =>
  new StoreError('AccessDenied', message, { details: { s3Code } });

export const hasProviders = (reader: Reader): boolean => !!reader.get(NAMED_COUNTS, 'providers');

export async function allProviders(reader: Reader): Promise<ProviderRow[]> {
  if (!hasProviders(reader)) return [];
  return (await reader.scan(PROVIDERS).take(MAX_NAMED.providers)).map(([, row]) => row);
}

export function requireProvider(reader: Reader, name: string): ProviderRow {
  const row = reader.get(PROVIDERS, textKey(name));
  if (row !== undefined) return row;
  throw new StoreError('InvalidArgument', `there is no provider ${quoted(name)}: check its name`);
}

export async function expiredUsers(reader: Reader, nowMs: number): Promise<AccessKeyRow[]> {
  const keys = await allKeys(reader);
  const parents = new Set(keys.map(({ parentId }) => parentId));
  return keys.filter(
    ({ id, signIn, isDisabled }) =>
      signIn && signIn.untilMs <= nowMs && !isDisabled && !parents.has(id),
  );
}

/** Why nobody can sign in with a token of this issuer. */
export function obstacleOf(
  reader: Reader,
  row: ProviderRow,
  issuer: string | undefined,
): { what: string; next: string } | undefined {
  const { name, policies } = row.provider;
  if (row.isOff) {
    return {
      what: `The provider ${name} is turned off`,
      next: 'Set its variable ENABLE to on, or remove it with `idp remove`',
    };
  }
  if (issuer !== undefined && (row.issuer ?? issuer) !== issuer) {
    return {
      what:
        `The provider ${name} had the issuer ${quoted(`${row.issuer}`)}, ` +
        `and now has ${quoted(issuer)}`,
      next:
        'If its users are the same, ' +
        `run \`kontiki-objectstore idp accept-issuer ${name} ISSUER\`. ` +
        'Otherwise remove it, and declare it under another name',
    };
  }
  // It may be the one with the Deny.
  const missing = policies?.find((one) => findPolicy(reader, one) === undefined);
  if (missing === undefined) return undefined;
  return {
    what: `The provider ${name} names the missing policy ${quoted(missing)}`,
    next: 'Create that policy',
  };
}

export const NO_PLACE = {
  what: `No new user can sign in, because ${MAX_NAMED['signed-in users']} users are signed in`,
  next:
    'A user counts until its last session ends, and while it has keys or is disabled. ' +
    'Revoke unused keys, or lower `maxSeconds`',
};

export const hasNoPlace = (reader: Reader): boolean =>
  (reader.get(NAMED_COUNTS, 'signed-in users') ?? 0) >= MAX_NAMED['signed-in users'];

/** The names in a token's policy claim. Throws if a `Deny` that held at MinIO would lapse. */
export function policiesInClaim(reader: Reader, provider: Provider, claims: TokenClaims): string[] {
  const { names, unsplit } = claimedPolicies(provider, claims, (one) => !!findPolicy(reader, one));
  const limit = unsplit.find((name) => {
    const { statements, admin } = parseMinioPolicy(requirePolicy(reader, name).text);
    return [...statements, ...admin].some(({ isDeny }) => isDeny);
  });
  if (limit === undefined) return names;
  const what = 'An item of the policy claim has commas, and only some of its parts name policies';
  throw refusal(
    'AccessDenied',
    `${what}. The Deny of ${quoted(limit)} would be lost. Send each policy as an item of its own.`,
  );
}

export interface Admission {
  readonly id: string;
  readonly known: AccessKeyRow | undefined;
  readonly policyNames: string[];
  readonly digest: string;
}

/** Throws unless what the token says may replace what is stored. */
export function admitSignIn(reader: Reader, given: SignIn): Admission {
  const row = requireProvider(reader, given.provider);
  if (row.revision !== given.revision) {
    throw refusal('IDPCommunicationError', 'The provider was changed meanwhile. Try again.');
  }
  const obstacle = obstacleOf(reader, row, given.issuer);
  if (obstacle) throw refusal('AccessDenied', `${obstacle.what}. Ask the store's administrator.`);
  const id = userOfSubject(given.provider, given.subject);
  const known = reader.get(ACCESS_KEYS, id);
  if (known !== undefined && (known.isDisabled || known.signIn === undefined)) {
    const what = `The user ${id} is ${known.signIn ? 'disabled' : 'the name of an access key'}`;
    throw refusal('AccessDenied', `${what}. Ask the store's administrator.`);
  }
  const digest = hash('sha256', JSON.stringify([given.claims, given.claimed]), 'base64url');
  if (known?.signIn && known.signIn.digest !== digest && given.issuedMs <= known.signIn.issuedMs) {
    const what = 'This user has signed in with other claims since the token was issued';
    throw refusal('ExpiredTokenException', `${what}. Get a new token.`);
  }
  const policyNames = (row.provider.policies ?? given.claimed).filter((one) =>
    findPolicy(reader, one),
  );
  if (policyNames.length > MAX_ATTACHED_POLICIES) {
    throw refusal(
      'AccessDenied',
      `The token names more than ${MAX_ATTACHED_POLICIES} policies. Merge some.`,
    );
  }
  return { id, known, policyNames, digest };
}
