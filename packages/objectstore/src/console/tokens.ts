/** The console's own sessions of an access key: its bearers after a sign-in, and its tickets. */
import { createHash, timingSafeEqual } from 'node:crypto';
import {
  createSession,
  parseSession,
  type Session,
  type SessionTerms,
  secretOfSession,
} from '../client/access/sessions.js';
import type { ClusterClient } from '../client/cluster-client.js';
import type { AccessKey } from '../model/access/access-key.js';
import { type EffectiveKey, whyUnusable } from '../model/access/identities.js';
import { withoutStraySpace } from '../model/credentials.js';
import { S3_VOLUME } from '../model/namespace.js';
import { CURRENT, callerOf } from '../rpc/api/om-api.js';

type Cluster = Pick<ClusterClient, 'om' | 'runtime'>;

/** Pasted credentials often bring white space along. */
const digestOf = (text: string): Buffer =>
  createHash('sha256').update(withoutStraySpace(text)).digest();

export const isSameSecret = (a: string, b: string): boolean =>
  timingSafeEqual(digestOf(a), digestOf(b));

export async function usableKey(
  { om, runtime }: Cluster,
  accessKeyId: string,
  timeoutMs: number,
): Promise<EffectiveKey | undefined> {
  const { accessKey } = await om.call(
    'lookup',
    { accessKeyId, volume: S3_VOLUME, ...CURRENT },
    { timeoutMs },
  );
  return accessKey && !whyUnusable(accessKey, runtime.clock.wallTimeMs()) ? accessKey : undefined;
}

export function issueToken({ runtime }: Cluster, key: AccessKey, terms: SessionTerms): string {
  const { token, secret } = createSession(key, terms, runtime.random, 'console');
  return `${token}.${secret}`;
}

export async function redeemToken(
  cluster: Cluster,
  given: string,
  timeoutMs: number,
): Promise<{ key: EffectiveKey; session: Session } | undefined> {
  const [, token = '', secret = ''] = /^([\w-]+)\.([\w-]+)$/.exec(given) ?? [];
  const session = parseSession(token);
  if (!session || cluster.runtime.clock.wallTimeMs() >= session.expiresMs) return undefined;
  const key = await usableKey(cluster, session.parentId, timeoutMs);
  if (!key || !isSameSecret(secret, secretOfSession(key, token, 'console'))) return undefined;
  const isSignedOut = session.signOuts !== undefined && session.signOuts !== key.signIn?.signOuts;
  return session.serial === (key.serial ?? 0) && !isSignedOut ? { key, session } : undefined;
}

/** The terms of a shared link. The user of a provider must stay stored until it ends. */
export async function termsOfLink(
  { om, runtime }: Cluster,
  key: AccessKey,
  seconds: number,
): Promise<SessionTerms> {
  const untilMs = Math.floor(runtime.clock.wallTimeMs()) + 1000 * seconds;
  if (key.signIn) await om.call('changeSessions', { ...callerOf(key), untilMs });
  return { expiresMs: untilMs };
}
