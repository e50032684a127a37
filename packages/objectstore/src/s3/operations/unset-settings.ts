/** Reads of bucket settings that the store lacks. Tools probe them, and expect them to be unset. */
import type { Action } from '../../model/access/actions.js';
import { type S3Code, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { leaf, root } from '../xml/write.js';

const absent = (code: S3Code) => (): Reply => {
  throw new S3Error(code, 'The bucket does not have this setting.');
};

/** By subresource, each with its action. */
export const UNSET_SETTINGS: Readonly<Record<string, readonly [Action, () => Reply]>> = {
  website: ['GetBucketWebsite', absent('NoSuchWebsiteConfiguration')],
  replication: ['GetReplicationConfiguration', absent('ReplicationConfigurationNotFoundError')],
  accelerate: ['GetAccelerateConfiguration', () => ({ xml: root('AccelerateConfiguration') })],
  logging: ['GetBucketLogging', () => ({ xml: root('BucketLoggingStatus') })],
  requestPayment: [
    'GetBucketRequestPayment',
    () => ({ xml: root('RequestPaymentConfiguration', leaf('Payer', 'BucketOwner')) }),
  ],
};
