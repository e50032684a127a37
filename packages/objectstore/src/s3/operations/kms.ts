/**
 * SSE-KMS, with the store's master key as the only key of the service, as at MinIO. The bytes are
 * encrypted exactly as for SSE-S3, and the object remembers how it was asked for.
 */
import type { KmsEncryption } from '../../model/namespace.js';
import type { Call } from '../call.js';
import { invalidArgument, S3Error } from '../errors.js';
import type { Headers } from '../http/request.js';

export const KMS = 'aws:kms';
export const KEY_ID = 'x-amz-server-side-encryption-aws-kms-key-id';
export const CONTEXT = 'x-amz-server-side-encryption-context';
export const BUCKET_KEY = 'x-amz-server-side-encryption-bucket-key-enabled';

/** MinIO's form, Amazon's ARN of a key or an alias, and an alias. */
const BEFORE_NAME = /^(arn:aws:kms:([\w-]{0,64}:\d{0,12}:(key|alias)\/)?|alias\/)/;
/** The alias of the key that Amazon uses when a request names none. */
const DEFAULT_KEY = 'aws/s3';

/** The id to show: the one that was given, if it names a master key, or else the current key's. */
export async function checkedKeyId(call: Call, given: string | undefined): Promise<string> {
  const names = await call.services.prepareEncryption();
  if (given === undefined) return `arn:aws:kms:${names[0]}`;
  const name = given.replace(BEFORE_NAME, '');
  if (name === DEFAULT_KEY || names.includes(name)) return given;
  const what = `There is no key ${JSON.stringify(name.slice(0, 64))}`;
  const next = "Name none, or the store's master key, which NAME:KEY in its file gives a name";
  throw new S3Error('KMS.NotFoundException', `${what}. ${next}.`);
}

export function isBucketKeyAsked(headers: Headers): boolean | undefined {
  const value = headers.get(BUCKET_KEY)?.toLowerCase();
  if (value === undefined) return undefined;
  if (value === 'true' || value === 'false') return value === 'true';
  throw invalidArgument(BUCKET_KEY, `${BUCKET_KEY} must be true or false.`);
}

/** As at Amazon, only the response to the write shows the context, and no read needs it. */
export function contextHeaders(headers: Headers): string[] {
  const context = headers.get(CONTEXT);
  if (context === undefined) return [];
  if (isObjectOfTexts(Buffer.from(context, 'base64').toString())) return [CONTEXT, context];
  throw invalidArgument(CONTEXT, `${CONTEXT} must be a JSON object of strings, in base64.`);
}

function isObjectOfTexts(json: string): boolean {
  try {
    const values = Object.values(JSON.parse(json));
    return json.trimStart().startsWith('{') && values.every((one) => typeof one === 'string');
  } catch {
    return false;
  }
}

export function kmsHeaders({ keyId, hasBucketKey }: KmsEncryption): string[] {
  return [KEY_ID, keyId, ...(hasBucketKey ? [BUCKET_KEY, 'true'] : [])];
}
