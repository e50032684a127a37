import { required, unsupported } from '../refusals.js';
import { type Commands, keyArgsOf, pageLimit } from './command.js';
import { conditionsOf } from './conditions.js';
import { attributesOf, writtenDataOf } from './key-messages.js';

/** The name of a part is its entity tag. */
export const multipartCommands: Commands = {
  InitiateMultiPartUpload: {
    async run({ initiateMultiPartUploadRequest }, { om, placement, user }) {
      const { args, ref } = keyArgsOf(initiateMultiPartUploadRequest);
      const redundancy = await placement.check(args);
      const { uploadId } = await om.call('createMultipartUpload', {
        ...ref,
        owner: args.ownerName || user,
        attributes: attributesOf(args).attributes,
        ...(redundancy && { redundancy }),
      });
      const names = { volumeName: ref.volume, bucketName: ref.bucket, keyName: ref.key };
      return { initiateMultiPartUploadResponse: { ...names, multipartUploadID: uploadId } };
    },
  },
  CommitMultiPartUpload: {
    async run({ commitMultiPartUploadRequest: request }, { om }) {
      const { args, ref } = keyArgsOf(request);
      const { etag } = attributesOf(args);
      const part = await om.call('commitPart', {
        ...ref,
        uploadId: args.multipartUploadID,
        partNumber: args.multipartNumber,
        data: writtenDataOf(args, required(request, 'commitMultiPartUploadRequest').clientID),
        ...(etag !== undefined && { etag }),
      });
      return { commitMultiPartUploadResponse: { partName: part.etag, eTag: part.etag } };
    },
  },
  CompleteMultiPartUpload: {
    isConditional: true,
    async run({ completeMultiPartUploadRequest: request }, { om }) {
      const { args, ref } = keyArgsOf(request);
      const parts = required(request, 'completeMultiPartUploadRequest').partsList.map(
        ({ partNumber, partName, eTag }) => ({ partNumber, etag: eTag || partName }),
      );
      const conditions = conditionsOf(args);
      const { etag } = await om.call('completeMultipartUpload', {
        ...ref,
        uploadId: args.multipartUploadID,
        parts,
        ...(conditions && { conditions }),
      });
      const { volume, bucket, key } = ref;
      return { completeMultiPartUploadResponse: { volume, bucket, key, hash: etag } };
    },
  },
  AbortMultiPartUpload: {
    async run({ abortMultiPartUploadRequest }, { om }) {
      const { args, ref } = keyArgsOf(abortMultiPartUploadRequest);
      await om.call('abortMultipartUpload', { ...ref, uploadId: args.multipartUploadID });
      return {};
    },
  },
  ListMultiPartUploadParts: {
    async run({ listMultipartUploadPartsRequest }, { om, placement }) {
      const request = required(listMultipartUploadPartsRequest, 'listMultipartUploadPartsRequest');
      const { volume, bucket, key, uploadID: uploadId, partNumbermarker: after } = request;
      const args = { volume, bucket, key, uploadId, after, limit: pageLimit(request.maxParts) };
      const { items, isTruncated } = await om.call('listParts', args);
      return {
        listMultipartUploadPartsResponse: {
          ...(await placement.replication()),
          isTruncated,
          nextPartNumberMarker: (isTruncated && items.at(-1)?.partNumber) || 0,
          partsList: items.map(({ partNumber, etag, size, modifiedMs }) => ({
            partNumber,
            partName: etag,
            eTag: etag,
            size: BigInt(size),
            modificationTime: BigInt(modifiedMs),
          })),
        },
      };
    },
  },
  ListMultipartUploads: {
    async run({ listMultipartUploadsRequest }, { om, placement }) {
      const request = required(listMultipartUploadsRequest, 'listMultipartUploadsRequest');
      const { volume, bucket, prefix, keyMarker: after, uploadIdMarker: afterUploadId } = request;
      const limit = pageLimit(request.maxUploads);
      const args = { volume, bucket, prefix, after, afterUploadId, limit };
      const { items, isTruncated } = await om.call('listMultipartUploads', args);
      // An older client expects all uploads, and would take one page for them.
      if (isTruncated && !request.withPagination && request.maxUploads <= 0) {
        throw unsupported(`listing more than ${limit} uploads at once`, 'give a longer prefix');
      }
      const replication = await placement.replication();
      const last = isTruncated ? items.at(-1) : undefined;
      return {
        listMultipartUploadsResponse: {
          isTruncated,
          ...(last && { nextKeyMarker: last.key, nextUploadIdMarker: last.uploadId }),
          uploadsList: items.map(({ key, uploadId, createdMs }) => ({
            volumeName: volume,
            bucketName: bucket,
            keyName: key,
            uploadId,
            creationTime: BigInt(createdMs),
            ...replication,
          })),
        },
      };
    },
  },
};
