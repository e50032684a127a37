/** Reads of bucket settings that the store lacks. Tools probe them, and expect them to be unset. */
import type { BucketCall } from '../call.js';
import { type S3Code, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { leaf, root } from '../xml/write.js';

const absent = (code: S3Code) => (): Reply => {
  throw new S3Error(code, 'The bucket does not have this setting.');
};

/** By subresource. */
export const UNSET_SETTINGS: Readonly<Record<string, (call: BucketCall) => Reply>> = {
  policy: absent('NoSuchBucketPolicy'),
  'object-lock': absent('ObjectLockConfigurationNotFoundError'),
  website: absent('NoSuchWebsiteConfiguration'),
  replication: absent('ReplicationConfigurationNotFoundError'),
  encryption: absent('ServerSideEncryptionConfigurationNotFoundError'),
  publicAccessBlock: absent('NoSuchPublicAccessBlockConfiguration'),
  accelerate: () => ({ xml: root('AccelerateConfiguration') }),
  logging: () => ({ xml: root('BucketLoggingStatus') }),
  notification: () => ({ xml: root('NotificationConfiguration') }),
  requestPayment: () => ({
    xml: root('RequestPaymentConfiguration', leaf('Payer', 'BucketOwner')),
  }),
  policyStatus: ({ bucket }) => ({
    xml: root('PolicyStatus', leaf('IsPublic', !!bucket.isPublic)),
  }),
};
