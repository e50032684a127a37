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
 * Runs several servers in one process, with storage in a temporary directory. A test can write to
 * them, stop, kill and restart them, inject network and disk faults, and wait for the results.
 */
export class MiniCluster extends ServersWithRoles {
  /** Changes the membership of the first group. */
  readonly members = new Members(this, (group, peers) => this.setMembers(group, peers));
  readonly #clientId = ClientId.of(this.runtime.random.bytes(16));
  #nextCallId = 1;

  /** Creates a cluster without starting its servers. */
  static async create(options: MiniClusterOptions): Promise<MiniCluster> {
    const cluster = new MiniCluster(options, await ServerSet.makeDirectory());
    await cluster.prepare();
    return cluster;
  }

  /** Creates a cluster and starts all servers. If one fails to start, all are closed. */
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

  /** Builds a request from the cluster's built-in client. The default type is a write. */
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
   * Sends a request over the network to the server that it names, without retries. Rejects if the
   * RPC fails; a request that the server refuses resolves with a reply that holds an exception.
   */
  send(request: RaftClientRequest, timeoutMs = WAIT_MS): Promise<RaftClientReply> {
    const peer = this.peer(request.serverId);
    const tls = this.clientTls;
    return sendRawRequest(request, { peer, transport: this.transport(), tls, timeoutMs });
  }

  /**
   * Submits a write to the leader, in process. If the leader steps down meanwhile, retries at the
   * next leader, which deduplicates the request.
   */
  write(message: Uint8Array, fields: Partial<RaftClientRequest> = {}): Promise<RaftClientReply> {
    return this.#submitToLeader(this.request(message, fields));
  }

  /**
   * Submits an admin request to one server, in process. Rejects with the error that fails the RPC.
   */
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

  /** Queries the given server, in process. Without an id, finds the leader as `write` does. */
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
