/** Spares a quick `fsck` the listings of a large container whose totals are right (spec: O-149). */
import { loopSize } from '../../common/loop-size.js';
import { idHashOf } from '../../model/blocks.js';
import { sameShardSet } from '../../model/pieces.js';
import { widthOf } from '../../model/redundancy.js';
import type { OmQueries } from '../../rpc/api/om-api.js';
import type { ContainerStatus } from '../../rpc/api/scm-api.js';

export type Accounted = ReturnType<OmQueries['listBlocks']>['items'][number];

/** Up to so many blocks, a listing costs little more than its call. */
export const FEW_BLOCKS = loopSize(100, 3);

/** The bytes of the blocks, if each part of the container reports just these. */
export function bytesIfAllAgree(
  blocks: readonly Accounted[],
  { state, replicas, shards = [], coding }: ContainerStatus,
  wantedReplicas: number,
): number | undefined {
  const layout = coding?.layout;
  const parts = layout ? new Set(shards.map((one) => one.containerId)).size : replicas.length;
  if (state !== 'closed' || parts < (layout ? widthOf(layout) : wantedReplicas)) return undefined;
  let [idSum, bytes] = [0, 0];
  for (const { localId, length = 0, state, isLost } of blocks) {
    if (state !== 'used' || isLost) return undefined;
    idSum = (idSum + idHashOf(localId)) >>> 0;
    bytes += length;
  }
  const agree = [...replicas, ...shards].every(
    (one) =>
      one.isAlive &&
      one.state === 'closed' &&
      one.isCorrupt !== true &&
      sameShardSet(one.shard, layout) &&
      one.blockCount === blocks.length &&
      one.idSum === idSum &&
      (one.wholeBytes ?? one.usedBytes) === bytes,
  );
  return agree ? bytes : undefined;
}
