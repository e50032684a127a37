/**
 * Temporary credentials. Nothing is stored: the token holds the access key, the expiry and the
 * policy, and the secret is an HMAC of the token under that key's secret. A changed token therefore
 * has another secret, and a session ends with its access key.
 */
import { createHmac } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import * as v from 'valibot';
import type { AccessKey } from '../../model/access/access-key.js';
import type { Random } from '../../model/sealing.js';

export const MAX_SESSION_POLICY_BYTES = 8 * 1024;
export const SESSION_ID_PREFIX = 'ASIA';

const CLAIMS = v.object({
  id: v.string(),
  parentId: v.string(),
  serial: v.number(),
  expiresMs: v.number(),
  policy: v.optional(v.string()),
  /** Of the console: the count of the user's sign-outs, and the one thing that it is good for. */
  signOuts: v.optional(v.number()),
  scope: v.optional(v.string()),
});

export type Session = v.InferOutput<typeof CLAIMS> & { readonly token: string };
export type SessionTerms = Omit<Session, 'id' | 'parentId' | 'serial' | 'token'>;

/** It is part of the secret, so that S3 and the console accept none of each other's sessions. */
type Use = 'session' | 'console';

export const secretOfSession = (parent: AccessKey, token: string, use: Use = 'session'): string =>
  createHmac('sha256', parent.secret).update(`${use} ${token}`).digest('base64url').slice(0, 40);

export function createSession(
  parent: AccessKey,
  terms: SessionTerms,
  random: Random,
  use?: Use,
): { id: string; secret: string; token: string } {
  const id = SESSION_ID_PREFIX + Buffer.from(random.bytes(8)).toString('hex').toUpperCase();
  const claims = { id, parentId: parent.id, serial: parent.serial ?? 0, ...terms };
  const token = deflateRawSync(JSON.stringify(claims)).toString('base64url');
  return { id, token, secret: secretOfSession(parent, token, use) };
}

/** Undefined if it is no token of ours. It proves nothing without its secret. */
export function parseSession(token: string): Session | undefined {
  try {
    const limit = { maxOutputLength: 16 * MAX_SESSION_POLICY_BYTES };
    const text = inflateRawSync(Buffer.from(token, 'base64url'), limit).toString();
    return { ...v.parse(CLAIMS, JSON.parse(text)), token };
  } catch {
    return undefined;
  }
}
