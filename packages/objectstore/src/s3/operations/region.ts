/** A bucket's region is only a label: the one that its creator has named. */
import type { BucketInfo } from '../../model/namespace.js';
import { isHeaderValue } from '../http/encoding.js';

export const DEFAULT_REGION = 'us-east-1';

export const regionOf = (bucket: BucketInfo): string => bucket.location ?? DEFAULT_REGION;

/** Empty for a label that no header can carry. */
export function regionHeaders(bucket: BucketInfo): string[] {
  const region = regionOf(bucket);
  return isHeaderValue(region) ? ['x-amz-bucket-region', region] : [];
}
