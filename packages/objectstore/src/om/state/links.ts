/** A link is a row of `BUCKETS` that names another bucket, and holds nothing (spec: O-58). */
import { StoreError } from '../../model/errors.js';
import { type BucketName, S3_VOLUME } from '../../model/namespace.js';
import { MAX_LINKS_IN_CHAIN } from './limits.js';
import type { Bucket } from './tables.js';

export type LinkEnd =
  /** `s3Name` is the last name on the way that is in the S3 volume. */
  | { readonly kind: 'bucket'; readonly real: Bucket; readonly s3Name: string | undefined }
  | { readonly kind: 'missing'; readonly name: BucketName }
  | { readonly kind: 'loop' | 'too-long' };

/** Where a row leads. A bucket leads to itself. */
export function followLinks(
  start: Bucket,
  find: (name: BucketName) => Bucket | undefined,
): LinkEnd {
  const passed: number[] = [];
  let s3Name: string | undefined;
  for (let row = start; ; ) {
    if (row.volume === S3_VOLUME) s3Name = row.name;
    if (row.source === undefined) return { kind: 'bucket', real: row, s3Name };
    if (passed.includes(row.id)) return { kind: 'loop' };
    if (passed.push(row.id) > MAX_LINKS_IN_CHAIN) return { kind: 'too-long' };
    const next = find(row.source);
    if (next === undefined) return { kind: 'missing', name: row.source };
    row = next;
  }
}

export function brokenLink(link: Bucket, end: Exclude<LinkEnd, { kind: 'bucket' }>): StoreError {
  const what = `the link /${link.volume}/${link.name}`;
  switch (end.kind) {
    case 'missing': {
      const where = `/${end.name.volume}/${end.name.bucket}`;
      const message = `${what} leads to ${where}, which does not exist`;
      return new StoreError('NoSuchBucket', `${message}: create that bucket, or delete the link`);
    }
    case 'loop':
      return new StoreError('LinkLoop', `${what} leads into a loop: delete one of its links`);
    case 'too-long': {
      const message = `${what} leads through more than ${MAX_LINKS_IN_CHAIN} links`;
      return new StoreError('LimitExceeded', `${message}: link to the real bucket`);
    }
  }
}
