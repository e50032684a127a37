/** What each operation understands. `check-inputs.ts` refuses the rest. */

export interface Inputs {
  /** Besides the subresource that selects the operation. */
  readonly parameters: ReadonlySet<string>;
  /** A name that ends with `*` stands for all names that begin like it. */
  readonly headers: ReadonlySet<string>;
  readonly hasBody: boolean;
}

const names = (text: string): string[] => text.split(/\s+/).filter(Boolean);

/**
 * Any request may have these. They carry the signature or describe the client, or ask for
 * something that holds anyway: nobody pays for requests. Tools send the last with every deletion.
 */
const COMMON = `x-amz-algorithm x-amz-credential x-amz-date x-amz-expires x-amz-signature
  x-amz-signedheaders x-amz-security-token x-amz-content-sha256 x-amz-decoded-content-length
  x-amz-user-agent x-amz-api-version x-amz-te x-amz-cf-id x-amz-sdk-checksum-algorithm
  x-amz-checksum-mode x-amz-expected-bucket-owner x-amz-request-payer
  x-amz-bypass-governance-retention`;
/** Libraries that are configured with these send them with every request. */
const HABITUAL = 'x-amz-acl x-amz-storage-class x-amz-meta-*';
const GRANTS = `x-amz-grant-read x-amz-grant-write x-amz-grant-read-acp x-amz-grant-write-acp
  x-amz-grant-full-control`;
const customerKey = (prefix: string): string =>
  ['algorithm', 'key', 'key-md5']
    .map((end) => `${prefix}server-side-encryption-customer-${end}`)
    .join(' ');
const CUSTOMER_KEY = customerKey('x-amz-');
const STORE_KEY = `x-amz-server-side-encryption x-amz-server-side-encryption-aws-kms-key-id
  x-amz-server-side-encryption-context x-amz-server-side-encryption-bucket-key-enabled`;
const ATTRIBUTES = `${HABITUAL} x-amz-tagging ${GRANTS} ${CUSTOMER_KEY} ${STORE_KEY}
  x-amz-website-redirect-location x-amz-object-lock-mode
  x-amz-object-lock-retain-until-date x-amz-object-lock-legal-hold`;
const CHECKSUMS = 'x-amz-checksum-* x-amz-trailer';
const WRITE_CONDITIONS = 'if-match if-none-match if-unmodified-since';
const READ_CONDITIONS = `${WRITE_CONDITIONS} if-modified-since`;
const DIRECTIVES = `x-amz-metadata-directive x-amz-tagging-directive
  x-amz-object-annotation-directive`;
const SOURCE = `x-amz-copy-source x-amz-copy-source-if-match x-amz-copy-source-if-none-match
  x-amz-copy-source-if-modified-since x-amz-copy-source-if-unmodified-since
  x-amz-source-expected-bucket-owner ${customerKey('x-amz-copy-source-')}`;
/** Some clients repeat the headers that started an upload with its parts and its completion. */
const UPLOAD = `${ATTRIBUTES} ${DIRECTIVES} x-amz-checksum-algorithm x-amz-checksum-type`;

function inputs(parameters: string, headers: string, hasBody: boolean): Inputs {
  return {
    parameters: new Set(names(parameters)),
    headers: new Set(names(`${COMMON} ${headers}`)),
    hasBody,
  };
}

/** HTTP lets a server answer these with the whole response, and the status shows that it did. */
const OPTIONAL_FOR_READS = 'range if-range if-none-match if-modified-since';

const read = (parameters = '', headers = ''): Inputs =>
  inputs(parameters, `${HABITUAL} x-amz-tagging ${OPTIONAL_FOR_READS} ${headers}`, false);
const change = (parameters = '', headers = ''): Inputs =>
  inputs(parameters, `${HABITUAL} ${headers}`, false);
const withBody = (parameters = '', headers = ''): Inputs =>
  inputs(parameters, `${HABITUAL} ${CHECKSUMS} ${headers}`, true);

/**
 * `metadata` (MinIO) and `allow-unordered` (Ceph) ask for what a server is free not to give, and
 * their clients expect Amazon to ignore them.
 */
const LISTING = 'prefix delimiter encoding-type metadata allow-unordered';
const OBJECT_READ = read(
  `versionId partNumber response-content-type response-content-language response-expires
  response-cache-control response-content-disposition response-content-encoding`,
  `${READ_CONDITIONS} ${CUSTOMER_KEY} ${STORE_KEY} x-amz-tagging-directive`,
);

