import {
  createGroup,
  createPeer,
  KontikiError,
  type PeerSet,
  RaftClient,
  type RaftPeer,
  RaftPeerRole,
  RetryLimited,
  TimeDuration,
} from 'kontiki';
import { configurationOf, type Survey, statusOf } from 'kontiki/inspect';
import type { GroupAction } from '../api/raft.js';
import { ConsoleError } from '../errors.js';
import type { Connection } from './monitor.js';

const ATTEMPT_MS = 20_000;
const TIMEOUT_MS = 90_000;

/** Changes the surveyed group, and says what was done. */
export async function perform(
  action: GroupAction,
  survey: Survey,
  connection: Connection,
): Promise<string> {
  const peers = survey.members.map(({ peer }) => peer);
  const isMember = peers.some(({ id }) => id === action.member);
  if (isMember === (action.action === 'addMember')) {
    const what = isMember ? 'is a member already' : 'is not a member';
    throw new ConsoleError('Conflict', `${action.member} ${what}. Check the list of members.`);
  }
  const { leader } = statusOf(survey);
  if (leader === null && action.action !== 'snapshot') {
    throw new ConsoleError('Unavailable', 'The group has no leader. See its findings.');
  }
  await using client = RaftClient.create({
    ...connection,
    group: createGroup(survey.groupId, peers),
    ...(leader !== null && { leaderId: leader }),
    retryPolicy: new RetryLimited(3, TimeDuration.ofMs(300)),
  });
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    return await send(client, action, survey, signal);
  } catch (cause) {
    if (signal.aborted) {
      const text = 'The group did not reply in time. The change may still happen: watch its page.';
      throw new ConsoleError('Unavailable', text, { cause });
    }
    if (cause instanceof ConsoleError || !(cause instanceof KontikiError)) throw cause;
    const last = cause.cause instanceof KontikiError ? cause.cause : cause;
    throw new ConsoleError('Conflict', `The change failed: ${last.message}`, { cause });
  }
}

async function send(
  client: RaftClient,
  action: GroupAction,
  survey: Survey,
  signal: AbortSignal,
): Promise<string> {
  const { member } = action;
  const reconfigure = (change: (current: PeerSet) => PeerSet) => {
    const [current, old] = configurationOf(survey);
    if (current === undefined || old !== undefined) {
      throw new ConsoleError('Conflict', 'The members are being changed. Wait until that is done.');
    }
    const { voters: servers, listeners } = change(current);
    if (servers.length === 0) {
      throw new ConsoleError('Conflict', `${member} is the last voter. Add another one first.`);
    }
    const expected = { currentServers: current.voters, currentListeners: current.listeners };
    const wanted = { servers, listeners, mode: 'COMPARE_AND_SET', ...expected } as const;
    return client.admin().setConfiguration(wanted, { signal });
  };
  switch (action.action) {
    case 'transferLeadership':
      await client.admin().transferLeadership(member, ATTEMPT_MS, { signal });
      return `Transferred leadership to ${member}`;
    case 'snapshot': {
      const snapshots = client.snapshotManagement(member);
      const { logIndex } = await snapshots.create(ATTEMPT_MS, { force: true, signal });
      return `${member} has a snapshot at index ${logIndex}`;
    }
    case 'removeMember': {
      const without = (peers: readonly RaftPeer[]) => peers.filter(({ id }) => id !== member);
      await reconfigure((set) => ({
        voters: without(set.voters),
        listeners: without(set.listeners),
      }));
      return `Removed ${member}`;
    }
    case 'addMember': {
      const { address, isListener } = action;
      const startupRole = isListener ? RaftPeerRole.LISTENER : RaftPeerRole.FOLLOWER;
      const peer = createPeer({ id: member, address, startupRole });
      const list = isListener ? 'listeners' : 'voters';
      await reconfigure((set) => ({ ...set, [list]: [...set[list], peer] }));
      return `Added ${member} at ${address}`;
    }
  }
}
