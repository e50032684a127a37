import type { RaftProperties } from './raft-properties.js';
import type { KeyName } from './registry.js';

/** True if a setting has a value of its own, also one that equals its default. */
export function isSet(properties: RaftProperties, key: KeyName): boolean {
  return properties.getWithSource(key).source === 'set';
}
