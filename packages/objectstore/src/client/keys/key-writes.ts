/** Stores a key, at once or in parts, with the encryption that its bucket asks for. */
import type { KeyRef, Protection, Written } from '../../rpc/api/om-api.js';
import type { ClusterClient } from '../cluster-client.js';
import type { ByteSource } from '../data/data-access.js';
import { encrypt } from '../data/encryption.js';
import type { PutOptions } from '../object-options.js';
import { MultipartUpload } from './multipart-upload.js';
import { attributesOf, conditionsOf, writeBody } from './put.js';

export async function putKey(
  cluster: ClusterClient,
  owner: string,
  target: KeyRef,
  body: string | ByteSource,
  options: PutOptions,
): Promise<Written> {
  const name = { volume: target.volume, bucket: target.bucket };
  const rest = { owner, attributes: attributesOf(options), ...conditionsOf(options) };
  const { data: access, ciphers, runtime } = cluster;
  const { signal } = options;
  let protection: Protection = {};
  return await writeBody(access, body, options, {
    check: () => cluster.om.call('getBucket', name, { signal }),
    defaults: () => cluster.bucketDefaults.of(name, signal),
    async encrypter() {
      const made = await ciphers.cipherFor(name, options);
      if (made !== undefined) protection = { cipher: made.cipher };
      return made && ((source) => encrypt(source, { ...made, partNumber: 0 }, runtime.random));
    },
    commit: (data) =>
      cluster.om.call('commitKey', { ...target, ...rest, ...protection, data }, { signal }),
  }).catch(ciphers.rethrow);
}

export async function startMultipartUpload(
  cluster: ClusterClient,
  owner: string,
  target: KeyRef,
  options: PutOptions,
): Promise<MultipartUpload> {
  const name = { volume: target.volume, bucket: target.bucket };
  const { ciphers, runtime } = cluster;
  const made = await ciphers.cipherFor(name, options);
  const args = {
    ...target,
    owner,
    attributes: attributesOf(options),
    ...(made && { cipher: made.cipher }),
  };
  const { uploadId } = await cluster.om
    .call('createMultipartUpload', args, { signal: options.signal })
    .catch(ciphers.rethrow);
  const encryptPart =
    made &&
    ((source: ByteSource, partNumber: number) =>
      encrypt(source, { ...made, partNumber }, runtime.random));
  return new MultipartUpload(cluster, { ...target, uploadId }, encryptPart);
}
