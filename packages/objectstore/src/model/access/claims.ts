/** Reads the claims of a verified token. */
import { CLAIM_KEYS } from './condition-keys.js';
import { matches, parsePattern } from './patterns.js';
import type { Provider } from './providers.js';

export type TokenClaims = Readonly<Record<string, unknown>>;

/** A name may be a URL or have dots, as in `kubernetes.io.namespace`. The literal name is first. */
function find(holder: unknown, name: string): unknown {
  if (typeof holder !== 'object' || holder === null) return undefined;
  const members = holder as TokenClaims;
  if (Object.hasOwn(members, name)) return members[name];
  for (const [head, member] of Object.entries(members)) {
    const found = name.startsWith(`${head}.`)
      ? find(member, name.slice(head.length + 1))
      : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Keycloak writes a group as a path. */
export const withoutSlash = (name: string): string => name.replace(/^\//, '');

/** Anybody can enter such an address. */
export const hasUnverifiedEmail = (claims: TokenClaims): boolean =>
  /^false$/i.test(`${valuesOfClaim(claims, 'email_verified')}`);

/**
 * Whether the token says that it leaves the claim out (OpenID Connect Core 5.6.2), as Entra ID does
 * with more than 200 groups. In its implicit flow, Entra ID sends `hasgroups` instead.
 */
export function isLeftOut(claims: TokenClaims, name: string): boolean {
  // The token lists only claims of its top level, such as `realm_access` for `realm_access.roles`.
  const listed = Object.keys(claims['_claim_names'] ?? {});
  const isElsewhere =
    listed.some((one) => name === one || name.startsWith(`${one}.`)) ||
    (name === 'groups' && /^true$/i.test(`${valuesOfClaim(claims, 'hasgroups')}`));
  return isElsewhere && !hasClaim(claims, name);
}

/** True also for an empty list, with which a provider says that the user has no such value. */
export const hasClaim = (claims: TokenClaims, name: string): boolean =>
  (find(claims, name) ?? undefined) !== undefined;

/** In the claims that policies see, this entry lists those that the token has left out. */
export const LEFT_OUT = '_claim_names';

/**
 * A claim that policies see is present, absent or unknown. An unknown claim may have any value, so
 * it satisfies every `Deny` that reads it, and no `Allow` (spec: O-150d).
 */
export function isUnknownClaim(stored: TokenClaims, name: string): boolean {
  if (name === 'email' && hasUnverifiedEmail(stored)) return true;
  return valuesOfClaim(stored, LEFT_OUT).includes(name);
}

/** Empty if the claim is absent, or is an unverified email address. */
export function valuesOfClaim(claims: TokenClaims, name: string): string[] {
  if (name === 'email' && hasUnverifiedEmail(claims)) return [];
  return [find(claims, name)]
    .flat()
    .flatMap((one) => (one === undefined || typeof one === 'object' ? [] : `${one}`))
    .map((one) => (name === 'groups' ? withoutSlash(one) : one))
    .filter(Boolean);
}

/** The first claim of `require` that fits none of its patterns. */
export function unmetRequirement(provider: Provider, claims: TokenClaims): string | undefined {
  const syntax = { hasWildcards: true, hasVariables: false };
  return Object.entries(provider.require ?? {}).find(([name, wanted]) => {
    const patterns = valuesOfClaim({ [name]: wanted }, name).map((one) =>
      parsePattern(one, syntax),
    );
    return !valuesOfClaim(claims, name).some((value) =>
      patterns.some((one) => matches(one, value)),
    );
  })?.[0];
}

const sortedSet = (texts: readonly string[]): string[] => [...new Set(texts)].sort();

const partsOf = (text: string): string[] =>
  text
    .split(',')
    .map((one) => withoutSlash(one.trim()))
    .filter(Boolean);

/**
 * The names in the provider's policy claim, whether or not the store has such policies. One text
 * is split at its commas. An item of a list stays whole, since the name of a group may have a
 * comma. MinIO splits items too, so with its settings an item is split if each part is a policy.
 * `unsplit` has the policies that MinIO would find in the other items.
 */
export function claimedPolicies(
  { claim, origin }: Provider,
  claims: TokenClaims,
  isPolicy: (name: string) => boolean,
): { names: string[]; unsplit: string[] } {
  const isList = Array.isArray(find(claims, claim ?? ''));
  const unsplit: string[] = [];
  const names = (claim === undefined ? [] : valuesOfClaim(claims, claim)).flatMap((text) => {
    const parts = partsOf(text);
    if (!isList || (origin && parts.every(isPolicy))) return parts;
    if (origin) unsplit.push(...parts.filter(isPolicy));
    return withoutSlash(text.trim()) || [];
  });
  return { names: sortedSet(names), unsplit: unsplit.filter((name) => !names.includes(name)) };
}

/**
 * The claims that policies see. `aud` is always the client id, since one person's ID token and
 * access token differ in it, and each would end the sessions of the other.
 */
export function policyClaims(
  { clientId }: Provider,
  claims: TokenClaims,
): Record<string, string[]> {
  const names = CLAIM_KEYS.map((key) => key.slice('jwt:'.length));
  const leftOut = names.filter((name) => isLeftOut(claims, name));
  const entries = names
    .map((name) => [name, sortedSet(valuesOfClaim({ ...claims, aud: clientId }, name))] as const)
    .filter(([, values]) => values.length > 0);
  if (claims['email'] && hasUnverifiedEmail(claims)) entries.push(['email_verified', ['false']]);
  if (leftOut.length > 0) entries.push([LEFT_OUT, leftOut]);
  return Object.fromEntries(entries);
}

export function displayNameOf(claims: TokenClaims): string {
  const [name = ''] = ['preferred_username', 'email', 'name', 'sub'].flatMap((one) =>
    valuesOfClaim(claims, one),
  );
  return name.slice(0, 256).replace(/[\p{Cc}\p{Cs}]/gu, '?');
}
