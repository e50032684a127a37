/**
 * The console's sign-in: the code flow with PKCE, state and nonce, by `openid-client`. The browser
 * holds these three sealed, so a sign-in needs no memory and outlasts a change of the leader.
 */
import * as client from 'openid-client';
import type { TokenClaims } from '../../model/access/claims.js';
import { messageOf, type StoreError } from '../../model/errors.js';
import { type Random, seal, unseal } from '../../model/sealing.js';
import type { GivenToken } from '../../rpc/om/sign-ins.js';
import { quoted } from '../state/limits.js';
import { refusal } from '../state/sign-ins.js';
import type { ProviderLink } from './provider-link.js';
import { TOLERANCE_SECONDS } from './tokens.js';

const FLOW_MS = 600_000;
const PURPOSE = 'sign-in';

interface Flow {
  readonly pkceCodeVerifier: string;
  readonly expectedState: string;
  readonly expectedNonce: string;
  readonly redirectUri: string;
  readonly untilMs: number;
}

export interface FlowContext {
  readonly link: ProviderLink;
  readonly stateKey: Buffer;
  readonly nowMs: number;
}

async function configure(link: ProviderLink, auth = client.None()): Promise<client.Configuration> {
  const { metadata } = await link.discover();
  const own = { [client.clockTolerance]: TOLERANCE_SECONDS };
  const config = new client.Configuration(metadata, link.provider.clientId, own, auth);
  config[client.customFetch] = (url, { method, headers, body }) =>
    link.send({ url, method, headers, body: body?.toString() });
  if (link.allowsHttp) client.allowInsecureRequests(config);
  return config;
}

function failureOf({ provider }: ProviderLink, error: unknown): StoreError {
  if (
    error instanceof client.ResponseBodyError ||
    error instanceof client.AuthorizationResponseError
  ) {
    const reply = quoted([error.error, error.error_description].filter(Boolean).join(': '));
    const next = isOfClient(error) ? "Check the store's client id and secret" : 'Sign in again';
    return refusal('AccessDenied', `The provider ${provider.name} has replied ${reply}. ${next}.`);
  }
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  const what = `The sign-in at ${provider.name} has failed: ${messageOf(cause)}`;
  return refusal('IDPCommunicationError', `${what}. Sign in again.`);
}

const isOfClient = (error: unknown): boolean =>
  error instanceof client.ResponseBodyError &&
  (error.status === 401 || /_client$/.test(error.error));

export async function beginFlow(
  { link, stateKey, nowMs }: FlowContext,
  ofPage: string,
  random: Random,
): Promise<{ url: string; sealed: string }> {
  const { name, origin, redirectUri = ofPage } = link.provider;
  const config = await configure(link);
  // MinIO asks for all that the provider offers. The store has no use for a refresh token.
  const offered = origin && config.serverMetadata().scopes_supported;
  const usual = Array.isArray(offered) ? offered : ['profile', 'email'];
  const { scopes = usual.filter((one) => one !== 'offline_access') } = link.provider;
  const flow: Flow = {
    pkceCodeVerifier: client.randomPKCECodeVerifier(),
    expectedState: client.randomState(),
    expectedNonce: client.randomNonce(),
    redirectUri,
    untilMs: nowMs + FLOW_MS,
  };
  const sealed = `${name} ${seal(stateKey, PURPOSE, Buffer.from(JSON.stringify(flow)), random)}`;
  try {
    const { href } = client.buildAuthorizationUrl(config, {
      redirect_uri: redirectUri,
      scope: [...new Set(['openid', ...scopes])].join(' '),
      state: flow.expectedState,
      nonce: flow.expectedNonce,
      code_challenge: await client.calculatePKCECodeChallenge(flow.pkceCodeVerifier),
      code_challenge_method: 'S256',
    });
    return { url: href, sealed };
  } catch (error) {
    throw failureOf(link, error);
  }
}

export const providerOfFlow = (sealed: string): string => sealed.split(' ')[0] ?? '';

/** The signature of the ID token is still to be verified. */
export async function finishFlow(
  { link, stateKey, nowMs }: FlowContext,
  { sealed, query }: { readonly sealed: string; readonly query: string },
  secret: string | undefined,
): Promise<GivenToken> {
  const text = unseal(stateKey, PURPOSE, sealed.split(' ')[1] ?? '')?.toString();
  const flow: Flow | undefined = text && JSON.parse(text);
  if (!flow || nowMs >= flow.untilMs) {
    throw refusal(
      'AccessDenied',
      'This sign-in has not begun in the last ten minutes. Sign in again.',
    );
  }
  const reply = Object.assign(new URL(flow.redirectUri), { search: query });
  const exchange = async (auth?: client.ClientAuth) =>
    await client.authorizationCodeGrant(await configure(link, auth), reply, flow);
  const tokens = await exchange(secret ? client.ClientSecretBasic(secret) : undefined)
    // Discovery does not say which of the two ways this client is registered for.
    .catch((error) =>
      secret && isOfClient(error)
        ? exchange(client.ClientSecretPost(secret))
        : Promise.reject(error),
    )
    .catch((error) => Promise.reject(failureOf(link, error)));
  return { token: tokens.id_token ?? '', accessToken: tokens.access_token };
}

export async function userInfoOf(
  link: ProviderLink,
  accessToken: string,
  subject: string,
): Promise<TokenClaims> {
  const config = await configure(link);
  if (config.serverMetadata().userinfo_endpoint === undefined) return {};
  return await client
    .fetchUserInfo(config, accessToken, subject)
    .catch((error) => Promise.reject(failureOf(link, error)));
}
