/** Encryption at rest: with the store's key (SSE-S3, SSE-KMS), or with the client's (SSE-C). */
import { hash } from 'node:crypto';
import { newStoreCipher } from '../../client/data/encryption.js';
import { isLoopback } from '../../model/address.js';
import type { KmsEncryption } from '../../model/namespace.js';
import { KEY_BYTES, seal, unseal } from '../../model/sealing.js';
import type { Cipher } from '../../rpc/api/protection-api.js';
import { readXml } from '../body/transfer.js';
import { type BucketCall, type Call, changeBucket, requireCurrent } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, notImplemented, S3Error } from '../errors.js';
import { isForwardedSecurely } from '../http/client-address.js';
import type { Reply } from '../http/reply.js';
import type { Headers } from '../http/request.js';
import { ENCRYPTION } from '../xml/documents.js';
import { element, leaf, root } from '../xml/write.js';
import {
  CONTEXT,
  checkedKeyId,
  contextHeaders,
  isBucketKeyAsked,
  KEY_ID,
  KMS,
  kmsHeaders,
} from './kms.js';

export const SSE = 'x-amz-server-side-encryption';
export const SOURCE_SSE = 'x-amz-copy-source-server-side-encryption';
const PURPOSE = 'object';
/** The level of the OM that stores how the store's key was asked for. */
const KMS_LEVEL = 3;
/** The headers that ask for the store's key. */
export const STORE_KEY_HEADERS = [SSE, KEY_ID, CONTEXT];

/** An object's key, ready for use, with the headers that tell the client of it. */
export interface OpenCipher {
  readonly cipher: Cipher;
  readonly dataKey: Buffer;
  readonly headers: readonly string[];
}

const customerNames = (prefix: string) => ({
  prefix,
  algorithm: `${prefix}-customer-algorithm`,
  key: `${prefix}-customer-key`,
  md5: `${prefix}-customer-key-md5`,
});
const CUSTOMER_HEADERS = customerNames(SSE);
const SOURCE_CUSTOMER_HEADERS = customerNames(SOURCE_SSE);

/** The client's key, if the request has one. */
function customerKeyOf(call: Call, headers: Headers, names: typeof CUSTOMER_HEADERS) {
  const { prefix } = names;
  const algorithm = headers.get(names.algorithm);
  const text = headers.get(names.key);
  const md5 = headers.get(names.md5);
  if ((algorithm ?? text ?? md5) === undefined) return undefined;
  if (algorithm === undefined || text === undefined || md5 === undefined) {
    throw invalidArgument(prefix, `${prefix}-customer-algorithm, -key and -key-MD5 come together.`);
  }
  if (algorithm !== 'AES256') throw new S3Error('InvalidEncryptionAlgorithmError', 'Use AES256.');
  const key = Buffer.from(text, 'base64');
  if (key.length !== KEY_BYTES || hash('md5', key, 'base64') !== md5) {
    throw invalidArgument(prefix, 'The key must be 32 bytes in base64, and match its MD5.');
  }
  const { isSecure, address = '' } = call.client();
  // Whoever lies about a proxy exposes nothing but their own key.
  const isSafe = isSecure || (isForwardedSecurely(call.request.headers) ?? isLoopback(address));
  if (!isSafe) throw new S3Error('InvalidRequest', 'A request with an encryption key needs HTTPS.');
  return { key, headers: [`${SSE}-customer-algorithm`, algorithm, `${SSE}-customer-key-MD5`, md5] };
}

const noDoubleEncryption = (): S3Error => notImplemented('aws:kms:dsse. Use aws:kms or AES256');

/** The algorithm that the headers ask for, if they do not contradict each other. */
function askedAlgorithm(headers: Headers, hasCustomerKey: boolean): string | undefined {
  const asked = headers.get(SSE);
  if (asked !== undefined && hasCustomerKey) {
    throw invalidArgument(SSE, "Ask for the store's key or send your own, and not both.");
  }
  if (asked === `${KMS}:dsse`) throw noDoubleEncryption();
  if (asked !== undefined && asked !== 'AES256' && asked !== KMS) {
    throw invalidArgument(SSE, `${SSE} must be AES256 or ${KMS}.`);
  }
  const ofKms = [KEY_ID, CONTEXT].find((name) => headers.has(name));
  if (ofKms === undefined || asked === KMS) return asked;
  throw invalidArgument(SSE, `${ofKms} needs the header ${SSE}: ${KMS}.`);
}

/** The request comes first, then the bucket's default, and then the gateway's. */
async function kmsOfWrite(call: BucketCall, headers: Headers): Promise<KmsEncryption | undefined> {
  const { isEncrypted, encryptionRule: rule = {} } = call.bucket;
  const asked = headers.get(SSE);
  const hasBucketKey = isBucketKeyAsked(headers) ?? rule.hasBucketKey;
  const isDefault = isEncrypted ? rule.isKms : call.level >= KMS_LEVEL;
  if (asked === undefined ? !isDefault : asked !== KMS) return undefined;
  requireCurrent(call, KMS, KMS_LEVEL);
  // The key of a default was checked when that was set, and may have been rotated out since.
  const ofDefault = asked === undefined ? rule.keyId : undefined;
  const keyId = ofDefault ?? (await checkedKeyId(call, headers.get(KEY_ID)));
  return { keyId, ...(hasBucketKey && { hasBucketKey }) };
}

