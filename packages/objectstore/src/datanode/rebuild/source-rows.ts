/** Reads the rows of a rebuild's sources, and as few of their trailers as it can. */

import type { Budget } from '../../common/scheduler.js';
import type { NodeRef } from '../../model/blocks.js';
import { keepsChunks, type LocatedShardSet, pieceAt } from '../../model/pieces.js';
import {
  type BlockData,
  type BlockPage,
  Command,
  createRequest,
} from '../../proto/datanode-types.js';
import type { ReadConnections, ReadSource } from '../../rpc/datanode/read-connections.js';
import { listPage } from '../../rpc/datanode/reads.js';
import { wholeOf } from '../storage/rows.js';

export interface SourceAccess {
  readonly connections: ReadConnections;
  readonly throttle: Budget;
  readonly nodeId: string;
  /** Reads this node's own containers without a socket. */
  connect(node: NodeRef): ReadSource;
}

/** A replica, or the shard `id` of a shard set. */
export interface Source {
  readonly node: NodeRef;
  readonly id: number;
  readonly set: LocatedShardSet | undefined;
}

export type Row = readonly [Source, BlockData];

export async function listRows(
  access: SourceAccess,
  { node, id }: Source,
  { localId, ...how }: { localId: number; limit: number; isBrief: boolean },
  signal: AbortSignal,
): Promise<BlockPage> {
  if (node.id === access.nodeId) {
    const request = Object.assign(createRequest(Command.ListBlock, id, localId), how);
    return (await access.connect(node).call(request, signal)).page as BlockPage;
  }
  const from = { containerId: id, localId };
  return await listPage(access.connections, node, from, { ...how, verify: false, signal });
}

/**
 * The brief rows of one block, with the writer's checksums in one row of each version, if any of
 * its pieces still has them. The row of a piece that was deleted meanwhile is left out.
 */
export async function addChecksums(
  access: SourceAccess,
  brief: readonly Row[],
  signal: AbortSignal,
): Promise<Row[]> {
  const rows = new Map(brief);
  for (const [source, { localId, whole }] of brief) {
    const { id, set } = source;
    if (!set || !whole || !keepsChunks(set, pieceAt(set, localId, id - set.firstId))) continue;
    const isKnown = [...rows.values()]
      .map(wholeOf)
      .some((one) => one.chunks && one.length === whole.length && one.digest === whole.digest);
    if (isKnown) continue;
    await access.throttle.take(0, signal);
    const { blocks } = await listRows(
      access,
      source,
      { localId, limit: 1, isBrief: false },
      signal,
    );
    if (blocks[0]?.localId === localId) rows.set(source, blocks[0]);
    else rows.delete(source);
  }
  return [...rows];
}
