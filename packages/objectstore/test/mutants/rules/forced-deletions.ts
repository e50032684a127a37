/** Each of these takes out one rule of `x-minio-force-delete`. */
import type { Exception } from '../exceptions.js';
import type { Row } from '../fixes.js';

const FILE = 's3/operations/forced-deletion.ts';

export const FORCED_ROWS: readonly Row[] = [
  [
    'forced deletion: the newest version stays',
    FILE,
    'versions.reverse()',
    'versions.slice(1).reverse()',
  ],
  ['forced deletion: it adds a delete marker', FILE, '!bucket.versioning', 'true'],
  ['forced deletion: a folder is not refused', FILE, 'below.length > 0', 'false'],
  [
    'forced deletion: it takes a key that begins like its own',
    's3/operations/delete-objects.ts',
    'await forcedKeys(call, asked)',
    "[...(await forcedKeys(call, asked)), ...(await forcedKeys(call, { key: key + '2' }))]",
  ],
];

export const FORCED_EXCEPTIONS: readonly Exception[] = FORCED_ROWS.map(([title]) => ({
  mutant: `rule ${title}`,
  reason: "The clients of drawn seeds send none of MinIO's headers. A story with faults does.",
  test: ['../test/sim/scripted/forced-deletions.slow.test.ts', 'a forced deletion'],
}));
