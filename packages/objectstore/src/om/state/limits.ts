/** Limits and name rules. Members must agree on them, so they are not settings. */
import { StoreError } from '../../model/errors.js';

/** Of a key, and of each name in a path. */
export const MAX_KEY_BYTES = 1024;
/** Of a whole path in a bucket of directories. */
export const MAX_PATH_BYTES = 4096;
/** The block list of a key must fit into one control message. */
export const MAX_BLOCKS_PER_KEY = 250_000;
/** With the blocks that a writer gave up. */
export const MAX_BLOCKS_PER_OPEN_KEY = 300_000;
export const MAX_BLOCKS_PER_CALL = 1024;
export const MAX_PARTS = 10_000;
/** The versions of one key in an import. */
export const MAX_IMPORTED_VERSIONS = 100_000;
export const MAX_KEYS_PER_DELETE = 1000;
export const MAX_PAGE_ITEMS = 1024;
export const MAX_BLOCK_PAGE_ITEMS = 10_000;
/** Names and values together, of one list of headers, metadata or tags. */
export const MAX_PAIRS_CHARACTERS = 32 * 1024;
/** Of the CORS rules of a bucket, and of its lifecycle rules, as JSON. */
export const MAX_RULES_CHARACTERS = 512 * 1024;

export const MAX_GRANTS = 100;
export const MAX_ACL_ENTRIES = 100;
/** In one bucket. */
export const MAX_PREFIX_ACLS = 1000;
export const MAX_LINKS_IN_CHAIN = 16;
export const MAX_WEBHOOKS = 100;
export const MAX_WATCHED_BUCKETS = 100;

export const MAX_COUNTS = {
  volumes: 10_000,
  buckets: 100_000,
  accessKeys: 10_000,
  openKeys: 100_000,
  leases: 100_000,
  multipartUploads: 1_000_000,
} as const;

export const MAX_NAMED = {
  policies: 5000,
  groups: 1000,
  providers: 100,
  'signed-in users': 10_000,
} as const;

const LABEL = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/;
const IPV4 = /^\d+\.\d+\.\d+\.\d+$/;

/** A user's text in a message. */
export function quoted(text: string): string {
  return JSON.stringify(text.length > 200 ? `${text.slice(0, 200)}...` : text);
}

export function checkName(kind: 'volume' | 'bucket' | 'snapshot', name: string): void {
  const hasLength = name.length >= 3 && name.length <= 63;
  if (hasLength && !IPV4.test(name) && name.split('.').every((label) => LABEL.test(label))) return;
  throw new StoreError(
    'InvalidName',
    `${quoted(name)} is not a ${kind} name: use 3 to 63 of a-z, 0-9, "." and "-", with a letter ` +
      'or digit at both ends and around each dot, and no IP address',
  );
}

/** Level 2 allows longer paths, and reserves `.snapshot`. */
export function checkKeyName(key: string, isPath: boolean, level: number): void {
  const bytes = Buffer.byteLength(key);
  const most = isPath && level >= 2 ? MAX_PATH_BYTES : MAX_KEY_BYTES;
  if (bytes === 0 || bytes > most) {
    const message = `the key has ${bytes} bytes: use a name of 1 to ${most} bytes`;
    throw new StoreError('InvalidName', message);
  }
  if (
    bytes > MAX_KEY_BYTES &&
    key.split('/').some((one) => Buffer.byteLength(one) > MAX_KEY_BYTES)
  ) {
    const message = `a name in ${quoted(key)} is too long: use at most ${MAX_KEY_BYTES} bytes each`;
    throw new StoreError('InvalidName', message);
  }
  if (isPath && level >= 2 && /^\.snapshot(\/|$)/.test(key)) {
    const message = "Ozone's clients reserve .snapshot at the top of a bucket: choose another name";
    throw new StoreError('InvalidName', message);
  }
  if (isPath && key.split('/').some((name) => name === '' || name === '.' || name === '..')) {
    throw new StoreError(
      'InvalidName',
      `${quoted(key)} is not a path in a bucket of directories: write names with one "/" ` +
        'between them, none at either end, and no "." or ".."',
    );
  }
}
