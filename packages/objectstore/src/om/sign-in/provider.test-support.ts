/** `oidc-provider` on loopback. A test can also sign tokens with its key, as a CI service would. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { SignJWT } from 'jose';
import Provider from 'oidc-provider';
import { HttpClient, outcome, texts } from '../../s3/test/http-client.test-support.js';

export const CLIENT = { clientId: 'store', clientSecret: 'secret-of-the-client' };
const FORM = '<!doctype html><form method="post"><input name="login" aria-label="Login"></form>';

export function newKey() {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const kid = randomUUID();
  const jwkOf = (key) => ({ ...key.export({ format: 'jwk' }), kid });
  return { kid, privateKey, jwk: jwkOf(privateKey), publicJwk: jwkOf(publicKey) };
}

/** Any login signs in, with the groups that `people` gives it. Those come only from UserInfo. */
function handlerOf(issuer, key, { callbacks = ['http://127.0.0.1/unused'], people = {} }) {
  const provider = new Provider(issuer, {
    clients: [
      {
        client_id: CLIENT.clientId,
        client_secret: CLIENT.clientSecret,
        redirect_uris: callbacks,
        id_token_signed_response_alg: 'ES256',
      },
    ],
    jwks: { keys: [key.jwk] },
    pkce: { required: () => true },
    claims: {
      openid: ['sub'],
      profile: ['preferred_username', 'groups'],
      email: ['email'],
      phone: ['phone_number'],
    },
    features: { devInteractions: { enabled: false } },
    ttl: { AccessToken: 600, IdToken: 600, Interaction: 600, Session: 600, Grant: 600 },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, preferred_username: sub, groups: people[sub] }),
    }),
  });
  const serve = provider.callback();
  return async (request, response) => {
    if (!request.url.startsWith('/interaction/')) return serve(request, response);
    if (request.method === 'GET') return response.setHeader('content-type', 'text/html').end(FORM);
    const accountId = new URLSearchParams(await text(request)).get('login');
    const grant = new provider.Grant({ accountId, clientId: CLIENT.clientId });
    grant.addOIDCScope('openid profile email');
    await provider.interactionFinished(request, response, {
      login: { accountId },
      consent: { grantId: await grant.save() },
    });
  };
}

export async function startProvider(options = {}) {
  const server = createServer((...call) => (made.instead ?? handler)(...call));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const issuer = `http://127.0.0.1:${server.address().port}`;
  const key = newKey();
  const handler = handlerOf(issuer, key, options);
  let issued = Math.floor(Date.now() / 1000) - 3000;
  const made = {
    issuer,
    key,
    configUrl: `${issuer}/.well-known/openid-configuration`,
    /** Serves all requests in the place of the provider. */
    instead: undefined,
    /** Each token is newer than those before it. */
    sign: (claims, { kid, privateKey, alg = 'ES256' } = key) =>
      new SignJWT({
        iss: issuer,
        aud: CLIENT.clientId,
        iat: ++issued,
        exp: issued + 6000,
        ...claims,
      })
        .setProtectedHeader({ alg, kid })
        .sign(privateKey),
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
  return made;
}

/** Does what a browser does at the provider, and resolves to the query of the callback. */
export async function visit(start: string, login: string): Promise<string> {
  const cookies = [];
  let url = new URL(start);
  while (!url.pathname.endsWith('/oauth_callback')) {
    const form = url.pathname.startsWith('/interaction/') && {
      method: 'POST',
      body: `login=${login}`,
    };
    const reply = await fetch(url, {
      redirect: 'manual',
      headers: { cookie: cookies.join('; ') },
      ...form,
    });
    const body = await reply.text();
    if (!reply.headers.has('location')) throw new Error(body);
    cookies.unshift(...reply.headers.getSetCookie().map((one) => one.split(';')[0]));
    url = new URL(reply.headers.get('location'), url);
  }
  return url.search;
}

export async function assumeRole(port: number, token: string, more = {}) {
  const fields = { Action: 'AssumeRoleWithWebIdentity', WebIdentityToken: token, ...more };
  const body = `${new URLSearchParams(fields)}`;
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  const reply = await new HttpClient(port).send('POST', '/', { headers, body });
  const [accessKeyId, secretAccessKey, sessionToken, message] = [
    'AccessKeyId',
    'SecretAccessKey',
    'SessionToken',
    'Message',
  ].map((name) => texts(reply.text, name)[0]);
  return {
    result: `${outcome(reply)}${message ? `: ${message}` : ''}`,
    client: new HttpClient(port, { accessKeyId, secretAccessKey, sessionToken }),
  };
}
