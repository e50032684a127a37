import type { Runtime } from 'kontiki';

const ID_CHARACTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

export interface Credentials {
  readonly id: string;
  readonly secret: string;
}

/** 20 and 40 characters, as Amazon's, and without any that a shell or a URL treats specially. */
export function generateCredentials(random: Runtime['random']): Credentials {
  const id = [...random.bytes(18)].map((byte) => ID_CHARACTERS[byte % 32]).join('');
  const secret = Buffer.from(random.bytes(60)).toString('base64').replace(/[+/]/g, '').slice(0, 40);
  return { id: `KT${id}`, secret };
}
