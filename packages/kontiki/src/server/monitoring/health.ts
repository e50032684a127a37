import type { RaftServer } from '../raft-server.js';

/** Entries that a member which has caught up once may be behind its leader, and still be ready. */
const LAG_MAX = 10_000;

/** One group, as the health endpoints tell of it. */
export interface GroupHealth {
  readonly group: string;
  readonly isReady: boolean;
  /** What it waits for, or why it failed. */
  readonly reason?: string;
}

export interface Health {
  /**
   * False when only a restart can help: the server closed, or every group has failed. Groups that
   * it was removed from do not count, since a restart would not bring it back.
   */
  readonly isLive: boolean;
  /**
   * The TLS material is usable, and in every group this server is a running member that knows its
   * leader and has applied nearly all that the leader committed.
   */
  readonly isReady: boolean;
  /** Why the server as a whole is not ready. */
  readonly reason?: string;
  readonly groups: readonly GroupHealth[];
}

/** Whether a server is to be restarted, and whether requests are to be sent to it. */
export function healthOf(server: RaftServer): Health {
  const divisions = server.groupIds.flatMap((groupId) => server.findDivision(groupId) ?? []);
  const hosted = divisions.filter(({ hasLeft }) => !hasLeft);
  // Removal from one group must not take a server out of service for its other groups.
  const groups = (hosted.length > 0 ? hosted : divisions).map((division): GroupHealth => {
    const reason = unreadyReason(division, server.id);
    const group = division.groupId.uuid;
    return reason === undefined ? { group, isReady: true } : { group, isReady: false, reason };
  });
  const isLost = hosted.length > 0 && hosted.every(({ failure }) => failure !== undefined);
  const { tlsFault } = server;
  const isServing = server.isStarted && !server.isClosed && tlsFault === undefined;
  return {
    isLive: !server.isClosed && !isLost,
    isReady: isServing && groups.every(({ isReady }) => isReady),
    ...(tlsFault === undefined ? {} : { reason: tlsFault }),
    groups,
  };
}

type Division = NonNullable<ReturnType<RaftServer['findDivision']>>;

function unreadyReason(division: Division, selfId: string): string | undefined {
  const { failure, lifeCycleState, isLeader, isLeaderReady, leaderId, appliedIndex } = division;
  if (division.hasLeft) return 'this server was removed from the group';
  if (failure !== undefined) return `failed: ${failure.message}`;
  if (lifeCycleState !== 'RUNNING') return `is ${lifeCycleState}`;
  if (!division.group.peers.some(({ id }) => id === selfId)) return 'this server is not a member';
  if (isLeader) return isLeaderReady ? undefined : 'the leader is not ready yet';
  if (leaderId === undefined) return 'knows no leader';
  // However few they are: the next server may be stopped as soon as this one is ready.
  const missed = (division.firstCommitHeard ?? appliedIndex) - appliedIndex;
  if (missed > 0) return `lacks ${missed} entries that it missed before its start`;
  const leader = division.commitInfos.find(({ server }) => server.id === leaderId);
  const lag = (leader?.commitIndex ?? appliedIndex) - appliedIndex;
  return lag > LAG_MAX ? `is ${lag} entries behind ${leaderId}` : undefined;
}
