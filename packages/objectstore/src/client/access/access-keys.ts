import type { Runtime } from 'kontiki';
import type { AccessKey } from '../../model/access/access-key.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import { allPages, PAGE_SIZE } from '../pages.js';

const ID_CHARACTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

/** The two parts of an access key with which a client signs its requests. */
export interface Credentials {
  /** What S3 clients call the access key id. */
  readonly id: string;
  /** What S3 clients call the secret access key. */
  readonly secret: string;
}

/** Without their secrets. */
export function allAccessKeys(om: OmClient): Promise<Omit<AccessKey, 'secret'>[]> {
  return allPages((last: Omit<AccessKey, 'secret'> | undefined) =>
    om.call('listAccessKeys', { limit: PAGE_SIZE, ...(last && { after: last.id }) }),
  );
}

/** 20 and 40 characters, as Amazon's, and without any that a shell or a URL treats specially. */
export function generateCredentials(random: Runtime['random']): Credentials {
  const id = [...random.bytes(18)].map((byte) => ID_CHARACTERS[byte % 32]).join('');
  const secret = Buffer.from(random.bytes(60)).toString('base64').replace(/[+/]/g, '').slice(0, 40);
  return { id: `KT${id}`, secret };
}
