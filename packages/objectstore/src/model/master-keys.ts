import { createHmac } from 'node:crypto';
import { withoutStraySpace } from './credentials.js';
import { StoreError } from './errors.js';

const MAX_MASTER_KEYS = 8;

export interface MasterKey {
  /** Names the key without revealing it. */
  readonly id: string;
  /** What stands before its colon, or else its id. Requests for SSE-KMS name it so. */
  readonly name: string;
  readonly bytes: Buffer;
}

/** Each is 32 bytes in base64 or hex, which may follow a name and a colon, as at MinIO. */
export function parseMasterKeys(texts: readonly string[]): MasterKey[] {
  const refuse = (problem: string): StoreError =>
    new StoreError('InvalidConfiguration', `${problem}. \`openssl rand -base64 32\` makes one`);
  if (texts.length > MAX_MASTER_KEYS) {
    throw new StoreError('InvalidConfiguration', `give at most ${MAX_MASTER_KEYS} master keys`);
  }
  return texts.map((text, index) => {
    const [, name, bare = ''] = /^(?:([\w.-]+):)?(.*)$/s.exec(withoutStraySpace(text)) ?? [];
    const isHex = /^[\da-f]{64}$/i.test(bare);
    if (!isHex && !/^[\w+/-]{43}=?$/.test(bare)) {
      throw refuse(`master key number ${index + 1} is not 32 bytes in base64 or hex`);
    }
    const bytes = Buffer.from(bare, isHex ? 'hex' : 'base64');
    const id = createHmac('sha256', bytes).update('id').digest('hex').slice(0, 12);
    return { bytes, id, name: name ?? id };
  });
}
