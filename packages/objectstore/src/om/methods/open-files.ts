import * as v from 'valibot';
import { numberKey, numberOfKey } from '../../db/keys.js';
import type { OpenFile } from '../../rpc/ozone-api.js';
import { count } from '../../rpc/parse.js';
import { requireBucket } from '../state/buckets.js';
import { countersOf } from '../state/counters.js';
import { OPEN_KEYS } from '../state/tables.js';
import { fields, type SomeQueries } from './method-types.js';
import { name, pageLimit } from './schemas.js';

export const openFileQueries: SomeQueries<'listOpenFiles'> = {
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
        items.push({ ...named, openId: numberOfKey(rowKey), owner, parentId: parentId ?? id });
      }
      return { items, isTruncated: false, total };
    },
  },
};
