import { RaftPeerRole } from '../protocol/peer.js';
import type { VoteRequest } from './messages.js';
import { isCurrentVoter, isListener } from './quorum.js';
import type { CoreState } from './state.js';

/**
 * Whether this leader is sure that the candidate was removed from the group and should shut down
 * (spec: consensus 2.5, 4.5). Its log must hold nothing that this leader lacks, or it might know a
 * later configuration. After fetching a snapshot, it may lack only the configuration entry.
 */
export function wasRemoved(s: CoreState, request: VoteRequest): boolean {
  const conf = s.configurations.current;
  const last = request.candidateLastEntry;
  const isKnown = last !== undefined && last.index <= s.commitIndex && s.log.contains(last);
  return (
    s.role === RaftPeerRole.LEADER &&
    conf.old === undefined &&
    s.commitIndex >= conf.index &&
    !isCurrentVoter(conf, request.candidateId) &&
    !isListener(conf, request.candidateId) &&
    (isKnown || lacksConfiguration(s, request)) &&
    s.leader?.records.has(request.candidateId) !== true
  );
}

/**
 * Whether the candidate's log ends before the leader's configuration entry. A longer log of an
 * older term lacks that entry too, but that counts only for a former member: a new server may hold
 * the joint entry of a leader that died, and has to stay up until the change is retried.
 */
function lacksConfiguration(s: CoreState, request: VoteRequest): boolean {
  const { index } = s.configurations.current;
  const last = request.candidateLastEntry;
  if (last === undefined) return index > 0;
  if (last.index < index) return true;
  return last.term < s.term && s.configurations.wasMember(request.candidateId);
}
