/** A key that takes the place of another keeps the limits that nobody has said should go. */
import { isStoreError } from '../../model/errors.js';
import { type AccessKey, S3_VOLUME } from '../../model/namespace.js';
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
    return (await om.call('lookup', { volume: S3_VOLUME, accessKeyId: id, ...CURRENT })).accessKey;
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

export function warnOfNewUser(
  stored: Partial<AccessKey> | undefined,
  { id, user }: Pick<AccessKey, 'id' | 'user'>,
  warn: Warn,
): void {
  if (stored === undefined || stored.user === user) return;
  const what = `the key ${id} has moved from the user ${stored.user} to the user ${user}`;
  warn?.(`${what}. If that is not meant, name ${stored.user} as its user`);
}
