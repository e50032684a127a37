/** A standby never drops a version under compliance retention (spec: O-207). */
import { numberOfKey, textOfKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Reader } from '../../db/types.js';
import { withNextStep } from '../../model/errors.js';
import { EVERY_ROW } from '../../om/site/carried.js';
import { STAGED } from '../../om/state/site-tables.js';
import {
  BUCKETS,
  type Bucket,
  childKey,
  groupKey,
  HISTORY,
  historyKey,
  ID_LENGTH,
  IMPORTED_IDS,
  KEYS,
  type KeyRow,
  nameInGroup,
} from '../../om/state/tables.js';
import { nameRows } from '../format/key-names.js';
import { timeText } from '../format/points.js';
import { flat, pagesOf, type Session, storedPages } from '../session.js';

const retainedUntil = (row: KeyRow | undefined): number =>
  row?.lock?.retention?.mode === 'COMPLIANCE' ? row.lock.retention.untilMs : 0;

/** A row as it will be when the staged ones are applied. */
async function future<Row>(reader: Reader, key: string): Promise<Row | undefined> {
  const staged = await reader.load(STAGED, key);
  return (staged ? staged.row : await reader.load(EVERY_ROW, key)) as Row | undefined;
}

/** Until when the version at this key would be retained afterwards, wherever it is then. */
async function futureRetention(reader: Reader, key: string, row: KeyRow): Promise<number> {
  const rowKey = key.slice(key.indexOf('/') + 1);
  const bucketId = numberOfKey(rowKey);
  const name = textOfKey(
    key.startsWith(KEYS.prefix) ? rowKey.slice(ID_LENGTH) : nameInGroup(rowKey),
  );
  // The repair of an import gives versions new ids.
  const alias = row.importedId && IMPORTED_IDS.prefix + groupKey(bucketId, name) + row.importedId;
  const id = alias ? await future<number>(reader, alias) : row.id;
  if (id === undefined) return 0;
  const current = await future<KeyRow>(reader, KEYS.prefix + childKey(bucketId, name));
  if (current?.id === id) return retainedUntil(current);
  return retainedUntil(await future(reader, HISTORY.prefix + historyKey(bucketId, name, id)));
}

async function hasLockedBucket({ host }: Session): Promise<boolean> {
  for await (const [, bucket] of flat(storedPages(host.read, [BUCKETS.prefix]))) {
    if ((bucket as Bucket).objectLock !== undefined) return true;
  }
  return false;
}

export async function checkRetention(session: Session): Promise<void> {
  const { host } = session;
  if (!(await hasLockedBucket(session))) return;
  // A clock that has jumped ahead ends no retention.
  const nowMs = host.isTimeInDoubt() ? 0 : host.now();
  const check = async (reader: Reader, key: string): Promise<void> => {
    const row = (await reader.load(EVERY_ROW, key)) as KeyRow | undefined;
    const untilMs = retainedUntil(row);
    if (!row || untilMs <= nowMs || (await futureRetention(reader, key, row)) >= untilMs) return;
    const [name] = await nameRows([key], (prefixes) => flat(storedPages(host.read, prefixes)));
    const problem =
      `the point would drop or unlock ${name}, which is under compliance retention until ` +
      timeText(untilMs);
    const next =
      'Follow that point with an empty store, or take single objects from it with `site get`. ' +
      '`site promote --as-is` makes this store writable as it is';
    throw withNextStep('PreconditionFailed', problem, next);
  };
  for (const { prefix } of [HISTORY, KEYS]) {
    for await (const page of pagesOf(host.read, STAGED, { prefix })) {
      await host.read((reader) => readEach(page, ([key]) => check(reader, key)));
      await session.step();
    }
  }
}
