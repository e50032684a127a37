import { loopSize } from '../../common/loop-size.js';
import type { Database } from '../../db/database.js';
import { type ShardOf, shardIdsOf, shardSetOf } from '../../model/pieces.js';
import { CLUSTER, CONTAINERS, PIPELINES, TERM } from './rows.js';

const PAGE_ROWS = loopSize(4096, 2);

/**
 * Changes a copy of the SCM from which a new cluster starts. It is frozen. Its pipelines are
 * closed, since their members may have lost their logs, and every container is compared with the
 * keys, since blocks may have been deleted after the copy was made.
 */
export async function prepareRestoredScm(database: Database): Promise<void> {
  const pipelines = await database.read((reader) =>
    reader.scan(PIPELINES).take(Number.POSITIVE_INFINITY),
  );
  database.write((tx) => {
    const cluster = tx.get(CLUSTER, '') ?? { replicas: 1, nextContainerId: 1, nextLocalId: 1 };
    tx.put(CLUSTER, '', { ...cluster, isFrozen: true });
    // The terms of the new group begin at 1.
    tx.delete(TERM, '');
    for (const [id, row] of pipelines) tx.put(PIPELINES, id, { ...row, state: 'closing' });
  });
  for (let from = ''; ; ) {
    const page = await database.read((reader) => reader.scan(CONTAINERS, { from }).take(PAGE_ROWS));
    database.write((tx) => {
      for (const [key, row] of page) {
        const state = row.state === 'open' ? 'closing' : row.state;
        tx.put(CONTAINERS, key, { ...row, state, needsAudit: true });
      }
    });
    await database.capacity();
    if (page.length < PAGE_ROWS) return;
    from = `${page.at(-1)?.[0]}\0`;
  }
}

/** By the id of each container and of each of its shards: what a datanode's row says of it. */
export async function provenancesIn(
  database: Database,
): Promise<Map<number, { readonly origin: string; readonly shard?: ShardOf }>> {
  const found = new Map<number, { origin: string; shard?: ShardOf }>();
  for await (const page of database.pages(CONTAINERS, { prefix: '' }, PAGE_ROWS)) {
    for (const [, { id, pipelineId: origin, layout }] of page) {
      const shard = layout && { ...shardSetOf(layout), ownerId: id };
      const provenance = { origin, ...(shard && { shard }) };
      for (const one of shard ? shardIdsOf(shard) : [id]) found.set(one, provenance);
    }
  }
  return found;
}
