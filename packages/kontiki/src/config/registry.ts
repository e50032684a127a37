import { editDistance } from '../common/edit-distance.js';
import type { DefinedValue, KeyDefinition } from './key-definition.js';
import { CLIENT_KEYS } from './keys/client-keys.js';
import { COMMON_KEYS } from './keys/common-keys.js';
import { DATA_STREAM_KEYS } from './keys/data-stream-keys.js';
import { EXAMPLE_KEYS } from './keys/example-keys.js';
import { GRPC_KEYS } from './keys/grpc-keys.js';
import { KONTIKI_KEYS } from './keys/kontiki-keys.js';
import { PARAMETER_KEYS } from './keys/parameter-keys.js';
import { SERVER_KEYS } from './keys/server-keys.js';
import { SERVER_LOG_KEYS } from './keys/server-log-keys.js';

/** Every setting with its definition. */
export const KEYS = {
  ...COMMON_KEYS,
  ...CLIENT_KEYS,
  ...SERVER_KEYS,
  ...SERVER_LOG_KEYS,
  ...GRPC_KEYS,
  ...DATA_STREAM_KEYS,
  ...EXAMPLE_KEYS,
  ...KONTIKI_KEYS,
};

/** The name of a setting. */
export type KeyName = keyof typeof KEYS;

/** The type of a setting's value in programs: durations are milliseconds, sizes are bytes. */
export type KeyValue<K extends KeyName> = DefinedValue<(typeof KEYS)[K]>;

/** Settings by name, as typed values or as the text that a file would hold. */
export type RaftOptions = { readonly [K in KeyName]?: KeyValue<K> | string };

/** Names of all settings, in table order. */
export const KEY_NAMES = Object.keys(KEYS) as readonly KeyName[];

export function isKeyName(name: string): name is KeyName {
  return Object.hasOwn(KEYS, name);
}

/** The definition of a setting. */
export function definitionOf<K extends KeyName>(key: K): KeyDefinition<KeyValue<K>> {
  // Each entry is a KeyDefinition of its own value type; TypeScript cannot index by a free K.
  return KEYS[key] as unknown as KeyDefinition<KeyValue<K>>;
}

/** Names that settings had in Ratis before their release, which no similarity would find. */
const EARLIER_NAMES: ReadonlyMap<string, KeyName> = new Map([
  ['raft.grpc.server.worker.event-loop.threads', 'raft.grpc.server.worker-group.size'],
  ['raft.grpc.client.worker.event-loop.threads', 'raft.grpc.client.worker-group.size'],
]);

/** The known setting most similar to `name`, or undefined when none is close. */
export function nearestKey(name: string): string | undefined {
  if (EARLIER_NAMES.has(name)) return EARLIER_NAMES.get(name);
  let nearest: string | undefined;
  let smallest = Math.max(2, Math.floor(name.length / 4)) + 1;
  for (const key of [...KEY_NAMES, ...Object.keys(PARAMETER_KEYS)]) {
    if (Math.abs(key.length - name.length) >= smallest) continue;
    const distance = editDistance(name.toLowerCase(), key.toLowerCase());
    if (distance < smallest) {
      smallest = distance;
      nearest = key;
    }
  }
  if (smallest <= 2) return nearest;
  // A name from which one part was left out is further from its key than from unrelated ones.
  const withoutOnePart = (key: string) =>
    key.split('.').map((_part, index, parts) => parts.toSpliced(index, 1).join('.'));
  return KEY_NAMES.findLast((key) => withoutOnePart(key).includes(name)) ?? nearest;
}