/**
 * How a new object is to be encrypted. With `dataKey`, a client's key seals that and no new one.
 */
export async function cipherOfWrite(
  call: BucketCall,
  headers: Headers,
  dataKey?: Buffer,
): Promise<OpenCipher | undefined> {
  const customer = customerKeyOf(call, headers, CUSTOMER_HEADERS);
  const asked = askedAlgorithm(headers, customer !== undefined);
  if (asked === undefined && customer === undefined && !encryptsByDefault(call)) return undefined;
  requireCurrent(call, 'encryption');
  const { random } = call.services.runtime;
  const fresh = newStoreCipher(random);
  if (customer === undefined) {
    await call.services.prepareEncryption();
    const kms = await kmsOfWrite(call, headers);
    return {
      cipher: { ...fresh.cipher, ...(kms && { kms }) },
      dataKey: fresh.dataKey,
      headers: [...storeHeaders(kms), ...contextHeaders(headers)],
    };
  }
  const kept = dataKey ?? fresh.dataKey;
  const cipher = { kind: 'customer', key: seal(customer.key, PURPOSE, kept, random) } as const;
  return { cipher, dataKey: kept, headers: customer.headers };
}

export function encryptsByDefault({ bucket, services }: BucketCall): boolean {
  return bucket.isEncrypted === true || services.encryptsAll;
}

/**
 * Opens the key of an object or an upload. The request has a client's key exactly if that needs
 * one.
 */
export function openCipher(
  call: Call,
  cipher: Cipher | undefined,
  subject: 'object' | 'source' | 'upload' = 'object',
): OpenCipher | undefined {
  const names = subject === 'source' ? SOURCE_CUSTOMER_HEADERS : CUSTOMER_HEADERS;
  const customer = customerKeyOf(call, call.request.headers, names);
  if (cipher?.kind !== 'customer') {
    if (customer === undefined) {
      return (
        cipher && {
          cipher,
          dataKey: Buffer.from(cipher.key, 'base64'),
          headers: storeHeaders(cipher.kms),
        }
      );
    }
    throw new S3Error(
      'InvalidRequest',
      'This object is not encrypted with a key of yours. Send none.',
    );
  }
  if (customer === undefined) {
    throw new S3Error(
      'InvalidRequest',
      `The object is encrypted with a client's key. Send it in ${names.key}.`,
    );
  }
  const dataKey = unseal(customer.key, PURPOSE, cipher.key);
  if (dataKey !== undefined) return { cipher, dataKey, headers: customer.headers };
  if (subject === 'upload') {
    throw new S3Error('InvalidRequest', 'The upload was started with another key. Send that one.');
  }
  throw new S3Error('AccessDenied', 'The object is encrypted with another key. Send that one.');
}

/** The headers of an object that is encrypted with the store's key. */
export function storeHeaders(kms: KmsEncryption | undefined): string[] {
  return kms === undefined ? [SSE, 'AES256'] : [SSE, KMS, ...kmsHeaders(kms)];
}

export function getBucketEncryption({ bucket }: BucketCall): Reply {
  if (!bucket.isEncrypted) {
    const message = 'The server side encryption configuration was not found';
    throw new S3Error('ServerSideEncryptionConfigurationNotFoundError', message);
  }
  const { isKms, keyId, hasBucketKey = false } = bucket.encryptionRule ?? {};
  const rule = element(
    'ApplyServerSideEncryptionByDefault',
    leaf('SSEAlgorithm', isKms ? KMS : 'AES256'),
    leaf('KMSMasterKeyID', keyId),
  );
  return {
    xml: root(
      'ServerSideEncryptionConfiguration',
      element('Rule', rule, leaf('BucketKeyEnabled', hasBucketKey)),
    ),
  };
}

export async function putBucketEncryption(call: BucketCall): Promise<Reply> {
  const { Rule } = await readXml(call, ENCRYPTION);
  const { SSEAlgorithm: algorithm, KMSMasterKeyID } = Rule.ApplyServerSideEncryptionByDefault;
  // Tools send an empty element for no key.
  const keyId = KMSMasterKeyID?.trim() || undefined;
  const isKms = algorithm === KMS || undefined;
  if (algorithm === `${KMS}:dsse`) throw noDoubleEncryption();
  if (keyId && !isKms) {
    throw invalidArgument('ApplyServerSideEncryptionByDefault', 'AES256 takes no KMSMasterKeyID.');
  }
  requireCurrent(call, 'encryption');
  if (isKms) requireCurrent(call, KMS, KMS_LEVEL);
  await checkedKeyId(call, keyId);
  const encryptionRule = compact({
    isKms,
    keyId,
    hasBucketKey: Rule.BucketKeyEnabled || undefined,
  });
  // During an upgrade, BucketKeyEnabled is accepted and not stored, as by 0.2.0.
  const hasRule = call.level >= KMS_LEVEL && Object.keys(encryptionRule).length > 0;
  await changeBucket(call, 'encryption', { isEncrypted: true, ...(hasRule && { encryptionRule }) });
  return {};
}
