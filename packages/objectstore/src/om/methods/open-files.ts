import * as v from 'valibot';
import { numberKey, numberOfKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { OpenFile } from '../../rpc/api/ozone-api.js';
import { count } from '../../rpc/control/parse.js';
import { requireBucket } from '../state/buckets.js';
import { countersOf } from '../state/counters.js';
import { syncedRowOf } from '../state/synced-rows.js';
import { ALLOCATIONS, OPEN_KEYS, pairKey } from '../state/tables.js';
import { fields, type SomeQueries } from './method-types.js';
import { name, pageLimit } from './schemas.js';

export const openFileQueries: SomeQueries<'listOpenFiles' | 'getRecentContainers'> = {
  getRecentContainers: {
    parse: fields({ openId: count }),
    async run(reader, { openId }) {
      const open = await reader.load(OPEN_KEYS, numberKey(openId));
      if (open?.synced === undefined) return {};
      const numbers = [open.allocations - 2, open.allocations - 1].filter((one) => one >= 0);
      const rows = await readEach(numbers, (one) => reader.load(ALLOCATIONS, pairKey(openId, one)));
      const blocks = rows.flatMap((row) => row ?? []);
      return { containerIds: blocks.map(([containerId]) => containerId) };
    },
  },
  listOpenFiles: {
    parse: fields({
      within: v.optional(v.object({ volume: name, bucket: name, prefix: name })),
      after: v.optional(count),
      limit: pageLimit,
    }),
    async run(reader, { within, after = 0, limit }) {
      const bucketId = within && requireBucket(reader, within).id;
      const total = countersOf(reader).openKeys;
      const cursor = reader.scan(OPEN_KEYS, { from: `${numberKey(after)}\0` });
      const items: OpenFile[] = [];
      for (let entry = await cursor.next(); entry !== undefined; entry = await cursor.next()) {
        const [rowKey, { file, intent, parentId }] = entry;
        if (file === undefined) continue;
        const { bucketId: id, ...named } = file;
        if (within && (id !== bucketId || !file.key.startsWith(within.prefix))) continue;
        if (items.length === limit) return { items, isTruncated: true, total };
        const owner = intent?.owner ?? '';
        const openId = numberOfKey(rowKey);
        const row = await syncedRowOf(reader, openId);
        const synced = row && { syncedBytes: row.size };
        items.push({ ...named, openId, owner, parentId: parentId ?? id, ...synced });
      }
      return { items, isTruncated: false, total };
    },
  },
};
