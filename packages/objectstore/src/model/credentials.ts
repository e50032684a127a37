/** Files, editors and shells put line ends, spaces and byte order marks around credentials. */
import { StoreError } from './errors.js';

const STRAY = /[\s\p{Cf}]/u;

/** Signatures carry the id in a header, in a list with commas. */
export const isAccessKeyId = (id: string): boolean =>
  /^[ -+\--~]{1,128}$/.test(id) && id === id.trim();
export const ID_CHARACTERS = 'printable characters of ASCII, without a comma';

export function withoutStraySpace(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && STRAY.test(text.charAt(start))) start++;
  while (start < end && STRAY.test(text.charAt(end - 1))) end--;
  return text.slice(start, end);
}

/** The credential as its owner would type it. The error never quotes it. */
export function cleanCredential(name: string, text: string): string {
  const clean = withoutStraySpace(text);
  if (clean !== '' && !/[\p{Cc}\p{Cf}]/u.test(clean)) return clean;
  const problem = clean === '' ? 'is empty' : 'has a line break or an invisible character in it';
  throw new StoreError('InvalidArgument', `${name} ${problem}: give it as one line of UTF-8`);
}
