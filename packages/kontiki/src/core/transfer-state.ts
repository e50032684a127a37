import type { RaftPeerId } from '../protocol/ids.js';
import type { EngineCommand } from './commands.js';

/**
 * A pending leadership transfer (spec: consensus 2.9). It outlives the leadership, because its
 * result is known only when the next leader is.
 */
export interface Transfer {
  /** Above 0. */
  readonly id: number;
  readonly target: RaftPeerId;
  /** The requests that wait for the result. */
  readonly requestIds: number[];
  /** The leader chose the target itself; no client asked for it. */
  isYield: boolean;
  deadlineMs: number;
  /** TimeoutNow was sent to the target. */
  isAsked: boolean;
}

interface TransferHolder {
  readonly selfId: RaftPeerId;
  transfer: Transfer | undefined;
  emit(command: EngineCommand): void;
}

/** A leader is known: the transfer succeeded if it is the target (spec: consensus 2.9 step 5). */
export function settleTransfer(s: TransferHolder, leaderId: RaftPeerId): void {
  const { transfer } = s;
  if (transfer === undefined) return;
  if (leaderId !== transfer.target) {
    failTransfer(s, `${leaderId} became the leader`);
    return;
  }
  s.transfer = undefined;
  for (const requestId of transfer.requestIds) s.emit({ kind: 'transferDone', requestId });
}

export function failTransfer(s: TransferHolder, reason: string): void {
  const { transfer } = s;
  if (transfer === undefined) return;
  s.transfer = undefined;
  const message = `${s.selfId}: failed to transfer leadership to ${transfer.target}: ${reason}`;
  for (const requestId of transfer.requestIds) {
    s.emit({ kind: 'transferFailed', requestId, failure: { kind: 'refused', message } });
  }
}
