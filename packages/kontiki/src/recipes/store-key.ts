import { InvalidArgumentError } from '../common/errors.js';

const LONE_SURROGATE = /\p{Surrogate}/u;

/**
 * Validates a key or prefix. Throws InvalidArgumentError for a non-string, which would be encoded
 * as the empty prefix and match everything, and for a lone surrogate, which UTF-8 cannot encode, so
 * that distinct keys would collide.
 */
export function keyOf(key: string): string {
  if (typeof key !== 'string') {
    throw new InvalidArgumentError(`a key must be text, not ${typeof key}`);
  }
  if (LONE_SURROGATE.test(key)) {
    throw new InvalidArgumentError(`a key has a lone surrogate: ${JSON.stringify(key)}`);
  }
  return key;
}
