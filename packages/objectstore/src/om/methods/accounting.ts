/** What the OM holds, for `fsck`, the console and metrics. */

import * as v from 'valibot';
import { numberKey, numberOfKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import type { BlockId } from '../../model/blocks.js';
import type { OmQueries, OmStatistics } from '../../rpc/api/om-api.js';
import { count } from '../../rpc/control/parse.js';
import type { ResultOf } from '../../rpc/control/service.js';
import type { OmSettings } from '../settings.js';
import { unusedBlocks } from '../state/allocations.js';
import { storeUsageOf } from '../state/buckets.js';
import { countersOf } from '../state/counters.js';
import { MAX_BLOCK_PAGE_ITEMS, MAX_COUNTS } from '../state/limits.js';
import { BLOCKS, type BlockRow, FROZEN, ID_LENGTH, LEASES, pairKey } from '../state/tables.js';
import { listKeyBlocks } from './key-blocks.js';
import { fields, type SomeQueries } from './method-types.js';
import { between, bucketRef, listOf } from './schemas.js';

type ListedBlock = ResultOf<OmQueries, 'listBlocks'>['items'][number];

export const accountingQueries: SomeQueries<'listBlocks' | 'listUsedContainers' | 'listKeyBlocks'> =
  {
    listBlocks: {
      parse: fields({
        containerId: v.optional(count),
        after: v.optional(v.object({ containerId: count, localId: count })),
        limit: between(0, MAX_BLOCK_PAGE_ITEMS),
      }),
      async run(reader, { containerId, after = { containerId: 0, localId: 0 }, limit }) {
        const prefix = containerId === undefined ? '' : numberKey(containerId);
        const from = `${pairKey(after.containerId, after.localId)}\0`;
        const rows = await reader.scan(BLOCKS, { prefix, from }).take(limit + 1);
        const leased = await leasedBlocks(reader, containerId, after, limit + 1);
        const blocks = [...rows.map(([key, row]) => listedBlock(key, row)), ...leased].sort(
          compare,
        );
        return { items: blocks.slice(0, limit), isTruncated: blocks.length > limit };
      },
    },
    listUsedContainers: {
      parse: fields({ after: count, limit: between(1, MAX_BLOCK_PAGE_ITEMS) }),
      async run(reader, { after, limit }) {
        const cursor = reader.scan(BLOCKS, { from: numberKey(after + 1) });
        const items: number[] = [];
        for (let entry = await cursor.next(); entry !== undefined; entry = await cursor.next()) {
          const { containerId, state, isLost } = listedBlock(...entry);
          if (state !== 'used' || isLost) continue;
          if (items.push(containerId) === limit) return { items, isTruncated: true };
          cursor.seek(numberKey(containerId + 1));
        }
        return { items, isTruncated: false };
      },
    },
    listKeyBlocks: {
      parse: fields({
        ...bucketRef,
        containerIds: v.optional(listOf(count, MAX_BLOCK_PAGE_ITEMS)),
        after: v.optional(
          v.object({
            key: v.string(),
            id: count,
            saved: v.optional(v.string()),
            upload: v.optional(v.string()),
          }),
        ),
        limit: between(1, MAX_BLOCK_PAGE_ITEMS),
      }),
      run: listKeyBlocks,
    },
  };

export function statisticsQuery({ abandonedUploadMs }: OmSettings): SomeQueries<'getStatistics'> {
  const expiry = abandonedUploadMs ? { abandonedUploadMs } : {};
  return {
    getStatistics: { parse: fields({}), run: (reader) => ({ ...statisticsOf(reader), ...expiry }) },
  };
}

export function statisticsOf(reader: Pick<Reader, 'get'>): OmStatistics {
  const { volumes, buckets, openKeys, leases, multipartUploads, freedBlocks, garbage } =
    countersOf(reader);
  const { keys, bytes: usedBytes } = storeUsageOf(reader);
  const pendingDeletions = freedBlocks + garbage;
  return {
    volumes,
    buckets,
    keys,
    usedBytes,
    openKeys,
    leases,
    multipartUploads,
    pendingDeletions,
    ...(reader.get(FROZEN, '') && { isFrozen: true }),
  };
}

function listedBlock(key: string, row: BlockRow): ListedBlock {
  const id = { containerId: numberOfKey(key), localId: numberOfKey(key, ID_LENGTH) };
  if (row === 'freed') return { ...id, state: 'deleting' };
  if ('openId' in row) return { ...id, state: 'allocated' };
  return { ...id, state: 'used', length: row[0], ...(row[2] && { isLost: true }) };
}

/** At least the first `limit`, if there are that many. */
async function leasedBlocks(
  reader: Reader,
  onlyContainerId: number | undefined,
  after: BlockId,
  limit: number,
): Promise<ListedBlock[]> {
  const leases = (await reader.scan(LEASES).take(MAX_COUNTS.leases))
    .map(([, lease]) => ({ ...lease, localId: lease.firstLocalId + lease.count - 1 }))
    .filter((last) => (onlyContainerId ?? last.containerId) === last.containerId)
    .filter((last) => compare(last, after) > 0)
    .sort(compare);
  const blocks: ListedBlock[] = [];
  for (const lease of leases) {
    if (blocks.length >= limit) break;
    for (const [containerId, localId] of unusedBlocks(lease)) {
      const block = { containerId, localId, state: 'allocated' } as const;
      if (compare(block, after) > 0) blocks.push(block);
    }
  }
  return blocks;
}

function compare(a: BlockId, b: BlockId): number {
  return a.containerId - b.containerId || a.localId - b.localId;
}
