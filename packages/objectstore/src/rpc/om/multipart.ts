/** The methods of the OM for uploads in parts. */
import type { BlockRef } from '../../model/blocks.js';
import type {
  ChecksumAlgorithm,
  ChecksumType,
  KeyAttributes,
  MultipartUploadInfo,
  ObjectChecksum,
  Pairs,
  PartInfo,
} from '../../model/namespace.js';
import type { Redundancy } from '../../model/redundancy.js';
import type { Empty } from '../control/service.js';
import type { KeyRef, ListArgs, Listing, Page, UploadRef } from './arguments.js';
import type { Conditions, Protection, Written, WrittenData } from './writes.js';

export interface MultipartCommands {
  createMultipartUpload(
    args: KeyRef &
      Protection & {
        values?: Pairs;
        owner: string;
        attributes?: KeyAttributes;
        checksumAlgorithm?: ChecksumAlgorithm;
        checksumType?: ChecksumType;
        redundancy?: Redundancy;
      },
  ): MultipartUploadInfo;
  commitPart(
    args: UploadRef & {
      partNumber: number;
      data: WrittenData;
      isEncrypted?: boolean;
      etag?: string;
      checksum?: ObjectChecksum;
    },
  ): PartInfo;
  /**
   * Validates the parts, and computes the entity tag and the checksum from them. `checksum` and
   * `size`, if given, must match (`ChecksumMismatch`, `InvalidArgument`).
   */
  completeMultipartUpload(
    args: UploadRef & {
      parts: readonly {
        partNumber: number;
        etag: string;
        checksum?: { algorithm: ChecksumAlgorithm; value: string };
      }[];
      checksum?: { algorithm: ChecksumAlgorithm; value: string; type?: ChecksumType };
      /** `ChecksumMismatch` if the upload was started with the other type. */
      checksumType?: ChecksumType;
      /** The caller has read the named parts, and found this checksum of all their bytes. */
      verifiedChecksum?: ObjectChecksum;
      size?: number;
      conditions?: Conditions;
    },
  ): Written;
  /**
   * From level 4, `mayRepeat` lets it succeed for an upload that has ended, unless that has become
   * the key's current object.
   */
  abortMultipartUpload(args: UploadRef & { mayRepeat?: boolean }): Empty;
}

export interface MultipartQueries {
  getMultipartUpload(args: UploadRef): MultipartUploadInfo;
  listMultipartUploads(args: ListArgs & { afterUploadId?: string }): Listing<MultipartUploadInfo>;
  listParts(
    args: UploadRef & { after?: number; limit: number; withBlocks?: boolean },
  ): Page<PartInfo & { blocks?: readonly BlockRef[] }> & { upload: MultipartUploadInfo };
}
