/**
 * Users, grants, entity tags, master keys and the sources of copies can be written in several ways.
 * Policies and requests are both brought to one of them, so that no spelling gets around a rule
 * (S3-72b).
 */

import type { Action } from './actions.js';
import { withoutSlash } from './claims.js';
import type { ConditionKey } from './condition-keys.js';

export const USER_ARN = 'arn:aws:iam:::user/';

const KMS_KEY = 's3:x-amz-server-side-encryption-aws-kms-key-id';

/** A master key is named alone, as an alias, or by the ARN of MinIO or of Amazon. */
const kmsNameOf = (text: string): string =>
  text.replace(/^(arn:aws:kms:([^:]*:[^:]*:((key|alias)\/)?)?|alias\/)/, '');

/** A user is an account too, so both forms of Amazon's names lead to one. */
export function userOfArn(text: string): string | undefined {
  const [, account = '', name = ''] = /^arn:aws:iam::([^:]*):(.*)$/.exec(text) ?? [];
  if (name === 'root') return account || undefined;
  return (name.startsWith('user/') && name.slice(name.lastIndexOf('/') + 1)) || undefined;
}

/** One item of a header of grants, such as `id="bob"`. Undefined if it is malformed. */
export function parseGrantee(text: string): { kind: 'id' | 'uri'; name: string } | undefined {
  const mark = text.indexOf('=');
  const kind = text.slice(0, Math.max(0, mark)).trim().toLowerCase();
  const [, quoted, bare] = /^(?:"([^"]+)"|([^"]+))$/.exec(text.slice(mark + 1).trim()) ?? [];
  const name = quoted ?? bare;
  if (name === undefined || !['id', 'uri', 'emailaddress'].includes(kind)) return undefined;
  return { kind: kind === 'uri' ? kind : 'id', name };
}

/** A request can have several values for these, and each takes effect by itself. */
export function isListKey(key: ConditionKey): boolean {
  return key === 's3:if-match' || key.startsWith('s3:x-amz-grant-');
}

function itemsOf(key: ConditionKey, text: string): string[] {
  return text.split(',').map((item) => {
    if (key.startsWith('s3:if-')) return item.trim().replace(/^(?:W\/)?"(.*)"$/, '$1');
    const grantee = parseGrantee(item);
    return grantee === undefined ? item : `${grantee.kind}=${grantee.name}`;
  });
}

/** What a policy means by a value of a text operator. The last is the plainest. */
export function policySpellings(key: ConditionKey, text: string): string[] {
  if (key === 'jwt:groups') return [withoutSlash(text)];
  if (isListKey(key)) return text.includes('${') ? [text] : itemsOf(key, text);
  if (key === KMS_KEY) return [text.includes('${') ? text : kmsNameOf(text)];
  if (key === 'aws:PrincipalArn') {
    // Without its path, the pattern `user/team/*` would fit every user.
    const user = /[*?$]/.test(text) ? undefined : userOfArn(text);
    return [user === undefined ? text.replace(/^(arn:aws:iam::)[^:$]*:/, '$1:') : USER_ARN + user];
  }
  if (key !== 's3:x-amz-copy-source') return [text];
  const path = text.replace(/^\//, '');
  // An escape stays if it would become a wildcard or part of a variable.
  const decoded = path.replace(/(?:%(?!2[4a]|3f|7[bd])[\da-f]{2})+/gi, (escapes) =>
    Buffer.from(escapes.replaceAll('%', ''), 'hex').toString(),
  );
  return [...new Set([path, decoded])];
}

/** What a request means by its values. */
export function requestSpellings(
  action: Action,
  key: ConditionKey,
  given: readonly string[],
): readonly string[] {
  // Without a prefix, a listing shows what it shows with an empty one.
  if (key === 's3:prefix') return given.length === 0 ? [''] : given;
  if (key === KMS_KEY) return given.map(kmsNameOf);
  if (key === 's3:max-keys') return given.map((one) => one.replace(/^0+(?=\d)/, ''));
  if (!isListKey(key) && key !== 's3:if-none-match') return given;
  const items = given.flatMap((one) => itemsOf(key, one));
  // A policy that demands one of these conditions expects what Amazon takes, which prevents an
  // overwrite. The store's own `If-None-Match: ETAG` and `If-Match: *` do not.
  if (key === 's3:if-none-match') return items.includes('*') ? ['*'] : [];
  if (key !== 's3:if-match' || !items.includes('*')) return items;
  return action.startsWith('Put') ? [] : ['*'];
}
