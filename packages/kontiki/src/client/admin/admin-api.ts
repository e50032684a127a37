import { InvalidArgumentError } from '../../common/errors.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { RaftClientReply, SetConfigurationMode } from '../../protocol/requests.js';
import type { ClientCore } from '../client-core.js';
import type { CallOptions } from '../request-types.js';
import { signalOf } from '../request-types.js';
import { sendAdmin } from './admin-call.js';

/** The new configuration of a group. */
export interface SetConfigurationArguments {
  readonly servers: readonly RaftPeer[];
  readonly listeners?: readonly RaftPeer[];
  /**
   * Default: SET_UNCONDITIONALLY. ADD merges with the current configuration; COMPARE_AND_SET fails
   * unless it equals `currentServers` and `currentListeners`.
   */
  readonly mode?: SetConfigurationMode;
  readonly currentServers?: readonly RaftPeer[];
  readonly currentListeners?: readonly RaftPeer[];
}

export interface TransferOptions extends CallOptions {
  /**
   * The server to try first, if the caller knows the current leader better than the client does.
   */
  readonly leaderId?: RaftPeerId;
}

function checkUnique(peers: readonly RaftPeer[], what: string): void {
  const ids = new Set(peers.map((peer) => peer.id));
  if (ids.size !== peers.length) throw new InvalidArgumentError(`a peer occurs twice in ${what}`);
}

/** Membership changes and leadership transfers, executed by the leader. */
export class AdminApi {
  readonly #core: ClientCore;

  /** @internal */
  constructor(core: ClientCore) {
    this.#core = core;
  }

  /**
   * Changes the group's members or their priorities. Takes the voters (no listeners remain), the
   * voters and the listeners, or SetConfigurationArguments. Resolves when the new configuration is
   * committed. Rejects with SetConfigurationException when the servers refuse the change, and with
   * InvalidArgumentError when a peer occurs twice.
   */
  setConfiguration(
    configuration: readonly RaftPeer[] | SetConfigurationArguments,
    options?: CallOptions,
  ): Promise<RaftClientReply>;
  setConfiguration(
    servers: readonly RaftPeer[],
    listeners: readonly RaftPeer[],
    options?: CallOptions,
  ): Promise<RaftClientReply>;
  async setConfiguration(
    configuration: readonly RaftPeer[] | SetConfigurationArguments,
    second?: readonly RaftPeer[] | CallOptions,
    third?: CallOptions,
  ): Promise<RaftClientReply> {
    const withListeners = second !== undefined && isPeerList(second);
    const options = withListeners ? third : second;
    const wanted: SetConfigurationArguments = isPeerList(configuration)
      ? { servers: configuration, listeners: withListeners ? second : [] }
      : configuration;
    const peers = wanted.servers;
    const listeners = wanted.listeners ?? [];
    const currentPeers = wanted.currentServers ?? [];
    const currentListeners = wanted.currentListeners ?? [];
    checkUnique([...peers, ...listeners], 'servers and listeners');
    checkUnique(currentPeers, 'currentServers');
    checkUnique(currentListeners, 'currentListeners');
    this.#core.connections.addPeers([...peers, ...listeners]);
    const mode = wanted.mode ?? 'SET_UNCONDITIONALLY';
    const operation = {
      kind: 'setConfiguration',
      peers,
      listeners,
      mode,
      currentPeers,
      currentListeners,
    } as const;
    return sendAdmin(this.#core, {
      operation,
      serverId: undefined,
      toLeader: true,
      signal: signalOf('setConfiguration', options),
    });
  }

  /**
   * Transfers leadership to `newLeader`, or makes the leader step down if `newLeader` is undefined.
   * Rejects with TransferLeadershipException when the transfer is refused or does not complete
   * within `timeoutMs`.
   */
  transferLeadership(
    newLeader: RaftPeerId | undefined,
    timeoutMs: number,
    options?: TransferOptions,
  ): Promise<RaftClientReply> {
    return sendAdmin(this.#core, {
      operation: { kind: 'transferLeadership', newLeader },
      serverId: undefined,
      firstServerId: options?.leaderId,
      toLeader: true,
      timeoutMs,
      signal: signalOf('transferLeadership', options, { signal: 'signal', leaderId: 'string' }),
    });
  }
}

function isPeerList(value: object): value is readonly RaftPeer[] {
  return Array.isArray(value);
}
