import { StoreError } from './errors.js';
import type { Pairs } from './namespace.js';

const MAX_OBJECT_TAGS = 10;
export const MAX_BUCKET_TAGS = 50;
const MAX_KEY_CHARACTERS = 128;
const MAX_VALUE_CHARACTERS = 256;

export function checkedTags(tags: Pairs, maxCount = MAX_OBJECT_TAGS): Pairs {
  const invalid = (message: string): StoreError =>
    new StoreError('InvalidArgument', message, { details: { s3Code: 'InvalidTag' } });
  if (tags.length > maxCount) throw invalid(`There may be at most ${maxCount} tags.`);
  for (const [key, value] of tags) {
    if (key === '' || key.length > MAX_KEY_CHARACTERS) {
      throw invalid(`The key of a tag has 1 to ${MAX_KEY_CHARACTERS} characters.`);
    }
    if (key.startsWith('aws:')) throw invalid('The prefix aws: of a tag is reserved.');
    if (value.length > MAX_VALUE_CHARACTERS) {
      throw invalid(`The value of a tag has at most ${MAX_VALUE_CHARACTERS} characters.`);
    }
    if (/[^\t\n\r -\ufffd]/.test(key + value)) throw invalid('A tag has a control character.');
  }
  if (new Map(tags).size < tags.length) throw invalid('Two tags have the same key.');
  return tags;
}
