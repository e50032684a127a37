/** What a condition can ask about a request. A policy that names any other key is refused. */

/** The values that a request has for a key, which is in any case. Undefined if it has none. */
export type RequestValues = (key: string) => readonly string[] | undefined;

/** Each is the header of the same name, after `s3:`. */
export const HEADER_KEYS: readonly string[] = `x-amz-acl x-amz-grant-read x-amz-grant-write
  x-amz-grant-read-acp x-amz-grant-write-acp x-amz-grant-full-control x-amz-copy-source
  x-amz-metadata-directive x-amz-storage-class x-amz-content-sha256 x-amz-object-ownership
  x-amz-server-side-encryption x-amz-server-side-encryption-customer-algorithm
  x-amz-server-side-encryption-aws-kms-key-id x-amz-website-redirect-location if-match
  if-none-match`.split(/\s+/);

/** These have one value for each user, so a statement that fixes one is not public. */
export const CALLER_KEYS: readonly string[] = [
  'aws:username',
  'aws:userid',
  'aws:principalaccount',
  'aws:principalarn',
];

const KEYS = new Set([
  ...CALLER_KEYS,
  ...HEADER_KEYS.map((name) => `s3:${name}`),
  ...`aws:principaltype aws:principalisawsservice aws:resourceaccount s3:resourceaccount
  aws:currenttime aws:epochtime aws:sourceip aws:securetransport aws:referer aws:useragent
  s3:prefix s3:delimiter s3:max-keys s3:versionid s3:locationconstraint s3:authtype
  s3:signatureversion s3:signatureage s3:requestobjecttagkeys s3:objectcreationoperation
  s3:object-lock-mode s3:object-lock-legal-hold s3:object-lock-retain-until-date
  s3:object-lock-remaining-retention-days`.split(/\s+/),
]);

/** The family of a key that ends with the name of a tag, and that name, whose case matters. */
export const TAG_KEY = /^s3:(existing|request)objecttag\/(.+)$/is;

export function isConditionKey(key: string): boolean {
  return KEYS.has(key.toLowerCase()) || TAG_KEY.test(key);
}
