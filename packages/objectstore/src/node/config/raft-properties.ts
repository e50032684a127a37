/** The Raft settings of each role, from the typed options and from Ozone's keys. */
import { RaftProperties } from 'kontiki';
import type { NodeOptions } from './options.js';

export type RaftRoleName = 'om' | 'scm' | 'datanode';

const COMPOSE = 'raft.server.log.append-entries.compose.enabled';
export const MONITORING_HOST_KEY = 'kontiki.monitoring.host';

/** Ozone's key for each role's compose switch. */
export const COMPOSE_KEYS: Readonly<Record<RaftRoleName, string>> = {
  scm: `ozone.scm.ha.ratis.${COMPOSE}`,
  om: `ozone.om.ratis.${COMPOSE}`,
  datanode: `hdds.ratis.${COMPOSE}`,
};

/** A key that is this prefix and then a Raft key sets that key for the role. */
export const PASS_THROUGH_PREFIXES: Readonly<Record<RaftRoleName, string>> = {
  scm: 'ozone.scm.ha.',
  om: 'ozone.om.ha.',
  datanode: 'hdds.ratis.',
};

/** The Raft key that one of Ozone's keys sets for a role, if any. */
export function raftKeyOf(role: RaftRoleName, key: string): string | undefined {
  if (key === COMPOSE_KEYS[role]) return COMPOSE;
  const prefix = PASS_THROUGH_PREFIXES[role];
  const rest = key.slice(prefix.length);
  return key.startsWith(prefix) && /^(raft|kontiki)\./.test(rest) ? rest : undefined;
}

/** In rising precedence: `compose`, `raft`, Ozone's compose key, the pass-through keys. */
export function raftPropertiesFor(
  role: RaftRoleName,
  options: Pick<NodeOptions, RaftRoleName | 'properties'>,
): RaftProperties {
  const { compose = false, raft = {} } = options[role] ?? {};
  const properties = RaftProperties.from({ [COMPOSE]: compose, ...raft });
  const entries = Object.entries(options.properties ?? {}).sort(
    ([a], [b]) => Number(b === COMPOSE_KEYS[role]) - Number(a === COMPOSE_KEYS[role]),
  );
  for (const [key, value] of entries) {
    const raftKey = raftKeyOf(role, key);
    if (raftKey !== undefined) properties.setRaw(raftKey, value);
  }
  // The library's default is all addresses, if the member's own address is not loopback.
  properties.setIfUnset(MONITORING_HOST_KEY, '127.0.0.1');
  properties.validate();
  return properties;
}
