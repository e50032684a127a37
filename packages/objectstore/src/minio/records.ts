/** What the store remembers of an import, and what `status` reads (spec: O-100i). */

import { requireCurrentOm } from '../client/keys/protection.js';
import { allPages, PAGE_SIZE } from '../client/pages.js';
import type { OmClient } from '../rpc/api/om-api.js';
import type {
  ImportRecord,
  ImportReview,
  OpenImport,
  UnfinishedImport,
} from '../rpc/om/imports.js';
import type { Report } from './report.js';
import type { Fingerprints } from './survey.js';

const LEVEL = 4;
const MAX_NAME_CHARACTERS = 200;

/** Ends the fingerprint of an import that proves its bytes, which release 0.3.0 did not. */
export const PROVED = ' proved';

/** Whether the import has proved each version, or else has recorded a gap. */
export const isItemized = ({ fingerprint = '', bucketId }: ImportRecord): boolean =>
  fingerprint.endsWith(PROVED) && bucketId !== undefined;

export const requireRecords = (om: OmClient): Promise<void> =>
  requireCurrentOm(om, 'an import', LEVEL);

export const unfinishedImports = (om: OmClient): Promise<UnfinishedImport[]> =>
  allPages((last: UnfinishedImport | undefined) =>
    om.call('listImports', { after: last?.bucket ?? '', limit: PAGE_SIZE }),
  );

export const openImports = (om: OmClient): Promise<OpenImport[]> =>
  allPages((after: OpenImport | undefined) =>
    om.call('listOpenImports', { ...(after && { after }), limit: PAGE_SIZE }),
  );

/** The subject of the record of what a bucket lacks apart from single versions. */
export const settingsSubject = (bucket: string): string => `the settings of ${bucket}`;

/** Whether the drives have the versions that this import has read. */
export const hasSameVersions = (record: ImportRecord, found: Fingerprints): boolean =>
  [found.fingerprint, found.contentFingerprint].some((one) =>
    record.fingerprint?.startsWith(`${one} `),
  );

export const GONE_BEFORE_IMPORT =
  'its files are gone, and it was not imported. Put them back, or give it up with --discard';

/** Passes remarks on, and counts what is left out. */
export class Tally {
  readonly report: Report;
  #review: ImportReview;

  constructor(report: Report, earlier: ImportReview = { state: 'complete' }) {
    this.#review = earlier;
    this.report = (remark) => {
      report(remark);
      if (remark.kind !== 'left-out') return;
      const first = {
        count: 0,
        names: [[...remark.subject].slice(0, MAX_NAME_CHARACTERS).join('')],
      };
      const { count, names } = this.#review.state === 'incomplete' ? this.#review.lost : first;
      this.#review = { state: 'incomplete', lost: { count: count + 1, names } };
    };
  }

  get review(): ImportReview {
    return this.#review;
  }
}

/** Ends the warnings about finished imports, and resolves to their subjects. */
export async function acceptImports(om: OmClient, buckets?: readonly string[]): Promise<string[]> {
  await requireRecords(om);
  const chosen = buckets?.flatMap((name) => [name, settingsSubject(name)]);
  const open = (await openImports(om)).filter(({ subject }) => chosen?.includes(subject) ?? true);
  for (const { source, subject } of open) {
    await om.call('reviewImport', { source, subject, review: { state: 'accepted' } });
  }
  return open.map(({ subject }) => subject);
}
