/** Encryption at rest: with the store's key (SSE-S3), or with one that the client sends (SSE-C). */
import { hash } from 'node:crypto';
import { newStoreCipher } from '../../client/data/encryption.js';
import { isLoopback } from '../../model/address.js';
import { KEY_BYTES, seal, unseal } from '../../model/sealing.js';
import type { Cipher } from '../../rpc/api/protection-api.js';
import { readXml } from '../body/transfer.js';
import { type BucketCall, type Call, changeBucket, requireCurrent } from '../call.js';
import { invalidArgument, notImplemented, S3Error } from '../errors.js';
import { isForwardedSecurely } from '../http/client-address.js';
import type { Reply } from '../http/reply.js';
import type { Headers } from '../http/request.js';
import { ENCRYPTION } from '../xml/documents.js';
import { element, leaf, root } from '../xml/write.js';

export const SSE = 'x-amz-server-side-encryption';
export const SOURCE_SSE = 'x-amz-copy-source-server-side-encryption';
const PURPOSE = 'object';

/** An object's key, ready for use, with the headers that tell the client of it. */
export interface OpenCipher {
  readonly cipher: Cipher;
  readonly dataKey: Buffer;
  readonly headers: readonly string[];
}

const STORE_HEADERS = [SSE, 'AES256'];
const noKeyService = (): S3Error => notImplemented('an external key service (aws:kms). Use AES256');

/** The client's key, if the request has one. */
function customerKeyOf(call: Call, headers: Headers, prefix: string) {
  const [algorithm, text, md5] = ['algorithm', 'key', 'key-md5'].map((name) =>
    headers.get(`${prefix}-customer-${name}`),
  );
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

/**
 * How a new object is to be encrypted. With `dataKey`, a client's key seals that and no new one.
 */
export async function cipherOfWrite(
  call: BucketCall,
  headers: Headers,
  dataKey?: Buffer,
): Promise<OpenCipher | undefined> {
  const asked = headers.get(SSE);
  const customer = customerKeyOf(call, headers, SSE);
  if (asked === undefined && customer === undefined && !call.bucket.isEncrypted) return undefined;
  if (asked !== undefined && customer !== undefined) {
    throw invalidArgument(SSE, "Ask for the store's key or send your own, and not both.");
  }
  if (asked?.startsWith('aws:kms')) throw noKeyService();
  if (asked !== undefined && asked !== 'AES256')
    throw invalidArgument(SSE, `${SSE} must be AES256.`);
  requireCurrent(call, 'encryption');
  const { random } = call.services.runtime;
  const fresh = newStoreCipher(random);
  if (customer === undefined) {
    await call.services.prepareEncryption();
    return { ...fresh, headers: STORE_HEADERS };
  }
  const kept = dataKey ?? fresh.dataKey;
  const cipher = { kind: 'customer', key: seal(customer.key, PURPOSE, kept, random) } as const;
  return { cipher, dataKey: kept, headers: customer.headers };
}

/**
 * Opens the key of an object or an upload. The request has a client's key exactly if that needs
 * one.
 */
export function openCipher(
  call: Call,
  cipher: Cipher | undefined,
  prefix = SSE,
): OpenCipher | undefined {
  const customer = customerKeyOf(call, call.request.headers, prefix);
  if (cipher?.kind !== 'customer') {
    if (customer === undefined) {
      return (
        cipher && { cipher, dataKey: Buffer.from(cipher.key, 'base64'), headers: STORE_HEADERS }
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
      `The object is encrypted with a client's key. Send it in ${prefix}-customer-key.`,
    );
  }
  const dataKey = unseal(customer.key, PURPOSE, cipher.key);
  if (dataKey !== undefined) return { cipher, dataKey, headers: customer.headers };
  throw invalidArgument(`${prefix}-customer-key`, 'The object is encrypted with another key.');
}

export function storeHeaders(kind: Cipher['kind'] | undefined): readonly string[] {
  return kind === 'store' ? STORE_HEADERS : [];
}

export function getBucketEncryption({ bucket }: BucketCall): Reply {
  if (!bucket.isEncrypted) {
    const message = 'The server side encryption configuration was not found';
    throw new S3Error('ServerSideEncryptionConfigurationNotFoundError', message);
  }
  const rule = element('ApplyServerSideEncryptionByDefault', leaf('SSEAlgorithm', 'AES256'));
  return {
    xml: root(
      'ServerSideEncryptionConfiguration',
      element('Rule', rule, leaf('BucketKeyEnabled', false)),
    ),
  };
}

export async function putBucketEncryption(call: BucketCall): Promise<Reply> {
  const { Rule } = await readXml(call, ENCRYPTION);
  const { SSEAlgorithm: algorithm, KMSMasterKeyID: keyId } =
    Rule.ApplyServerSideEncryptionByDefault;
  if (algorithm !== 'AES256') throw noKeyService();
  if (keyId) throw invalidArgument('KMSMasterKeyID', 'AES256 takes no KMSMasterKeyID.');
  requireCurrent(call, 'encryption');
  await call.services.prepareEncryption();
  await changeBucket(call, 'encryption', { isEncrypted: true });
  return {};
}