export const INPUTS = {
  ListBuckets: read('prefix max-buckets continuation-token bucket-region'),
  CreateBucket: withBody(
    '',
    `x-amz-object-ownership x-amz-bucket-object-lock-enabled x-amz-bucket-namespace ${GRANTS}`,
  ),
  HeadBucket: read(`${LISTING} max-keys`),
  DeleteBucket: change(),
  ListObjects: read(`${LISTING} max-keys marker fetch-owner`),
  ListObjectsV2: read(`${LISTING} max-keys continuation-token start-after fetch-owner`),
  ListObjectVersions: read(`${LISTING} max-keys key-marker version-id-marker`),
  ListMultipartUploads: read(`${LISTING} max-uploads key-marker upload-id-marker`),
  DeleteObjects: withBody(),
  // Only the fields of the form describe its object.
  PostObject: inputs('', '', true),
  GetBucketLocation: read(),
  GetBucketAcl: read(),
  PutBucketAcl: withBody('', GRANTS),
  GetBucketPolicy: read(),
  PutBucketPolicy: withBody('', 'x-amz-confirm-remove-self-bucket-access'),
  DeleteBucketPolicy: change(),
  GetBucketPolicyStatus: read(),
  GetPublicAccessBlock: read(),
  PutPublicAccessBlock: withBody(),
  DeletePublicAccessBlock: change(),
  GetObjectLockConfiguration: read(),
  PutObjectLockConfiguration: withBody('', 'x-amz-bucket-object-lock-token'),
  GetBucketEncryption: read(),
  PutBucketEncryption: withBody(),
  DeleteBucketEncryption: change(),
  GetBucketNotification: read(),
  PutBucketNotification: withBody('', 'x-amz-skip-destination-validation'),
  ListenNotification: read('prefix suffix ping'),
  GetObjectRetention: read('versionId'),
  PutObjectRetention: withBody('versionId'),
  GetObjectLegalHold: read('versionId'),
  PutObjectLegalHold: withBody('versionId'),
  GetBucketVersioning: read(),
  PutBucketVersioning: withBody(),
  GetBucketTagging: read(),
  PutBucketTagging: withBody(),
  DeleteBucketTagging: change(),
  GetBucketCors: read(),
  PutBucketCors: withBody(),
  DeleteBucketCors: change(),
  // MinIO's clients ask for a header with the time of the last change, and do without it.
  GetBucketLifecycle: read('withUpdatedAt'),
  PutBucketLifecycle: withBody('', 'x-amz-transition-default-minimum-object-size'),
  DeleteBucketLifecycle: change(),
  GetBucketOwnershipControls: read(),
  PutBucketOwnershipControls: withBody(),
  DeleteBucketOwnershipControls: change(),
  GetUnsetSetting: read(),
  GetObject: OBJECT_READ,
  HeadObject: OBJECT_READ,
  PutObject: withBody('', `${ATTRIBUTES} ${WRITE_CONDITIONS}`),
  CopyObject: change(
    '',
    `${ATTRIBUTES} ${WRITE_CONDITIONS} ${SOURCE} ${DIRECTIVES} x-amz-checksum-algorithm`,
  ),
  DeleteObject: change('versionId', WRITE_CONDITIONS),
  GetObjectAttributes: read(
    'versionId',
    `${READ_CONDITIONS} ${CUSTOMER_KEY} x-amz-object-attributes x-amz-max-parts
    x-amz-part-number-marker`,
  ),
  GetObjectAcl: read('versionId'),
  PutObjectAcl: withBody('versionId', GRANTS),
  GetObjectTagging: read('versionId'),
  PutObjectTagging: withBody('versionId'),
  DeleteObjectTagging: change('versionId'),
  CreateMultipartUpload: change('', UPLOAD),
  UploadPart: withBody('partNumber', UPLOAD),
  UploadPartCopy: change('partNumber', `${UPLOAD} ${SOURCE} x-amz-copy-source-range`),
  ListParts: read('max-parts part-number-marker encoding-type', CUSTOMER_KEY),
  CompleteMultipartUpload: withBody('', `${UPLOAD} ${WRITE_CONDITIONS} x-amz-mp-object-size`),
  AbortMultipartUpload: change('', UPLOAD),
} as const;

export type OperationName = keyof typeof INPUTS;

/** The fields of a form that stand for headers. */
export const FORM_INPUTS = inputs('', `${ATTRIBUTES} x-amz-checksum-*`, true);
