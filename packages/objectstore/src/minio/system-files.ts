/**
 * MinIO's files of users and settings. With a key service they are encrypted with its key. Releases
 * before 2021 encrypted them with the root credentials.
 */
import type { Credentials } from '../client/access/access-keys.js';
import type { MasterKey } from '../model/master-keys.js';
import { MINIO_FOLDER } from '../model/minio-volume.js';
import { decryptPayload, openSegments } from '../s3/admin/payload-cipher.js';
import { base64Of, openDataKey } from './decode/data-keys.js';
import { readSystemFile, type Source } from './drives/source.js';
import { type Fields, fieldsOf, parseJson } from './drives/values.js';
import { unreadable } from './report.js';

export interface MinioSecrets {
  readonly root?: Credentials | undefined;
  readonly masterKeys: readonly MasterKey[];
}

const SALT_BYTES = 32;
const NONCE_BYTES = 8;

/** A JSON object, by its path below `.minio.sys`. Undefined if there is no such file. */
export async function readSystemJson(
  source: Source,
  path: string,
  secrets: MinioSecrets,
): Promise<Fields | undefined> {
  const bytes = await readSystemFile(source, path);
  return bytes && fieldsOf(parseJson(await plainTextOf(bytes, path, secrets)), 'the content');
}

async function plainTextOf(bytes: Buffer, path: string, secrets: MinioSecrets) {
  if (bytes[0] === 1 && bytes.toString('latin1', 5, 13) === '{"keyid"') {
    return openWithMasterKey(bytes, path, secrets.masterKeys);
  }
  // After the salt stands the number of the algorithm, and no JSON has such a byte.
  return (bytes[SALT_BYTES] ?? 0xff) > 2 ? bytes : await openWithPassword(bytes, secrets.root);
}

async function openWithPassword(bytes: Buffer, root: Credentials | undefined) {
  const next = 'Set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD as MinIO had them, and repeat';
  const plain = root && (await decryptPayload(bytes, `${root.id}:${root.secret}`));
  if (plain !== undefined) return plain;
  throw unreadable(`it is encrypted with other root credentials. ${next}`);
}

/** The file has its own key, which a header holds under the master key. */
function openWithMasterKey(bytes: Buffer, path: string, keys: readonly MasterKey[]): Buffer {
  const start = 5 + bytes.readUInt32LE(1);
  const header = fieldsOf(parseJson(bytes.subarray(5, start)), 'its header');
  const suite = header['algorithm'] === 'AES-256-GCM' ? 0 : 1;
  const head = Buffer.concat([Buffer.of(suite), base64Of(header['nonce'])]);
  if (head.length !== 1 + NONCE_BYTES) throw unreadable('its nonce is invalid');
  const context = { [MINIO_FOLDER]: `${MINIO_FOLDER}/${path}` };
  const key = openDataKey(base64Of(header['kmskey']), context, keys);
  const plain = openSegments(head, key, bytes.subarray(start));
  if (plain === undefined) throw unreadable('its encrypted bytes fail their authentication');
  return plain;
}
