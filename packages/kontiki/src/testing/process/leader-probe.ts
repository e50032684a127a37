import type { RaftClient } from '../../client/index.js';
import { RaftException } from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { MultipleLeadersError } from '../cluster/errors.js';

/** A server that reports itself as leader. */
export interface FoundLeader {
  readonly id: RaftPeerId;
  readonly term: number;
}

/** A frozen server never replies. */
const REPLY_TIMEOUT_MS = 1_000;

/**
 * Asks servers for their role and returns the leader with the highest term, or undefined if there
 * is none. Ignores servers that do not reply. Rejects with MultipleLeadersError if that term has
 * two leaders.
 */
export async function findLeader(
  client: RaftClient,
  ids: readonly RaftPeerId[],
): Promise<FoundLeader | undefined> {
  const answers = await Promise.all(ids.map((id) => roleOf(client, id)));
  const leaders = answers.filter((one) => one !== undefined);
  const term = Math.max(...leaders.map((leader) => leader.term));
  const [leader, ...others] = leaders.filter((one) => one.term === term);
  if (leader === undefined || others.length === 0) return leader;
  throw new MultipleLeadersError(
    term,
    [leader, ...others].map(({ id }) => id),
  );
}

/** Undefined unless the server is leader. */
async function roleOf(client: RaftClient, id: RaftPeerId): Promise<FoundLeader | undefined> {
  const signal = AbortSignal.timeout(REPLY_TIMEOUT_MS);
  try {
    const { role } = await client.groupManagement(id).info(client.groupId, { signal });
    if (role.role !== RaftPeerRole.LEADER || role.leaderInfo === undefined) return undefined;
    return { id, term: role.leaderInfo.term };
  } catch (error) {
    if (signal.aborted || error instanceof RaftException) return undefined;
    throw error;
  }
}
