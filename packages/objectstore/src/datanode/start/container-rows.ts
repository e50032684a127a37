/** Reads the rows of all containers at a start. They stay in memory, so equal values are shared. */
import { loopSize } from '../../common/loop-size.js';
import type { Database } from '../../db/database.js';
import { numberOfKey } from '../../db/keys.js';
import { type ShardOf, sameShardSet } from '../../model/pieces.js';
import { CONTAINERS, type ContainerRow } from '../storage/rows.js';

const PAGE_ROWS = loopSize(1024, 5);

export async function readContainerRows(
  index: Database,
  add: (id: number, row: ContainerRow) => void,
): Promise<void> {
  const names = new Map<string, string>();
  const shared = (name: string): string => {
    if (!names.has(name)) names.set(name, name);
    return names.get(name) as string;
  };
  // The shards of a set have consecutive ids.
  let shard: ShardOf | undefined;
  for await (const page of index.pages(CONTAINERS, { prefix: '' }, PAGE_ROWS)) {
    for (const [key, row] of page) {
      const own: { -readonly [Field in keyof ContainerRow]: ContainerRow[Field] } = row;
      if (shard?.ownerId !== row.shard?.ownerId || !sameShardSet(shard, row.shard))
        shard = row.shard;
      own.shard &&= shard;
      own.diskId = shared(row.diskId);
      own.origin &&= shared(own.origin);
      own.pipelineId &&= shared(own.pipelineId);
      add(numberOfKey(key), own);
    }
  }
}
