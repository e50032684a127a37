/** The methods of the OM that say what it accounts for, to `fsck` and `status`. */
import type { BlockId } from '../../model/blocks.js';
import type { Empty } from '../control/service.js';
import type { BucketRef, Page } from './arguments.js';

/** One part of an unfinished multipart upload of a key. */
export interface PartRef {
  readonly uploadId: string;
  readonly partNumber: number;
}

interface KeyBlocksPosition {
  readonly key: string;
  readonly id: number;
  readonly saved?: string;
  readonly upload?: string;
}

export interface AccountingQueries {
  /**
   * For `fsck`: every block of a container that the OM accounts for, by local id. `used`: a key or
   * a part refers to it. `allocated`: an open key or a lease holds it. `deleting`: it is freed, and
   * not yet handed to the SCM. Without `containerId`, the blocks of all containers.
   */
  listBlocks(args: {
    containerId?: number;
    after?: { containerId: number; localId: number };
    limit: number;
  }): Page<{
    containerId: number;
    localId: number;
    state: 'used' | 'allocated' | 'deleting';
    /** Of a used block. */
    length?: number;
    /** Of a used block: its loss is recorded, so no datanode has to have it. */
    isLost?: boolean;
  }>;
  /** The ids of the containers in which a key or a part has a block, but for recorded losses. */
  listUsedContainers(args: { after: number; limit: number }): Page<number>;
  /**
   * Examines up to `limit` versions of a bucket's keys, and returns those with blocks in the given
   * containers, or in any, with these blocks. `next` is absent at the end. The keys that only
   * snapshots have come next, each under the prefix of the newest snapshot that has it, and the
   * parts of unfinished uploads last.
   */
  listKeyBlocks(
    args: BucketRef & {
      containerIds?: readonly number[];
      after?: KeyBlocksPosition;
      limit: number;
    },
  ): {
    items: readonly {
      key: string;
      versionId: string;
      part?: PartRef;
      blocks: readonly BlockId[];
    }[];
    next?: KeyBlocksPosition;
  };
  getStatistics(args: Empty): OmStatistics;
}

/** What the OM holds, counted over the whole store. */
export interface OmStatistics {
  /** The number of volumes, with `s3v`, which exists from the start. */
  readonly volumes: number;
  /** The buckets of all volumes. */
  readonly buckets: number;
  /** With their noncurrent versions. */
  readonly keys: number;
  /** The size of all keys and parts. */
  readonly usedBytes: number;
  /** Uploads that are not yet committed. */
  readonly openKeys: number;
  /** Leases of block ids for small keys. */
  readonly leases: number;
  /** Those that are unfinished. */
  readonly multipartUploads: number;
  /** They are aborted after so long without a new part. Absent if they stay. */
  readonly abandonedUploadMs?: number;
  /** Freed blocks, and deleted directories whose contents are not yet freed. */
  readonly pendingDeletions: number;
  /** No lifecycle rule is applied and no space is freed until `unfreeze`. */
  readonly isFrozen?: boolean;
}
