import type { RaftOptions } from '../../config/registry.js';
import { NotLeaderException } from '../../protocol/exceptions.js';
import type { AdminOperation, RaftClientReply } from '../../protocol/requests.js';
import { eventually } from '../eventually.js';
import type { MiniCluster } from '../mini-cluster.js';

/**
 * Settings for a stable leader: the first election is quick, and no follower times out on a busy
 * machine.
 */
export const LASTING_LEADER: RaftOptions = {
  'raft.server.rpc.first-election.timeout.min': 150,
  'raft.server.rpc.first-election.timeout.max': 300,
  'raft.server.rpc.timeout.min': 2_000,
  'raft.server.rpc.timeout.max': 4_000,
  'raft.server.leaderelection.leader.step-down.wait-time': 60_000,
};

/** Sends an admin request to the leader, and retries at the next leader if it steps down. */
export function adminAtLeader(
  cluster: MiniCluster,
  operation: AdminOperation,
  timeoutMs = 0,
): Promise<RaftClientReply> {
  return eventually('a leader answers', async () => {
    const leader = await cluster.waitForLeader();
    const reply = await cluster.admin(cluster.idOf(leader), operation, timeoutMs);
    return !(reply.exception instanceof NotLeaderException) && reply;
  });
}
