import type { RaftGroup } from '../../protocol/group.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { GroupInfoReply, GroupListReply, RaftClientReply } from '../../protocol/requests.js';
import type { ClientCore } from '../client-core.js';
import type { CallOptions } from '../request-types.js';
import { signalOf } from '../request-types.js';
import { sendAdmin } from './admin-call.js';

export interface GroupAddOptions extends CallOptions {
  /** True (the default) formats the storage; false recovers the existing storage. */
  readonly format?: boolean;
}

export interface GroupRemoveOptions extends CallOptions {
  /** Deletes the group's directory. Takes precedence over `renameDirectory`. */
  readonly deleteDirectory?: boolean;
  /**
   * Moves the group's directory to `raft.server.removed.groups.dir`. With neither option, the
   * directory stays in place.
   */
  readonly renameDirectory?: boolean;
}

/** Manages the groups of one server. */
export class GroupManagementApi {
  readonly #core: ClientCore;
  readonly #serverId: RaftPeerId;

  /** @internal */
  constructor(core: ClientCore, serverId: RaftPeerId) {
    this.#core = core;
    this.#serverId = serverId;
  }

  /**
   * Starts a division of `group` on the server. Rejects with AlreadyExistsException if the server
   * already has one.
   */
  add(group: RaftGroup, options?: GroupAddOptions): Promise<RaftClientReply> {
    this.#core.connections.addPeers(group.peers);
    return sendAdmin(this.#core, {
      operation: { kind: 'groupAdd', group, format: options?.format ?? true },
      serverId: this.#serverId,
      toLeader: false,
      groupId: group.groupId,
      signal: signalOf('groupManagement().add', options, { signal: 'signal', format: 'boolean' }),
    });
  }

  /**
   * Stops and removes the server's division of the group. Rejects with GroupMismatchException if
   * the server has none.
   */
  remove(groupId: RaftGroupId, options?: GroupRemoveOptions): Promise<RaftClientReply> {
    return sendAdmin(this.#core, {
      operation: {
        kind: 'groupRemove',
        removedGroupId: groupId,
        deleteDirectory: options?.deleteDirectory ?? false,
        renameDirectory: options?.renameDirectory ?? false,
      },
      serverId: this.#serverId,
      toLeader: false,
      groupId,
      signal: signalOf('groupManagement().remove', options, {
        signal: 'signal',
        deleteDirectory: 'boolean',
        renameDirectory: 'boolean',
      }),
    });
  }

  /** Lists all groups of the server. Not retried. */
  list(options?: CallOptions): Promise<GroupListReply> {
    return sendAdmin<GroupListReply>(this.#core, {
      operation: { kind: 'groupList' },
      serverId: this.#serverId,
      toLeader: false,
      signal: signalOf('groupManagement().list', options),
    });
  }

  /** Returns the server's view of a group, by default the client's own. Not retried. */
  info(groupId?: RaftGroupId, options?: CallOptions): Promise<GroupInfoReply> {
    return sendAdmin<GroupInfoReply>(this.#core, {
      operation: { kind: 'groupInfo' },
      serverId: this.#serverId,
      toLeader: false,
      ...(groupId === undefined ? {} : { groupId }),
      signal: signalOf('groupManagement().info', options),
    });
  }
}
