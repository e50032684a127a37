/** OpenID providers, and the users who sign in through them (spec: O-150). */
import { hash } from 'node:crypto';
import * as v from 'valibot';

/** An OpenID provider whose tokens the store accepts. */
export interface Provider {
  /** Part of its users' names, and the name of its role. */
  readonly name: string;
  /** Its discovery document. It may be left out if `issuer` and `jwksFile` are given. */
  readonly configUrl?: string | undefined;
  /** A token must have this as its `aud` or `azp`. */
  readonly clientId: string;
  /** For the sign-in to the console. */
  readonly clientSecret?: string | undefined;
  /** On the console's button. Default: `name`. */
  readonly displayName?: string | undefined;
  /** What the console asks for, besides `openid`. Default: `profile` and `email`. */
  readonly scopes?: readonly string[] | undefined;
  /** The claim that names a user's policies. Give this or `policies`. */
  readonly claim?: string | undefined;
  /** The policies of all its users. They need `require`. */
  readonly policies?: readonly string[] | undefined;
  /** Each of these claims must fit one of its patterns, which may have `*` and `?`. */
  readonly require?: Readonly<Record<string, string | readonly string[]>> | undefined;
  /** The longest session. Default: 12 hours. */
  readonly maxSeconds?: number | undefined;
  /** Always asks UserInfo for further claims. By default only if a needed one is absent. */
  readonly userInfo?: boolean | undefined;
  /** Default: `oauth_callback` below the address at which the browser has opened the console. */
  readonly redirectUri?: string | undefined;
  /** In place of the discovery document's. */
  readonly issuer?: string | undefined;
  /** The certificates to trust for it. Each member of the OM needs this file and the next two. */
  readonly caFile?: string | undefined;
  /** A token for the fetches from `configUrl`'s origin, and from `jwksUrl`. */
  readonly bearerFile?: string | undefined;
  /** The URL of its public keys, in place of the one that the discovery document names. */
  readonly jwksUrl?: string | undefined;
  /** Its public keys, in place of those that the discovery document names. */
  readonly jwksFile?: string | undefined;
  /** Set if it comes from MinIO's settings, which cannot express `require`. @internal */
  readonly origin?: 'variables' | 'import' | undefined;
}

export const SIGN_IN_LEVEL = 4;
export const MAX_TOKEN_BYTES = 64 * 1024;
export const MIN_SESSION_SECONDS = 900;
export const MAX_SESSION_SECONDS = 7 * 86_400;
export const CONSOLE_SESSION_SECONDS = 12 * 3600;
const MAX_USER_CHARACTERS = 256;
const HASHED = 'sha256-';

const filled = v.pipe(
  v.string(),
  v.regex(/^(?=.*\S)[^\p{Cc}\p{Cs}]{1,2048}$/u, 'be one line of text'),
);
const texts = v.pipe(
  v.array(filled, 'be a list'),
  v.minLength(1, 'not be empty'),
  v.maxLength(100),
);
const url = v.pipe(
  filled,
  v.check(
    (text) => /^https?:\/\/[^/@]+(\/|$)/.test(text) && URL.canParse(text),
    'be a URL that begins with https://, without a password',
  ),
);

export const PROVIDER_FIELDS = {
  name: v.pipe(v.string(), v.regex(/^[\w.-]{1,64}$/, 'have 1 to 64 letters, digits, _, . or -')),
  configUrl: v.optional(url),
  clientId: filled,
  clientSecret: v.optional(filled),
  displayName: v.optional(filled),
  scopes: v.optional(texts),
  claim: v.optional(filled),
  policies: v.optional(texts),
  require: v.optional(
    v.pipe(
      v.custom((given) => !Array.isArray(given), 'be a mapping, such as { sub: NAME }'),
      v.record(filled, v.union([filled, texts], 'be a text in quotes, or a list of such')),
      v.minEntries(1, 'name a claim'),
      v.maxEntries(20),
    ),
  ),
  maxSeconds: v.optional(
    v.pipe(
      v.number(),
      v.integer(),
      v.minValue(MIN_SESSION_SECONDS),
      v.maxValue(MAX_SESSION_SECONDS),
    ),
  ),
  userInfo: v.optional(v.boolean()),
  redirectUri: v.optional(v.pipe(url, v.endsWith('/oauth_callback', 'end with /oauth_callback'))),
  issuer: v.optional(filled),
  caFile: v.optional(filled),
  bearerFile: v.optional(filled),
  jwksFile: v.optional(filled),
  jwksUrl: v.optional(url),
  origin: v.optional(v.picklist(['variables', 'import'])),
};

/** What is wrong with the combination of its fields, with the next step. */
export function flawOfProvider(provider: Provider): string | undefined {
  const { configUrl, issuer, jwksFile, claim, policies, origin } = provider;
  if (configUrl === undefined && !(issuer && jwksFile))
    return 'give its configUrl, or its issuer and a jwksFile';
  if (jwksFile && provider.jwksUrl) return 'give either a jwksFile or a jwksUrl';
  if ((claim === undefined) === (policies === undefined)) {
    return 'give either the `claim` that names the policies, or fixed `policies`';
  }
  if (policies === undefined || provider.require !== undefined || origin) return undefined;
  return 'everyone who gets a token from it would have these policies. Say whom with `require`';
}

/** A declared role is for programs, unless it has a field that only the console's sign-in uses. */
export function isForPeople(provider: Provider, hasSecret: boolean): boolean {
  const { origin, claim, displayName, scopes, redirectUri } = provider;
  return hasSecret || (origin ?? claim ?? displayName ?? scopes ?? redirectUri) !== undefined;
}

export const maxSecondsOf = ({ maxSeconds }: Provider): number =>
  maxSeconds ?? CONSOLE_SESSION_SECONDS;

/** MinIO derives the name of a role from the client id, and applications have it in their ARN. */
export const minioRoleOf = ({ policies, clientId }: Provider): string | undefined =>
  policies && hash('sha1', clientId, 'base64url');

export const roleOf = (provider: Provider): string =>
  (provider.origin && minioRoleOf(provider)) ?? provider.name;

export const isProviderUser = (name: string): boolean => name.startsWith('oidc:');

export const userPrefixOf = (provider: string): string => `oidc:${provider}:`;

/** A subject is hashed unless it can stand in a command, and as the principal of a policy. */
export function userOfSubject(provider: string, subject: string): string {
  const prefix = userPrefixOf(provider);
  const isPlain = /^[!-~]+$/.test(subject) && !/[,*?]/.test(subject) && !subject.startsWith(HASHED);
  if (isPlain && prefix.length + subject.length <= MAX_USER_CHARACTERS) return prefix + subject;
  return prefix + HASHED + hash('sha256', JSON.stringify(subject));
}
