import { InvalidArgumentError } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import type { OptionTypesOf } from '../common/option-checks.js';
import type { Runtime } from '../common/runtime.js';
import type { Tracing } from '../common/tracing.js';
import { RaftProperties } from '../config/raft-properties.js';
import type { RaftOptions } from '../config/registry.js';
import type { RaftGroup } from '../protocol/group.js';
import type { RaftGroupId, RaftPeerId } from '../protocol/ids.js';
import type { RpcTransport } from '../rpc/transport.js';
import { PROCESS_LOOKUPS, type VirtualFileSystem } from '../runtime/index.js';
import type { StateMachine, StateMachineRegistry } from '../statemachine/types.js';
import type { StartupOption } from '../storage/types.js';
import type { Authorize } from './access/access-control.js';
import type { DataStreamResolver } from './datastream/types.js';
import type { TlsSlots } from './listeners.js';
import { listenAtOwnAddresses } from './own-listeners.js';

/** Options of `RaftServer.create`. */
export interface RaftServerOptions {
  /** This server's peer id in all of its groups. */
  readonly id: RaftPeerId;
  /** The group to serve; use `groups` for several. Groups found on disk are served as well. */
  readonly group?: RaftGroup;
  readonly groups?: readonly RaftGroup[];
  /**
   * The state machine of the only group. For several groups, including those found on disk, use
   * `stateMachineRegistry`, which must return a new state machine on each call, since a removed
   * group may be added again.
   */
  readonly stateMachine?: StateMachine;
  readonly stateMachineRegistry?: StateMachineRegistry;
  /** Settings by name, as typed values or text. */
  readonly options?: RaftOptions;
  /** Existing settings; `options` are applied to a copy of them. */
  readonly properties?: RaftProperties;
  /**
   * How to open the given groups. FORMAT requires that no directory exists, and RECOVER that one
   * does. AUTO, the default, recovers an existing directory and formats a missing one.
   */
  readonly startupOption?: StartupOption | 'AUTO';
  readonly tls?: TlsSlots;
  /** An access check in addition to the `kontiki.access.*` settings. It can only refuse more. */
  readonly authorize?: Authorize;
  /** May serve read-only data streams in place of the state machines. */
  readonly dataStreamResolver?: DataStreamResolver;
  /** The RPC transport. Default: the one that `raft.rpc.type` names. */
  readonly transport?: RpcTransport;
  /** Records spans. Default: determined by `raft.otel.tracing.enabled`. */
  readonly tracing?: Tracing;
  readonly runtime?: Runtime;
  readonly fileSystem?: VirtualFileSystem;
  /** Receives the server's log messages. Default: nothing is logged. */
  readonly logger?: Logger;
}

export const SERVER_OPTIONS: OptionTypesOf<RaftServerOptions> = {
  id: 'string',
  group: 'object',
  groups: 'object',
  stateMachine: 'object',
  stateMachineRegistry: 'function',
  options: 'object',
  properties: 'object',
  startupOption: 'string',
  tls: 'object',
  authorize: 'function',
  dataStreamResolver: 'any',
  transport: 'object',
  tracing: 'object',
  runtime: 'object',
  fileSystem: 'object',
  logger: 'object',
};

/**
 * Returns the groups in the options. Throws InvalidArgumentError if this server is not a member of
 * one of them, or a group occurs twice.
 */
export function groupsOf(options: RaftServerOptions): RaftGroup[] {
  const groups = [
    ...(options.group === undefined ? [] : [options.group]),
    ...(options.groups ?? []),
  ];
  const seen = new Set<string>();
  for (const { groupId, peers } of groups) {
    if (seen.has(groupId.uuid)) throw new InvalidArgumentError(`${groupId} is given twice`);
    seen.add(groupId.uuid);
    if (peers.length > 0 && !peers.some((peer) => peer.id === options.id)) {
      throw new InvalidArgumentError(`server ${options.id} is not in ${groupId}`);
    }
  }
  return groups;
}

/**
 * Returns the settings in the options. Listeners default to this server's own addresses. Throws
 * ConfigurationError on an invalid value.
 */
export function propertiesOf(options: RaftServerOptions): RaftProperties {
  const properties = givenProperties(options);
  const self = groupsOf(options)
    .flatMap((group) => group.peers)
    .find((peer) => peer.id === options.id);
  if (self !== undefined) listenAtOwnAddresses(properties, self);
  return properties;
}

function givenProperties(options: RaftServerOptions): RaftProperties {
  const { logger } = options;
  const lookups = PROCESS_LOOKUPS;
  const context = logger === undefined ? { lookups } : { lookups, logger };
  const given = RaftProperties.ofBoth(options.properties, options.options, context);
  // Listener addresses are set on the result, so never return the caller's own object.
  return given === options.properties ? given.copy() : given;
}

/**
 * Returns the registry that supplies each group's state machine. Throws InvalidArgumentError unless
 * exactly one of `stateMachine` and `stateMachineRegistry` is set.
 */
export function registryOf(options: RaftServerOptions): StateMachineRegistry {
  const { stateMachine, stateMachineRegistry } = options;
  if ((stateMachine === undefined) === (stateMachineRegistry === undefined)) {
    throw new InvalidArgumentError('give either stateMachine or stateMachineRegistry');
  }
  if (stateMachineRegistry !== undefined) return stateMachineRegistry;
  if (typeof stateMachine === 'function' && !('initialize' in stateMachine)) {
    const next = 'Pass a function as stateMachineRegistry';
    throw new InvalidArgumentError(`stateMachine takes an instance, not a function. ${next}`);
  }
  let first: RaftGroupId | undefined;
  return (groupId) => {
    first ??= groupId;
    // One state machine cannot serve two groups.
    return first.equals(groupId) ? stateMachine : undefined;
  };
}
