/** The methods of the OM for volumes and buckets. */
import type {
  BucketInfo,
  BucketLayout,
  BucketSettings,
  Pairs,
  Quota,
  VolumeInfo,
} from '../../model/namespace.js';
import type { Empty } from '../control/service.js';
import type { BucketRef, Caller, Page } from './arguments.js';

export interface BucketCommands {
  createVolume(args: { volume: string; owner: string; metadata?: Pairs; quota?: Quota }): Empty;
  deleteVolume(args: { volume: string }): Empty;
  /** `BucketExists` has the `owner` in its details, and for a link `isLink`. */
  createBucket(
    args: Caller & {
      volume: string;
      bucket: string;
      owner: string;
      layout: BucketLayout;
      location?: string;
      metadata?: Pairs;
      settings?: BucketSettings;
    },
  ): BucketInfo;
  /** Open multipart uploads go with the bucket. Of a link, only the link is removed. */
  deleteBucket(args: BucketRef): Empty;
  updateBucket(
    args: BucketRef & { set?: BucketSettings; unset?: readonly (keyof BucketSettings)[] },
  ): Empty;
}

/** `bucketCount` is present if the query asked for it. */
export type CountedVolume = VolumeInfo & { readonly bucketCount?: number };

export interface BucketQueries {
  getVolume(args: { volume: string; countBuckets?: boolean }): CountedVolume;
  listVolumes(args: {
    owner?: string;
    prefix?: string;
    after?: string;
    limit: number;
    countBuckets?: boolean;
  }): Page<CountedVolume>;
  getBucket(args: BucketRef): BucketInfo;
  listBuckets(args: {
    volume: string;
    owner?: string;
    prefix?: string;
    after?: string;
    limit: number;
  }): Page<BucketInfo>;
}
