/** What requests can ask for and the store lacks. Ignoring it would deceive the client. */
import { notImplemented, S3Error } from './errors.js';

/** Besides those that the routes name. */
export const UNSUPPORTED_SUBRESOURCES: readonly string[] = `abac analytics annotation
  intelligent-tiering inventory metadataConfiguration metadataInventoryTable
  metadataJournalTable metadataTable metrics renameObject restore select select-type
  session torrent`.split(/\s+/);

const UNSUPPORTED_HEADER = new RegExp(
  `^x-amz-(${['write-offset-bytes', 'rename-source', 'if-match-', 'mfa$'].join('|')})`,
);

/** Their objects can be read at once, so to store them like any other deceives nobody. */
const STORAGE_CLASS =
  /^(STANDARD|REDUCED_REDUNDANCY|(STANDARD|ONEZONE)_IA|INTELLIGENT_TIERING|GLACIER_IR)$/;
const OTHER_STORAGE_CLASS = /^(GLACIER|DEEP_ARCHIVE|OUTPOSTS|SNOW|EXPRESS_ONEZONE)$/;

/** Headers of which only one value can be served, and what the others ask for. */
const ONLY_VALUES = new Map<string, readonly [value: string, otherwise: string]>([
  ['x-amz-bucket-namespace', ['global', 'namespaces of buckets']],
  [
    'x-amz-transition-default-minimum-object-size',
    ['all_storage_classes_128k', 'lifecycle transitions'],
  ],
]);

export function refuseUnsupported(header: string, value: string): void {
  if (UNSUPPORTED_HEADER.test(header)) throw notImplemented(`the header ${header}`);
  const only = ONLY_VALUES.get(header);
  if (only !== undefined && value.toLowerCase() !== only[0]) throw notImplemented(only[1]);
  if (header !== 'x-amz-storage-class' || STORAGE_CLASS.test(value)) return;
  if (OTHER_STORAGE_CLASS.test(value)) {
    throw notImplemented(`the storage class ${value}. Use STANDARD`);
  }
  throw new S3Error('InvalidStorageClass', 'There is no such storage class. Use STANDARD.');
}
