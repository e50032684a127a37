import { createHash } from 'node:crypto';
import { InvalidArgumentError } from '../common/errors.js';
import { typeText } from '../common/option-checks.js';
import { RaftGroupId } from '../protocol/ids.js';

/** The group of a server that is given no group name. */
export const DEFAULT_GROUP_NAME = 'demoRaftGroup123';

const UUID = /^[0-9a-f]{8}-?([0-9a-f]{4}-?){3}[0-9a-f]{12}$/i;

/**
 * The id of the group with this name. A UUID, or text of exactly 16 UTF-8 bytes, is the id itself.
 * Any other text gives the UUID that Java's `UUID.nameUUIDFromBytes` makes of its UTF-8 bytes.
 * Throws InvalidArgumentError for an empty name.
 */
export function groupIdOf(name: string | RaftGroupId): RaftGroupId {
  if (name instanceof RaftGroupId) return name;
  if (typeof name !== 'string' || name === '') {
    const given = name === '' ? 'empty text' : typeText(name);
    throw new InvalidArgumentError(`a group is named by text or a RaftGroupId, not ${given}`);
  }
  if (UUID.test(name) || Buffer.byteLength(name) === 16) return RaftGroupId.parse(name);
  const bytes = createHash('md5').update(name).digest();
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x30;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  return RaftGroupId.of(bytes);
}
