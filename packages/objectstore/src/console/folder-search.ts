/** Searches and sorts a folder, which the OM lists only by name. */
import type { ListQuery, ObjectListing, ObjectSummary } from 'kontiki-console';
import { compareNames } from '../client/pages.js';

/** Each page of the result reads this many again, since the console keeps nothing. */
const MAX_ENTRIES = 10_000;
const ENTRIES_PER_CALL = 1000;

export type FolderPage = Omit<ObjectListing, 'bucket'>;
type ReadPage = (prefix: string, cursor: string | undefined, limit: number) => Promise<FolderPage>;
/** A folder has no `object`. */
type Entry = { readonly key: string; readonly object?: ObjectSummary };
type Compare = (a: Entry, b: Entry) => number;

/** Folders have neither a time nor a size, so they come last. */
const by =
  (field: 'modifiedMs' | 'size', sign: 1 | -1): Compare =>
  ({ object: a }, { object: b }) =>
    a && b ? sign * (a[field] - b[field]) : Number(!a) - Number(!b);

const ORDERS: Readonly<Record<NonNullable<ListQuery['order']>, Compare>> = {
  name: (a, b) => compareNames(a.key, b.key),
  nameDescending: (a, b) => compareNames(b.key, a.key),
  newest: by('modifiedMs', -1),
  oldest: by('modifiedMs', 1),
  largest: by('size', -1),
  smallest: by('size', 1),
};

async function scan(read: ReadPage, prefix: string): Promise<[Entry[], isWhole: boolean]> {
  const entries: Entry[] = [];
  let cursor: string | undefined;
  for (let asked = 0; asked < MAX_ENTRIES; asked += ENTRIES_PER_CALL) {
    const { folders, items, next } = await read(prefix, cursor, ENTRIES_PER_CALL);
    entries.push(...folders.map((key) => ({ key })));
    entries.push(...items.map((object) => ({ key: object.key, object })));
    if (next === null) return [entries, true];
    cursor = next;
  }
  return [entries, false];
}

/** The cursor of a page is the number of entries on the pages before it. */
export async function searchFolder(query: ListQuery, read: ReadPage): Promise<FolderPage> {
  const { prefix, search = '', order = 'name', limit } = query;
  let [entries, isWhole] = await scan(read, prefix);
  if (!isWhole && search !== '') {
    // However large the folder is, the OM finds the names that begin with the text.
    const [beginning] = await scan(read, prefix + search);
    entries = [...entries.filter(({ key }) => !key.startsWith(prefix + search)), ...beginning];
  }
  const text = search.toLowerCase();
  const found = entries
    .filter(({ key }) => key.slice(prefix.length).toLowerCase().includes(text))
    .sort(ORDERS[order]);
  const start = Math.max(0, Number.parseInt(query.cursor ?? '', 10) || 0);
  const page = found.slice(start, start + limit);
  return {
    folders: page.flatMap(({ key, object }) => (object ? [] : key)),
    items: page.flatMap(({ object }) => object ?? []),
    next: start + limit < found.length ? `${start + limit}` : null,
    ...(!isWhole && { limitedTo: MAX_ENTRIES }),
  };
}
