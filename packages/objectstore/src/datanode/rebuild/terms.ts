/** What one rebuild may conclude from the lists of its sources. Pure. */
import { chunksAgree } from '../../model/checksums.js';
import type { DatanodeCommand } from '../../rpc/api/heartbeat-api.js';
import type { Block, ContainerRow } from '../storage/rows.js';
import type { SourceLists, Supply } from './source-lists.js';

/**
 * `syncContainer` follows one closed replica, which the SCM has chosen as the latest.
 * `buildContainer` takes the union of all replicas and shards, none of which is known to have every
 * block.
 */
export type RebuildOrder = Extract<DatanodeCommand, { kind: 'syncContainer' | 'buildContainer' }>;

export interface Terms {
  /** The list has every acknowledged block, so an unreadable block that it lacks is no loss. */
  readonly isListComplete: boolean;
  /** The container's own blocks are read too, so that it counts as verified afterwards. */
  readonly verifies: boolean;
  /** The SCM can send every deletion again that the container or its sources lack. */
  readonly canReplay: boolean;
  /** It cannot, and the container has applied more: a block that it lacks was deleted. */
  readonly isAhead: boolean;
  /** It cannot, and the source is ahead: an unlisted block up to this commit was deleted. */
  readonly deletedUpTo: number;
  /** What the container reports when it is done. */
  readonly commitSequenceId: number;
}

export const isListComplete = (order: RebuildOrder): boolean =>
  order.kind === 'syncContainer' && order.isForced !== true;

export function termsOf(
  order: RebuildOrder,
  own: ContainerRow,
  lists: Pick<SourceLists, 'commitSequenceId' | 'deletionSequence'>,
): Terms {
  const isSync = order.kind === 'syncContainer';
  const lead = own.deletionSequence - lists.deletionSequence;
  const earliest = own.blockCount > 0 && lead < 0 ? own.deletionSequence : lists.deletionSequence;
  // Release 0.1.0, which had no shards, dropped deletions once the running replicas had applied
  // them.
  const canReplay = !isSync || earliest >= (order.keptAfter ?? Number.POSITIVE_INFINITY);
  return {
    isListComplete: isListComplete(order),
    verifies: isSync || own.state === 'copying' || own.isCorrupt === true,
    canReplay,
    isAhead: !canReplay && own.state === 'closed' && lead > 0,
    deletedUpTo: !canReplay && lead < 0 ? lists.commitSequenceId : -1,
    commitSequenceId: Math.max(lists.commitSequenceId, isSync ? 0 : own.commitSequenceId),
  };
}

/**
 * How the container's block relates to the listed one. A replica that was sealed early may have the
 * start of a block, or an end that was never committed. Two histories may give one id to two
 * blocks.
 */
export function compare(
  own: Block,
  { block, chunks }: Supply,
): 'same' | 'shorter' | 'longer' | 'other' {
  if (own.whole !== undefined) {
    return own.whole.length === block.length && own.whole.digest === block.digest
      ? 'same'
      : 'other';
  }
  if (!chunksAgree(own.chunks, chunks)) return 'other';
  if (own.length === block.length) return 'same';
  return own.length < block.length ? 'shorter' : 'longer';
}
