import * as v from 'valibot';
import { endOfLinks, noteRevision } from '../state/buckets.js';
import { checkName } from '../state/limits.js';
import { brokenLink } from '../state/links.js';
import { BUCKETS, childKey } from '../state/tables.js';
import { admitBucket } from './buckets.js';
import { fields, type SomeCommands } from './method-types.js';
import { name, owner, pairs } from './schemas.js';

const bucketName = { volume: name, bucket: name };

export const linkCommands: SomeCommands<'createLink'> = {
  createLink: {
    since: 2,
    parse: fields({
      ...bucketName,
      source: v.object(bucketName),
      owner,
      metadata: v.optional(pairs),
    }),
    async apply(tx, { volume, bucket: name, source, owner, metadata = [] }, { timeMs, level }) {
      checkName('volume', source.volume);
      checkName('bucket', source.bucket);
      const place = await admitBucket(tx, { volume, bucket: name }, level);
      // The layout is shown only while the link leads nowhere.
      const own = { volume, name, owner, metadata, createdMs: timeMs, source };
      const link = { ...place, ...own, layout: 'directories' } as const;
      tx.put(BUCKETS, childKey(link.volumeId, name), link);
      const end = endOfLinks(tx, link);
      if (end.kind === 'too-long') throw brokenLink(link, end);
      noteRevision(tx);
      return {};
    },
  },
};
