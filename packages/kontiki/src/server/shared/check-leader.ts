import type { RaftEngine } from '../../core/types.js';
import { LeaderSteppingDownException, type RaftException } from '../../protocol/exceptions.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import type { ReplySink } from '../../rpc/ratis/server/handler.js';
import type { Replies } from './replies.js';

/** What `checkLeader` uses of a division. */
export interface LeaderCheckDependencies {
  readonly memberId: string;
  readonly engine: Pick<RaftEngine, 'configuration' | 'leaderCheck' | 'leaderId'>;
  readonly replies: Replies;
  isRunning(): boolean;
}

/** True when this server can serve the request as leader; otherwise replies with the reason. */
export function checkLeader(
  { engine, replies, isRunning, memberId }: LeaderCheckDependencies,
  request: RaftClientRequest,
  readOnly: boolean,
  sink: ReplySink,
): boolean {
  const check = engine.leaderCheck(readOnly);
  if (check === 'ok') return true;
  let error: RaftException;
  if (check === 'notReady') error = replies.notReady();
  else if (check === 'notLeader') {
    error = replies.notLeader(isRunning(), engine.leaderId, engine.configuration);
  } else error = new LeaderSteppingDownException(`${memberId} is stepping down`);
  sink.onReply(replies.exception(request, error));
  return false;
}
