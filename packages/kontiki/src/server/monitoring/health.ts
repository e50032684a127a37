import type { RaftServer } from '../raft-server.js';

/** How many entries a member may lag behind its leader, after catching up once, and stay ready. */
const LAG_MAX = 10_000;

/** The health of one group, as reported by the health endpoints. */
export interface GroupHealth {
  readonly group: string;
  readonly isReady: boolean;
  /** Why the group is not ready. */
  readonly reason?: string;
}

export interface Health {
  /**
   * False if only a restart can help: the server has closed, or every group has failed. Groups that
   * the server was removed from are ignored, since a restart would not restore its membership.
   */
  readonly isLive: boolean;
  /**
   * The TLS material is usable, and in every group this server is a running member that knows its
   * leader, makes progress, and has applied nearly all that the leader committed.
   */
  readonly isReady: boolean;
  /** Why the server as a whole is not ready. */
  readonly reason?: string;
  readonly groups: readonly GroupHealth[];
}

/** Reports liveness (should the server be restarted?) and readiness (should it get requests?). */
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
  if (division.refusal !== undefined) return division.refusal;
  if (division.stall !== undefined) return `makes no progress: ${division.stall}`;
  if (isLeader) return isLeaderReady ? undefined : 'the leader is not ready yet';
  if (leaderId === undefined) return 'knows no leader';
  // Snapshot transfers and stand-in heartbeats name the leader, but not what it has committed.
  const catchUpIndex = division.firstCommitHeard;
  if (catchUpIndex === undefined) return `does not know yet what ${leaderId} has committed`;
  // No lag is allowed here: a rolling restart stops the next server once this one is ready.
  const missed = catchUpIndex - appliedIndex;
  if (missed > 0) return `lacks ${missed} entries that it missed before its start`;
  if (division.readableIndex < catchUpIndex) return `is comparing its outcomes with ${leaderId}`;
  const leader = division.commitInfos.find(({ server }) => server.id === leaderId);
  const lag = (leader?.commitIndex ?? appliedIndex) - appliedIndex;
  return lag > LAG_MAX ? `is ${lag} entries behind ${leaderId}` : undefined;
}
