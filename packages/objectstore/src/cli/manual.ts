/** The pages of the manual to which the command's messages lead. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isStoreError, type Reason } from '../model/errors.js';

const FOLDER = 'docs/objectstore/';

/** An error with another reason, such as a mistyped name, has its whole solution in its message. */
export const PAGES: Readonly<Partial<Record<Reason, string>>> = {
  AccessDenied: 'access.md#find-out-why-a-request-is-denied',
  BucketHasSnapshots: 'snapshot-rules.md',
  ClusterFull: 'runbook.md#errors',
  Corrupt: 'runbook.md#errors',
  LimitExceeded: 'limits.md',
  ReadOnlySnapshot: 'snapshot-rules.md',
  RestoreInProgress: 'snapshot-rules.md#restoring',
  Unavailable: 'runbook.md#errors',
  UnsupportedFormat: 'upgrades.md#going-back',
  WrongCluster: 'runbook.md#errors',
};

/**
 * Where a page is on this machine. The manual is in the store's own package if that came from its
 * tarball. In a checkout and in an installation from Git it is two folders further up.
 */
export function pathOfPage(page: string): string {
  const folders = ['../../', '../../../../'].map((root) =>
    fileURLToPath(new URL(root + FOLDER, import.meta.url)),
  );
  return (folders.find((path) => existsSync(path)) ?? FOLDER) + page;
}

/** Adds the page that solves an error to its line, unless that line already names one. */
export function withPage(line: string, error: unknown, command?: string): string {
  // A standby refuses a write whatever the caller's rights are.
  if (!isStoreError(error) || error.details['isReadOnlySite'] === true) return line;
  if (line.includes(FOLDER)) return line;
  // The target of the copy, or its key, has refused, and not a policy of this store.
  const isOfCopy = command === 'site' && error.reason === 'AccessDenied';
  const page = isOfCopy ? 'site.md' : PAGES[error.reason];
  return page === undefined ? line : `${line} (see ${pathOfPage(page)})`;
}
