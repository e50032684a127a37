/** Who may do what with a bucket. */
import type { AccessKey } from './namespace.js';

/**
 * `list`: list the keys. `read`: read a key. `inspect`: read settings, tags and open uploads.
 * `write`: change keys or settings, or create or delete the bucket.
 */
export type Action = 'list' | 'read' | 'inspect' | 'write';

export type Denial = 'anonymous' | 'other-owner' | 'bucket-not-allowed' | 'read-only';

export type Principal = Pick<AccessKey, 'user' | 'isAdmin' | 'isReadOnly' | 'buckets'>;

export interface AccessTarget {
  readonly name: string;
  /** For a bucket that is to be created, the user who would own it. */
  readonly owner: string;
  readonly isPublic?: boolean;
}

/**
 * Decides whether `principal`, or an anonymous caller, may do `action` on `bucket`. `key` is the
 * key to be read, if it exists. The limits of an access key also bind an administrator.
 */
export function decideAccess(
  principal: Principal | undefined,
  action: Action,
  bucket: AccessTarget,
  key?: { readonly isPublic?: boolean },
): 'allowed' | Denial {
  if (action === 'read' && key?.isPublic) return 'allowed';
  // Whoever may list the bucket may also learn that a key is missing.
  const isListing = action === 'list' || (action === 'read' && key === undefined);
  if (isListing && bucket.isPublic) return 'allowed';
  if (principal === undefined) return 'anonymous';
  if (principal.buckets?.includes(bucket.name) === false) return 'bucket-not-allowed';
  if (!principal.isAdmin && principal.user !== bucket.owner) return 'other-owner';
  if (action === 'write' && principal.isReadOnly) return 'read-only';
  return 'allowed';
}

/** Each denial as a sentence for the caller. */
export const DENIAL_MESSAGES: Readonly<Record<Denial, string>> = {
  anonymous: 'This request needs credentials. Sign it with an access key.',
  'other-owner': "The bucket belongs to another user. Use its owner's access key.",
  'bucket-not-allowed': 'This access key is limited to other buckets. Use another access key.',
  'read-only': 'This access key is read-only. Use one that may write.',
};
