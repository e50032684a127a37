/** Opens the keys that MinIO's built-in key service has sealed with `MINIO_KMS_SECRET_KEY`. */
import { createDecipheriv, createHmac } from 'node:crypto';
import { compareNames } from '../../client/pages.js';
import type { MasterKey } from '../../model/master-keys.js';
import { type Fields, fieldsOf, parseJson } from '../drives/values.js';
import { unreadable } from '../report.js';

const TAG_BYTES = 16;

/** `context` names what the key belongs to. */
export function openDataKey(bytes: Buffer, context: Fields, keys: readonly MasterKey[]): Buffer {
  const { iv, nonce, sealed } = sealedKeyOf(bytes);
  for (const master of keys) {
    const sealingKey = createHmac('sha256', master.bytes).update(iv).digest();
    const key = openKey(sealingKey, nonce, Buffer.from(canonicalJson(context)), sealed);
    if (key !== undefined) return key;
  }
  const next = 'Set MINIO_KMS_SECRET_KEY as MinIO had it, and repeat';
  throw unreadable(`it is encrypted with a key of MinIO's key service. ${next}`);
}

/** MinIO sorts the members, and escapes more characters than JSON asks for. */
function canonicalJson(context: Fields): string {
  const members = Object.keys(context)
    .sort(compareNames)
    .map((name) => `${JSON.stringify(name)}:${JSON.stringify(context[name])}`);
  return `{${members.join()}}`.replace(/\\.|[<>&\u2028\u2029]/g, (text) => {
    if (/^\\[^bf]/.test(text)) return text;
    return `\\u${JSON.parse(`"${text}"`).charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}

export const base64Of = (value: unknown): Buffer =>
  Buffer.from(typeof value === 'string' ? value : '', 'base64');

/** Releases before 2024 wrote JSON. */
function sealedKeyOf(bytes: Buffer): { iv: Buffer; nonce: Buffer; sealed: Buffer } {
  if (!bytes.toString('latin1').startsWith('{"aead"')) {
    const iv = bytes.subarray(-28, -12);
    return { iv, nonce: bytes.subarray(-12), sealed: bytes.subarray(0, -28) };
  }
  const { iv, nonce, bytes: sealed } = fieldsOf(parseJson(bytes), 'its key');
  return { iv: base64Of(iv), nonce: base64Of(nonce), sealed: base64Of(sealed) };
}

/** Undefined if the master key is another. */
function openKey(sealingKey: Buffer, nonce: Buffer, context: Buffer, sealed: Buffer) {
  if (sealed.length !== 32 + TAG_BYTES || nonce.length !== 12) return undefined;
  const decipher = createDecipheriv('aes-256-gcm', sealingKey, nonce);
  decipher.setAAD(context).setAuthTag(sealed.subarray(-TAG_BYTES));
  const key = decipher.update(sealed.subarray(0, -TAG_BYTES));
  try {
    decipher.final();
    return key;
  } catch {
    // The tag does not fit, which is the result.
    return undefined;
  }
}
