import type { RaftEngine } from '../../core/types.js';
import { allPeers } from '../../protocol/configuration.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { createPeer, type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import type { LogInfo, RoleInfo } from '../../protocol/requests.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { RaftLog } from '../../storage/types.js';

/** What the functions of this file use of a division. */
export interface RoleInfoDependencies {
  readonly selfId: RaftPeerId;
  readonly stateMachine: StateMachine;
  readonly log: Pick<RaftLog, 'lastTermIndex'>;
  readonly engine: Pick<
    RaftEngine,
    | 'appliedIndex'
    | 'commitIndex'
    | 'configuration'
    | 'currentTerm'
    | 'followerTimer'
    | 'followers'
    | 'leaderId'
    | 'noLeaderSinceMs'
    | 'role'
    | 'roleSinceMs'
    | 'termAt'
  >;
  nowMs(): number;
}

function peerOf(deps: RoleInfoDependencies, id: string): RaftPeer | undefined {
  return allPeers(deps.engine.configuration).find((peer) => peer.id === id);
}

/** Describes a division's role (spec: consensus 1.5). */
export function roleInfoOf(deps: RoleInfoDependencies): RoleInfo {
  const { engine, selfId } = deps;
  const nowMs = deps.nowMs();
  const base = {
    self: peerOf(deps, selfId) ?? createPeer({ id: selfId }),
    role: engine.role,
    roleElapsedMs: Math.floor(nowMs - engine.roleSinceMs),
  };
  if (engine.role === RaftPeerRole.LEADER) {
    const followers = engine.followers(nowMs).map((follower) => ({
      peer: peerOf(deps, follower.peerId),
      lastRpcElapsedMs: Math.floor(follower.lastResponseElapsedMs),
    }));
    return { ...base, leaderInfo: { followers, term: engine.currentTerm } };
  }
  if (engine.role === RaftPeerRole.CANDIDATE) {
    const lastLeaderElapsedMs = Math.floor(nowMs - engine.noLeaderSinceMs);
    return { ...base, candidateInfo: { lastLeaderElapsedMs } };
  }
  const timer = engine.followerTimer(nowMs);
  const { leaderId } = engine;
  const leader = leaderId === undefined ? undefined : peerOf(deps, leaderId);
  return {
    ...base,
    followerInfo: {
      leader: { peer: leader, lastRpcElapsedMs: Math.floor(timer?.elapsedMs ?? 0) },
      outstandingOp: timer?.outstanding ?? 0,
    },
  };
}

/** Describes the positions of a division's log. */
export function logInfoOf(deps: RoleInfoDependencies): LogInfo {
  const { engine, log, stateMachine } = deps;
  const at = (index: number) => {
    const term = engine.termAt(index);
    return term === undefined ? undefined : { term, index };
  };
  return {
    lastSnapshot: stateMachine.getLatestSnapshot()?.termIndex,
    applied: at(engine.appliedIndex),
    committed: at(engine.commitIndex),
    lastEntry: log.lastTermIndex,
  };
}
