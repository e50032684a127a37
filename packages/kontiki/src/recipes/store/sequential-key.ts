const REVISION_DIGITS = 16;
const COUNT_DIGITS = 3;

/** The maximum length of the suffix. */
export const SUFFIX_LENGTH = REVISION_DIGITS + 1 + COUNT_DIGITS;

/**
 * The key suffix of a sequential put, which makes keys sort in write order. `before` is the number
 * of earlier sequential puts in the same transaction.
 */
export function suffixOf(revision: number, before: number): string {
  const suffix = String(revision).padStart(REVISION_DIGITS, '0');
  return before === 0 ? suffix : `${suffix}-${String(before).padStart(COUNT_DIGITS, '0')}`;
}
