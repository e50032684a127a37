import { CONTAINERS } from '#src/datanode/storage/rows.js';
import { numberKey } from '#src/db/keys.js';
import type { ShardOf } from '#src/model/pieces.js';
import { copiesOf } from '../workload/copies.js';
import type { Block } from '../workload/ledger.js';
import type { Volume } from '../world/volume.js';
import { durableRow } from './index-rows.js';

/**
 * Whether the block's container is coded, and no layout of it has the folders of `k` shards. An
 * earlier folder of a shard that is written off counts only if it has a piece of the block (O-13).
 */
export function hasTooFewShards(block: Block, volumes: readonly Volume[]): boolean {
  const { shards } = block;
  const isOn = (volume: Volume, id: number): boolean =>
    volume.containerNames.includes(`${id}`) &&
    (!durableRow(volume.owner, ['datanode', CONTAINERS], numberKey(id))?.isWrittenOff ||
      copiesOf(block, [volume]).some(({ shardId }) => shardId === id));
  const present = [...shards].filter(([id]) => volumes.some((volume) => isOn(volume, id)));
  const suffices = ({ firstId, k }: ShardOf): boolean =>
    present.filter(([, other]) => other.firstId === firstId).length >= k;
  return shards.size > 0 && !present.some(([, shard]) => suffices(shard));
}
