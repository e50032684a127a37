/** The main thread's side of a gateway thread's lookups (spec: O-115). */
import { type RowStamps, StampedRead } from '../../db/row-stamps.js';
import type { OmQueries, ReadOptions } from '../../rpc/api/om-api.js';
import type { ControlHandler } from '../../rpc/control/control-protocol.js';
import type { ResultOf } from '../../rpc/control/service.js';
import type { PlacedBlock } from '../../rpc/datanode/local-blocks.js';
import type { DatanodeRole } from '../../rpc/role.js';
import type { StampedLookup, ThreadLookup } from './protocol.js';
import { KEPT_BLOCK_BYTES } from './thread-reads.js';

type Found = ResultOf<OmQueries, 'lookup'>;

export interface LookupHost {
  readonly dispatch: ControlHandler;
  readonly omStamps: RowStamps;
  datanode(): { readonly reads: Pick<DatanodeRole['reads'], 'placesOf'> } | undefined;
}

/**
 * An ordinary lookup at this node's member of the OM, with what the thread needs to keep it. The
 * thread has parsed `args`.
 */
export async function lookUpFor(
  host: LookupHost,
  { args, isToKeep }: ThreadLookup,
): Promise<StampedLookup> {
  const read = isToKeep ? new StampedRead(host.omStamps) : undefined;
  const request = {
    service: 'om',
    method: 'lookup',
    requestId: '',
    args,
    onRead: read?.onRead,
    isParsed: true,
  } as const;
  const result = (await host.dispatch(request)) as Found;
  // A synced file grows on the datanodes, without a change of its rows (spec: O-61).
  if (result.key?.openId !== undefined) return { result, seen: undefined, places: undefined };
  return { result, seen: read?.seen, places: await placesFor(host, result, args as ReadOptions) };
}

/** The places of a small object that is about to be read whole. They save the thread a call. */
function placesFor(
  host: LookupHost,
  { key }: Found,
  { select }: ReadOptions,
): Promise<readonly PlacedBlock[]> | undefined {
  const block = key?.blocks.length === 1 ? key.blocks[0] : undefined;
  if (block === undefined || block.inline !== undefined) return undefined;
  const isWhole = select?.start === undefined && select?.suffix === undefined;
  if (!isWhole || block.length > KEPT_BLOCK_BYTES) return undefined;
  return host.datanode()?.reads.placesOf(block);
}
