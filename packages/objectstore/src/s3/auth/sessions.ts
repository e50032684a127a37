/** Authenticates a request by an access key or by one of its sessions. */
import {
  parseSession,
  SESSION_ID_PREFIX,
  type Session,
  secretOfSession,
} from '../../client/access/sessions.js';
import type { AccessKey } from '../../model/access/access-key.js';
import { whyUnusable } from '../../model/access/identities.js';
import type { CallerKey } from '../call.js';
import { S3Error } from '../errors.js';
import { unknownAccessKey } from './credentials.js';

/**
 * Clients send a token that is left over in their environment with any key. That one is ignored,
 * unless it comes from this very key: its sender then believes that the session's policy holds.
 */
export function readSession(accessKeyId: string, token: string | undefined): Session | undefined {
  const claims = token ? parseSession(token) : undefined;
  if (claims?.parentId === accessKeyId) {
    const next = 'Sign with the access key and the secret that came with it, or leave it out.';
    throw new S3Error('InvalidToken', `This session token is not for a permanent key. ${next}`);
  }
  const isOwn = accessKeyId.startsWith(SESSION_ID_PREFIX) && claims?.id === accessKeyId;
  return isOwn ? claims : undefined;
}

/**
 * The caller, if `verify` accepts the secret that it must have signed with. The access key must be
 * usable at `nowMs`. A session must only have been valid when the request arrived.
 */
export function authenticate<Result>(
  accessKeyId: string,
  found: { readonly accessKey: AccessKey | undefined; readonly session: Session | undefined },
  nowMs: number,
  verify: (secret: string) => Result,
  arrivedMs = nowMs,
): [CallerKey, Result] {
  const { accessKey, session } = found;
  if (accessKey === undefined || (accessKey.signIn && !session))
    throw unknownAccessKey(accessKeyId);
  if (session && session.serial !== (accessKey.serial ?? 0)) throw unknownAccessKey(accessKeyId);
  const secret = session ? secretOfSession(accessKey, session.token) : accessKey.secret;
  const result = verify(secret);
  const why = whyUnusable(accessKey, nowMs);
  if (why !== undefined) {
    throw new S3Error('InvalidAccessKeyId', `This access key ${why}. Use another.`);
  }
  if (session === undefined) return [accessKey, result];
  if (arrivedMs >= session.expiresMs) {
    throw new S3Error('ExpiredToken', 'These temporary credentials have expired. Get new ones.');
  }
  const sessionPolicy = session.policy;
  const expiresMs = Math.min(session.expiresMs, accessKey.expiresMs ?? session.expiresMs);
  return [
    { ...accessKey, isSession: true, sessionSecret: secret, sessionPolicy, expiresMs },
    result,
  ];
}
