/**
 * Temporary credentials. Nothing is stored: the token holds the access key, the expiry and the
 * policy, and the secret is an HMAC of the token under that key's secret. A changed token therefore
 * has another secret, and a session ends with its access key.
 */
import { createHmac } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import * as v from 'valibot';
import { whyUnusable } from '../../model/access/identities.js';
import type { AccessKey } from '../../model/namespace.js';
import type { Random } from '../../model/sealing.js';
import type { CallerKey } from '../call.js';
import { S3Error } from '../errors.js';
import { unknownAccessKey } from './credentials.js';

export const MAX_SESSION_POLICY_BYTES = 8 * 1024;
const ID_PREFIX = 'ASIA';

const CLAIMS = v.object({
  id: v.string(),
  parentId: v.string(),
  serial: v.number(),
  expiresMs: v.number(),
  policy: v.optional(v.string()),
});

export type Session = v.InferOutput<typeof CLAIMS> & { readonly token: string };

const secretOf = (parent: AccessKey, token: string): string =>
  createHmac('sha256', parent.secret).update(`session ${token}`).digest('base64url').slice(0, 40);

export function createSession(
  parent: AccessKey,
  { expiresMs, policy }: Pick<Session, 'expiresMs' | 'policy'>,
  random: Random,
): { id: string; secret: string; token: string } {
  const id = ID_PREFIX + Buffer.from(random.bytes(8)).toString('hex').toUpperCase();
  const claims = { id, parentId: parent.id, serial: parent.serial ?? 0, expiresMs, policy };
  const token = deflateRawSync(JSON.stringify(claims)).toString('base64url');
  return { id, token, secret: secretOf(parent, token) };
}

/**
 * Clients send a token that is left over in their environment with any key. That one is ignored,
 * unless it comes from this very key: its sender then believes that the session's policy holds.
 */
export function readSession(accessKeyId: string, token: string | undefined): Session | undefined {
  const claims = token ? claimsOf(token) : undefined;
  if (claims?.parentId === accessKeyId) {
    const next = 'Sign with the access key and the secret that came with it, or leave it out.';
    throw new S3Error('InvalidToken', `This session token is not for a permanent key. ${next}`);
  }
  const isOwn = accessKeyId.startsWith(ID_PREFIX) && claims?.id === accessKeyId;
  return token && isOwn ? { ...claims, token } : undefined;
}

function claimsOf(token: string): v.InferOutput<typeof CLAIMS> | undefined {
  try {
    const limit = { maxOutputLength: 8 * MAX_SESSION_POLICY_BYTES };
    const text = inflateRawSync(Buffer.from(token, 'base64url'), limit).toString();
    return v.parse(CLAIMS, JSON.parse(text));
  } catch {
    // It is no token of ours, so the id is looked up as that of an ordinary key.
    return undefined;
  }
}

/** The caller, if `verify` accepts the secret that it must have signed with. */
export function authenticate<Result>(
  accessKeyId: string,
  found: { readonly accessKey: AccessKey | undefined; readonly session: Session | undefined },
  nowMs: number,
  verify: (secret: string) => Result,
): [CallerKey, Result] {
  const { accessKey, session } = found;
  if (accessKey === undefined) throw unknownAccessKey(accessKeyId);
  if (session && session.serial !== (accessKey.serial ?? 0)) throw unknownAccessKey(accessKeyId);
  const secret = session ? secretOf(accessKey, session.token) : accessKey.secret;
  const result = verify(secret);
  const why = whyUnusable(accessKey, nowMs);
  if (why !== undefined) {
    throw new S3Error('InvalidAccessKeyId', `This access key ${why}. Use another.`);
  }
  if (session === undefined) return [accessKey, result];
  if (nowMs >= session.expiresMs) {
    throw new S3Error('ExpiredToken', 'These temporary credentials have expired. Get new ones.');
  }
  const sessionPolicy = session.policy;
  const expiresMs = Math.min(session.expiresMs, accessKey.expiresMs ?? session.expiresMs);
  return [
    { ...accessKey, isSession: true, sessionSecret: secret, sessionPolicy, expiresMs },
    result,
  ];
}
