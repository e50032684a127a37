/** Chooses the provider of a token, and has `jose` verify it. No message quotes the token. */
import {
  decodeJwt,
  decodeProtectedHeader,
  errors,
  type JWTPayload,
  type JWTVerifyOptions,
  jwtVerify,
} from 'jose';
import { valuesOfClaim } from '../../model/access/claims.js';
import {
  MAX_TOKEN_BYTES,
  minioRoleOf,
  type Provider,
  roleOf,
} from '../../model/access/providers.js';
import { isStoreError, messageOf, type StoreError } from '../../model/errors.js';
import { quoted } from '../state/limits.js';
import { refusal } from '../state/sign-ins.js';
import type { Discovered, ProviderLink } from './provider-link.js';

export const TOLERANCE_SECONDS = 60;
const ALGORITHMS = 'RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA Ed25519'.split(' ');

export type Verified = JWTPayload & { iss: string; sub: string; exp: number };

const invalid = (message: string): StoreError => refusal('InvalidIdentityToken', message);
const shownClaim = (claims: JWTPayload, name: string): string =>
  quoted(valuesOfClaim(claims, name).join(', '));

export function unverifiedClaims(token: string): JWTPayload {
  if (token.length > MAX_TOKEN_BYTES)
    throw invalid('The token has more than 64 KiB. Ask for fewer claims.');
  try {
    return decodeJwt(token);
  } catch (error) {
    throw invalid(`The token is no signed JWT (${messageOf(error)}). Send an ID token.`);
  }
}

const isFor = ({ clientId }: Provider, { aud, azp }: JWTPayload): boolean =>
  [aud, azp].flat().includes(clientId);

/** Amazon's SDKs always send an ARN, so one that names no provider is no mistake. */
export async function chooseProvider(
  links: readonly ProviderLink[],
  claims: JWTPayload,
  roleArn = '',
): Promise<ProviderLink> {
  const role = roleArn.slice(roleArn.lastIndexOf('/') + 1);
  const named =
    links.find(({ provider }) => provider.name === role) ??
    links.find(({ provider }) => roleOf(provider) === role) ??
    // A role of MinIO's keeps its ARN when a declaration takes its place.
    links.find(({ provider }) => minioRoleOf(provider) === role);
  if (named !== undefined) return named;
  const candidates = links.filter(({ provider }) => provider.claim && isFor(provider, claims));
  if (candidates.length === 1) return candidates[0] as ProviderLink;
  const discoveries = candidates.map((link) => link.discover());
  await Promise.allSettled(discoveries);
  const [only, other] = candidates.filter(
    ({ cached }) => cached && cached.metadata.issuer === claims.iss,
  );
  if (only !== undefined && other === undefined) return only;
  await Promise.all(discoveries);
  const [iss, aud] = [shownClaim(claims, 'iss'), shownClaim(claims, 'aud')];
  const token = `the issuer ${iss} and the audience ${aud}`;
  const what = `${only ? 'more than one' : 'no'} provider with a policy claim has ${token}`;
  throw invalid(`RoleArn names no provider, and ${what}. \`idp list\` shows the ARNs.`);
}

async function verifyBy(
  { metadata, keys }: Discovered,
  token: string,
  nowMs: number,
): Promise<JWTPayload> {
  const options: JWTVerifyOptions = {
    algorithms: ALGORITHMS,
    issuer: metadata.issuer,
    requiredClaims: ['sub', 'exp'],
    clockTolerance: TOLERANCE_SECONDS,
    currentDate: new Date(nowMs),
  };
  try {
    return (await jwtVerify(token, keys, options)).payload;
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    // The token has no `kid`.
    for await (const key of error) {
      const found = await jwtVerify(token, key, options).catch((one) =>
        isOfOtherKey(one) ? undefined : Promise.reject(one),
      );
      if (found) return found.payload;
    }
    throw new errors.JWSSignatureVerificationFailed();
  }
}

const isOfOtherKey = (error: unknown): boolean =>
  error instanceof errors.JWKSNoMatchingKey ||
  error instanceof errors.JWSSignatureVerificationFailed;

const isOfOtherIssuer = (error: unknown): error is errors.JWTClaimValidationFailed =>
  error instanceof errors.JWTClaimValidationFailed && error.claim === 'iss';

const EARLY = 'The token is not valid yet. Check the clocks of the store and the provider.';

function refusalFor(error: unknown, { provider: { name }, cached }: ProviderLink): StoreError {
  if (isStoreError(error)) return error;
  if (error instanceof errors.JWTExpired)
    return refusal('ExpiredTokenException', 'The token has expired. Get a new one.');
  if (error instanceof errors.JOSEAlgNotAllowed) {
    return invalid('The token has no asymmetric signature. Let the provider sign with RS256.');
  }
  if (isOfOtherKey(error))
    return invalid(`No key of the provider ${name} has signed the token. Get a new one from it.`);
  if (isOfOtherIssuer(error)) {
    const what = `The token has the issuer ${shownClaim(error.payload, 'iss')}`;
    return invalid(
      `${what}, and not ${quoted(`${cached?.metadata.issuer}`)}. ` +
        'Give the provider one fixed address.',
    );
  }
  if (error instanceof errors.JWTClaimValidationFailed && error.claim === 'nbf')
    return invalid(EARLY);
  return invalid(`The token is not valid: ${messageOf(error).slice(0, 200)}. Get a new one.`);
}

/** The events of RFC 8417 are named by URIs, unlike those of a claim that a provider adds. */
const isEventSet = (events: unknown): boolean =>
  typeof events === 'object' && Object.keys(events ?? {}).some((name) => URL.canParse(name));

export async function verifyToken(
  link: ProviderLink,
  token: string,
  nowMs: number,
): Promise<Verified> {
  const claims = await verifyBy(await link.discover(), token, nowMs)
    .catch(async (error) => {
      if (!isOfOtherKey(error) && !isOfOtherIssuer(error)) throw error;
      return await verifyBy(await link.discoverAgain(), token, nowMs);
    })
    .catch((error) => Promise.reject(refusalFor(error, link)));
  if (typeof claims.sub !== 'string' || claims.sub === '')
    throw invalid('The claim "sub" of the token is no name. Send an ID token.');
  // RFC 8725, section 3.12. Logout tokens and other security events are signed with the same keys.
  const { typ = '' } = decodeProtectedHeader(token);
  if (/(logout|secevent)\+jwt$/i.test(`${typ}`) || isEventSet(claims['events'])) {
    throw invalid('The token reports a logout or another event. Send an ID token.');
  }
  // Such a token would count as newer than all that follow it.
  if ((claims.iat ?? 0) > nowMs / 1000 + TOLERANCE_SECONDS) throw invalid(EARLY);
  if (isFor(link.provider, claims)) return claims as Verified;
  const what = `The token has the audience ${shownClaim(claims, 'aud')}`;
  throw invalid(`${what}. Get one for ${quoted(link.provider.clientId)}.`);
}
