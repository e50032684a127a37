/** Names the keys that snapshots hold, for `fsck`. */
import { numberKey, numberOfKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { snapshotPrefix } from '../../model/snapshots.js';
import { EPOCHS, SAVED } from '../state/snapshot-tables.js';
import { type Bucket, ID_LENGTH, type KeyRow } from '../state/tables.js';
import { allSnapshots } from './catalog.js';
import { Names } from './difference.js';
import { SnapshotReader } from './view.js';

export interface HeldRow {
  /** Where in `SAVED` it is. */
  readonly position: string;
  readonly row: KeyRow | undefined;
  /** Its path in the newest snapshot that has it. Undefined if it only waits to be freed. */
  name(): Promise<string | undefined>;
}

/** The saved rows of a bucket that follow the position `after`. */
export async function* heldRows(reader: Reader, bucket: Bucket, after: string) {
  const snapshots = (await allSnapshots(reader, bucket)).sort((a, b) => a.id - b.id);
  const cursor = reader.scan(SAVED, { prefix: numberKey(bucket.id), from: `${after}\0` });
  for (let entry = await cursor.next(); entry !== undefined; entry = await cursor.next()) {
    const [position, { row }] = entry;
    const name = async (): Promise<string | undefined> => {
      const epoch = numberOfKey(position, ID_LENGTH);
      const rowKey = position.slice(2 * ID_LENGTH);
      const previous = (await reader.load(EPOCHS, rowKey))?.findLast((one) => one < epoch) ?? 0;
      const snapshot = snapshots.findLast(({ id }) => id > previous && id <= epoch);
      if (snapshot === undefined) return undefined;
      const names = new Names(new SnapshotReader(reader, bucket.id, snapshot.id), bucket);
      return snapshotPrefix(snapshot.name) + ((await names.at(rowKey))?.key ?? '');
    };
    yield { position, row, name } satisfies HeldRow;
  }
}
