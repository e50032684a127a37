import { RECONFIGURABLE_KEYS, type ReconfigurableKey } from '../config/keys/reconfigurable-keys.js';
import type { RaftProperties } from '../config/raft-properties.js';
import type { Reconfigurable } from '../config/reconfiguration.js';
import type { EngineConfig } from '../core/config.js';
import { readServerConfig, type ServerConfig } from './shared/server-config.js';

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** Copies a new value into the live configuration. */
type Apply = (to: Mutable<ServerConfig>, from: ServerConfig) => void;

const snapshot: Apply = (to, from) => {
  to.snapshot = from.snapshot;
};

/** The engines of all groups share one object. */
function engine(field: keyof EngineConfig): Apply {
  return (to, from) => {
    Object.assign(to.engine, { [field]: from.engine[field] });
  };
}

function own(field: keyof ServerConfig): Apply {
  return (to, from) => {
    Object.assign(to, { [field]: from[field] });
  };
}

/**
 * The settings that can change at run time (spec: config 11). Election timeouts are excluded,
 * because leases rely on their being the same on all members.
 */
const KEYS: Readonly<Record<ReconfigurableKey, Apply>> = {
  'raft.server.snapshot.auto.trigger.enabled': snapshot,
  'raft.server.snapshot.auto.trigger.threshold': snapshot,
  'kontiki.server.snapshot.auto.trigger.byte-threshold': snapshot,
  'raft.server.snapshot.creation.gap': snapshot,
  'raft.server.snapshot.retention.file.num': snapshot,
  'raft.server.snapshot.trigger-when-stop.enabled': snapshot,
  'raft.server.snapshot.trigger-when-remove.enabled': snapshot,
  'raft.server.log.purge.upto.snapshot.index': snapshot,
  'raft.server.rpc.slowness.timeout': engine('rpcSlownessTimeoutMs'),
  'raft.server.notification.no-leader.timeout': engine('noLeaderTimeoutMs'),
  'raft.server.staging.timeout': engine('stagingTimeoutMs'),
  'raft.server.staging.catchup.gap': engine('stagingCatchupGap'),
  'raft.server.write.follower.gap.ratio.max': engine('followerGapRatioMax'),
  'raft.server.write.element-limit': (to, from) => {
    own('writeElementLimit')(to, from);
    engine('writeElementLimit')(to, from);
  },
  'raft.server.write.byte-limit': own('writeByteLimit'),
  'raft.server.read.timeout': (to, from) => {
    own('readTimeoutMs')(to, from);
    engine('readTimeoutMs')(to, from);
  },
  'kontiki.server.close.timeout': own('closeTimeoutMs'),
  'kontiki.access.peers': own('access'),
  'kontiki.access.clients': own('access'),
  'kontiki.access.administrators': own('access'),
};

function isReconfigurable(name: string): name is ReconfigurableKey {
  return Object.hasOwn(KEYS, name);
}

/** Changes the settings of a running server, one at a time. */
export class ServerReconfiguration implements Reconfigurable {
  readonly properties: RaftProperties;
  readonly #config: ServerConfig;
  readonly #check: (next: ServerConfig) => void;

  /**
   * `check` throws if the new configuration does not suit this server.
   *
   * @internal
   */
  constructor(
    properties: RaftProperties,
    config: ServerConfig,
    check: (next: ServerConfig) => void,
  ) {
    this.properties = properties;
    this.#config = config;
    this.#check = check;
  }

  get reconfigurableProperties(): readonly string[] {
    return RECONFIGURABLE_KEYS;
  }

  isPropertyReconfigurable(name: string): boolean {
    return isReconfigurable(name);
  }

  /**
   * Sets one setting, or unsets it if `newValue` is undefined. Throws ConfigurationError if the
   * value is invalid, alone or in combination with the other settings.
   */
  reconfigureProperty(name: string, newValue: string | undefined): string | undefined {
    const next = this.properties.copy();
    if (newValue === undefined) next.unset(name);
    else next.setRaw(name, newValue);
    if (isReconfigurable(name)) {
      const config = readServerConfig(next);
      this.#check(config);
      KEYS[name](this.#config, config);
    }
    return newValue;
  }
}
