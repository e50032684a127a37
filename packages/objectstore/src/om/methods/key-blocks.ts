/** Lists the blocks of a bucket by what uses them, so that `fsck` can name what is lost. */
import { numberKey, textOfKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import type { OmQueries } from '../../rpc/api/om-api.js';
import type { ArgsOf, ResultOf } from '../../rpc/control/service.js';
import { heldRows } from '../snapshots/held-keys.js';
import { requireBucket } from '../state/buckets.js';
import { blocksOf } from '../state/content.js';
import { MAX_BLOCK_PAGE_ITEMS } from '../state/limits.js';
import { versionSource } from '../state/sources.js';
import { type Bucket, type KeyRow, PARTS, pairKey, UPLOADS } from '../state/tables.js';
import { versionIdOf } from '../state/versions.js';

type KeyBlocks = ResultOf<OmQueries, 'listKeyBlocks'>;
type Name = Omit<KeyBlocks['items'][number], 'blocks'> | undefined;
type Position = NonNullable<KeyBlocks['next']>;

/** A version of a key, or a part of an unfinished upload. */
interface User {
  readonly position: Position;
  readonly data: KeyRow['data'];
  /** Undefined if it only waits to be freed. */
  name(): Name | Promise<Name>;
}

export async function listKeyBlocks(
  reader: Reader,
  args: ArgsOf<OmQueries, 'listKeyBlocks'>,
): Promise<KeyBlocks> {
  const wanted = args.containerIds && new Set(args.containerIds);
  const items: KeyBlocks['items'][number][] = [];
  let examined = 0;
  let blockCount = 0;
  for await (const user of usersOf(reader, requireBucket(reader, args), args.after)) {
    const all = await blocksOf(reader, user.data);
    const blocks = all
      .filter(([containerId]) => wanted?.has(containerId) ?? true)
      .map(([containerId, localId]) => ({ containerId, localId }));
    const name = blocks.length > 0 ? await user.name() : undefined;
    if (name !== undefined) items.push({ ...name, blocks });
    blockCount += all.length;
    const isFull = ++examined === args.limit || blockCount >= MAX_BLOCK_PAGE_ITEMS;
    if (isFull) return { items, next: user.position };
  }
  return { items };
}

async function* usersOf(reader: Reader, bucket: Bucket, after?: Position): AsyncGenerator<User> {
  const { saved, upload } = after ?? {};
  if (saved === undefined && upload === undefined) {
    const source = await versionSource(reader, bucket, '', after);
    for (let entry = await source.next(); entry !== undefined; entry = await source.next()) {
      const key = textOfKey(entry.name);
      const { row } = entry;
      const name = () => ({ key, versionId: versionIdOf(row) });
      yield { position: { key, id: row.id }, data: row.data, name };
    }
  }
  if (upload === undefined && bucket.snapshotCount) {
    for await (const { position, row, name: path } of heldRows(reader, bucket, saved ?? '')) {
      const name = async () => {
        const key = await path();
        return row && key !== undefined ? { key, versionId: versionIdOf(row) } : undefined;
      };
      yield { position: { key: '', id: 0, saved: position }, data: row?.data, name };
    }
  }
  yield* partsOf(reader, bucket, upload === undefined ? undefined : after);
}

/** A position has the row key of an upload, and the number of a part. Each upload begins with 0. */
async function* partsOf(reader: Reader, bucket: Bucket, after?: Position): AsyncGenerator<User> {
  const uploads = reader.scan(UPLOADS, { prefix: numberKey(bucket.id), from: after?.upload ?? '' });
  for (let entry = await uploads.next(); entry !== undefined; entry = await uploads.next()) {
    const [upload, { id, info }] = entry;
    const last = upload === after?.upload ? after.id : undefined;
    // Uploads without parts count toward the size of a page too.
    const position = { key: '', id: 0, upload };
    if (last === undefined) yield { position, data: undefined, name: () => undefined };
    const parts = reader.scan(PARTS, { prefix: numberKey(id), from: pairKey(id, (last ?? 0) + 1) });
    for (let part = await parts.next(); part !== undefined; part = await parts.next()) {
      const { partNumber } = part[1].info;
      const { data } = part[1];
      const { key, uploadId } = info;
      const name = () => ({ key, versionId: 'null', part: { uploadId, partNumber } });
      yield { position: { ...position, id: partNumber }, data, name };
    }
  }
}
