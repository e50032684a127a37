/** A key that takes the place of another keeps the limits that nobody has said should go. */

import type { AccessKey } from '../../model/access/access-key.js';
import { attachmentsOf } from '../../model/access/identities.js';
import { isStoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT, type OmClient } from '../../rpc/api/om-api.js';
import { itemsOf, PAGE_SIZE } from '../pages.js';

export type Warn = ((text: string) => void) | undefined;

const LIMITS = ['isReadOnly', 'buckets', 'policy'] as const;
type Limit = (typeof LIMITS)[number];

/** A key whose secret cannot be read is returned without it. */
export async function findStoredKey(
  om: OmClient,
  id: string,
): Promise<Partial<AccessKey> | undefined> {
  try {
    const args = { volume: S3_VOLUME, accessKeyId: id, isAsStored: true, ...CURRENT };
    return (await om.call('lookup', args)).accessKey;
  } catch (error) {
    if (!isStoreError(error) || !error.details['lacksMasterKey']) throw error;
  }
  const keys = itemsOf<Omit<AccessKey, 'secret'>>((last) =>
    om.call('listAccessKeys', { after: last?.id ?? '', limit: PAGE_SIZE }),
  );
  for await (const key of keys) if (key.id === id) return key;
  return undefined;
}

/**
 * The limits of the stored key about which `given` says nothing, and the words that remove them.
 */
export function omittedLimits(
  stored: Partial<AccessKey> | undefined,
  given: { readonly [Name in Limit]?: unknown },
  removals: Readonly<Record<Limit, string>>,
): { limits: Partial<Pick<AccessKey, Limit>>; words: string } {
  const names = LIMITS.filter((name) => stored?.[name] && given[name] === undefined);
  return {
    limits: Object.fromEntries(names.map((name) => [name, stored?.[name]])),
    words: names.map((name) => `\`${removals[name]}\``).join(' and '),
  };
}

/** What `mc admin` has given the stored key. The OM keeps it, unless the user changes. */
export function keptAttachments(
  stored: Partial<AccessKey> | undefined,
  { id, user }: Pick<AccessKey, 'id' | 'user'>,
  warn: Warn,
): Partial<AccessKey> {
  const attachments = attachmentsOf(stored ?? {});
  if (Object.keys(attachments).length === 0) return {};
  const what = 'the policies, groups and state that it has from `mc admin`';
  const isKept = stored?.user === user;
  warn?.(
    `the key ${id} ${isKept ? `keeps ${what}. To end them, revoke it first` : `loses ${what}`}`,
  );
  return isKept ? attachments : {};
}

export function warnOfNewUser(
  stored: Partial<AccessKey> | undefined,
  { id, user }: Pick<AccessKey, 'id' | 'user'>,
  warn: Warn,
): void {
  if (stored === undefined || stored.user === user) return;
  const what = `the key ${id} has moved from the user ${stored.user} to the user ${user}`;
  warn?.(`${what}. If that is not meant, name ${stored.user} as its user`);
}
