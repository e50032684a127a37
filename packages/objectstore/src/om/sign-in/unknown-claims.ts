/** A token that cannot tell a user's rights is refused before it changes any (spec: O-150d). */
import {
  hasClaim,
  hasUnverifiedEmail,
  isLeftOut,
  LEFT_OUT,
  type TokenClaims,
  valuesOfClaim,
} from '../../model/access/claims.js';
import type { Provider } from '../../model/access/providers.js';
import type { StoreError } from '../../model/errors.js';
import { quoted } from '../state/limits.js';
import { refusal } from '../state/sign-ins.js';

const SEND_ACCESS_TOKEN = 'Send the access token too, as WebIdentityAccessToken';

function leftOut(name: string): StoreError {
  const what = `The token says that it leaves out the claim ${quoted(name)}`;
  const next = 'Let the provider send it, for example with only the groups of this application';
  return refusal('AccessDenied', `${what}, so the user's rights stay as they were. ${next}.`);
}

/** Throws if the provider's settings need UserInfo, and the caller gives no way to ask it. */
export function checkAccessToken(provider: Provider, accessToken: string | undefined): void {
  if (!provider.userInfo || accessToken) return;
  const what = `The provider ${provider.name} has claims at its UserInfo endpoint`;
  throw refusal('InvalidIdentityToken', `${what}. ${SEND_ACCESS_TOKEN}.`);
}

/**
 * Throws if the claim that names the user's policies is unknown. `mayHaveMore` says that the
 * provider has a UserInfo endpoint that was not asked.
 */
export function checkPolicyClaim({ claim }: Provider, claims: TokenClaims, mayHaveMore: boolean) {
  if (claim === undefined || hasClaim(claims, claim)) return;
  if (isLeftOut(claims, claim)) throw leftOut(claim);
  if (!mayHaveMore) return;
  throw refusal(
    'AccessDenied',
    `The token names no policy in the claim ${quoted(claim)}. ` +
      `It has ${quoted(Object.keys(claims).join(', '))}. ${SEND_ACCESS_TOKEN}, or let the ` +
      'provider put that claim into the token. It may need one of the `scopes`.',
  );
}

/** Throws if a sign-in would replace a stored claim by an unknown one. */
export function checkKeepsStored(given: TokenClaims, stored: TokenClaims = {}): void {
  const name = valuesOfClaim(given, LEFT_OUT).find((one) => hasClaim(stored, one));
  if (name !== undefined) throw leftOut(name);
  if (!hasUnverifiedEmail(given) || !hasClaim(stored, 'email')) return;
  const what = "The token's email address is not verified, so the user's rights stay as they were";
  throw refusal('AccessDenied', `${what}. Verify the address at the provider.`);
}

/** What the token says about a claim, for the middle of a sentence. */
export function stateOfClaim(claims: TokenClaims, name: string): string {
  if (name === 'email' && hasUnverifiedEmail(claims)) return 'an address that is not verified';
  if (isLeftOut(claims, name)) return 'left out of the token';
  const values = valuesOfClaim(claims, name).join(', ');
  return values ? quoted(values) : 'absent';
}
