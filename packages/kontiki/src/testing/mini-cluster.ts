import { NotLeaderException } from '../protocol/exceptions.js';
import { ClientId, type RaftPeerId } from '../protocol/ids.js';
import {
  type AdminOperation,
  type RaftClientReply,
  type RaftClientRequest,
  ReplicationLevel,
  type RequestType,
} from '../protocol/requests.js';
import { ServersWithRoles } from './cluster/leadership.js';
import { Members } from './cluster/members.js';
import type { MiniClusterOptions } from './cluster/options.js';
import { sendRawRequest } from './cluster/raw-request.js';
import { ServerSet } from './cluster/server-set.js';
import { eventually, WAIT_MS } from './eventually.js';

export type { MiniClusterOptions } from './cluster/options.js';

/**
 * Several servers in one process, with storage in a temporary folder. A test writes to them, stops,
 * kills and restarts them, disturbs their messages and disks, and waits for what is to come of it.
 */
export class MiniCluster extends ServersWithRoles {
  /** Changes of members. */
  readonly members = new Members(this, (group, peers) => this.setMembers(group, peers));
  readonly #clientId = ClientId.of(this.runtime.random.bytes(16));
  #nextCallId = 1;

  /** Makes a cluster whose servers are not started. */
  static async create(options: MiniClusterOptions): Promise<MiniCluster> {
    const cluster = new MiniCluster(options, await ServerSet.makeDirectory());
    await cluster.prepare();
    return cluster;
  }

  /** Starts all servers. When one does not start, none is left. */
  static async start(options: MiniClusterOptions): Promise<MiniCluster> {
    const cluster = await MiniCluster.create(options);
    try {
      await cluster.startAll();
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  /** A request of the cluster's own client, a write unless the type says otherwise. */
  request(
    message: Uint8Array,
    fields: Partial<RaftClientRequest> = {},
    type: RequestType = { kind: 'write', replication: ReplicationLevel.MAJORITY },
  ): RaftClientRequest {
    return {
      clientId: this.#clientId,
      serverId: this.peers[0]?.id ?? '',
      groupId: this.group.groupId,
      callId: this.#nextCallId++,
      toLeader: true,
      repliedCallIds: [],
      timeoutMs: 0,
      message,
      type,
      slidingWindowEntry: undefined,
      routingTable: undefined,
      spanContext: undefined,
      ...fields,
    };
  }

  /**
   * Sends a request over the network to the server that it names, once, without the retries of a
   * client. Rejects with what the RPC fails with; refusals of the server
   * are replies with an exception.
   */
  send(request: RaftClientRequest, timeoutMs = WAIT_MS): Promise<RaftClientReply> {
    const peer = this.peer(request.serverId);
    const tls = this.clientTls;
    return sendRawRequest(request, { peer, transport: this.transport(), tls, timeoutMs });
  }

  /**
   * Writes at the leader, in process; when that loses its office meanwhile, at the next one, which
   * knows the request again if it has it already.
   */
  write(message: Uint8Array, fields: Partial<RaftClientRequest> = {}): Promise<RaftClientReply> {
    return this.#submitToLeader(this.request(message, fields));
  }

  /** An admin request to one server, in process. Rejects with what ends the RPC. */
  async admin(
    serverId: RaftPeerId,
    operation: AdminOperation,
    timeoutMs = 0,
  ): Promise<RaftClientReply> {
    return this.server(serverId).submitAdmin({
      clientId: this.#clientId,
      serverId,
      groupId: this.group.groupId,
      callId: this.#nextCallId++,
      toLeader: true,
      timeoutMs,
      operation,
    });
  }

  /** Asks the state machine of a server, or of the leader as `write` finds it, in process. */
  async read(message: Uint8Array, id?: RaftPeerId): Promise<RaftClientReply> {
    const type: RequestType = {
      kind: 'read',
      preferNonLinearizable: false,
      readAfterWriteConsistent: false,
      dummy: false,
    };
    const request = this.request(message, {}, type);
    if (id === undefined) return this.#submitToLeader(request);
    return this.division(id).submitClientRequest(request);
  }

  #submitToLeader(request: RaftClientRequest): Promise<RaftClientReply> {
    return eventually('a leader answers', async () => {
      const leader = await this.waitForLeader();
      const reply = await leader.submitClientRequest(request);
      return !(reply.exception instanceof NotLeaderException) && reply;
    });
  }
}
