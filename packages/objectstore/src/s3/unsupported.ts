/** What requests can ask for and the store lacks. Ignoring it would deceive the client. */
import { notImplemented, S3Error } from './errors.js';
import type { Headers } from './http/request.js';

/** Besides those that the routes name. */
export const UNSUPPORTED_SUBRESOURCES: readonly string[] = `abac analytics annotation
  intelligent-tiering inventory legal-hold metadataConfiguration metadataInventoryTable
  metadataJournalTable metadataTable metrics renameObject restore retention select select-type
  session torrent`.split(/\s+/);

const UNSUPPORTED_HEADER = new RegExp(
  `^x-amz-(${[
    '(copy-source-)?server-side-encryption',
    'object-lock-',
    'grant-',
    'website-redirect-location',
    'write-offset-bytes',
    'rename-source',
    'if-match-',
    'mfa$',
  ].join('|')})`,
);

const OTHER_STORAGE_CLASS = /^(REDUCED_REDUNDANCY|\w+_IA|INTELLIGENT_TIERING|GLACIER\w*|DEEP_\w+)$/;

export function refuseUnsupportedHeaders(headers: Headers): void {
  for (const name of headers.keys()) {
    if (UNSUPPORTED_HEADER.test(name)) throw notImplemented(`the header ${name}`);
  }
  if (headers.get('x-amz-bucket-object-lock-enabled')?.toLowerCase() === 'true') {
    throw notImplemented('object lock');
  }
  if (headers.get('x-amz-object-ownership') === 'BucketOwnerEnforced') {
    throw notImplemented('buckets whose ACLs are disabled');
  }
  const storageClass = headers.get('x-amz-storage-class') || 'STANDARD';
  if (storageClass === 'STANDARD') return;
  if (OTHER_STORAGE_CLASS.test(storageClass)) {
    throw notImplemented(`the storage class ${storageClass}. Use STANDARD`);
  }
  throw new S3Error('InvalidStorageClass', 'The only storage class is STANDARD.');
}
