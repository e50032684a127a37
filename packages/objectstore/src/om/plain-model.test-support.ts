/**
 * Listings and differences, computed from whole arrays. The OM's tests and the simulator's model of
 * the namespace compare the store with these, so they must share no code with it.
 */

export interface ListingQuery {
  readonly prefix: string;
  readonly delimiter: string;
  /** Exclusive. */
  readonly after: string;
}

export function compareBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/**
 * All pages of a listing as one: the items, and the common prefixes as strings. Items of one key
 * keep their order. `isLeft` chooses those of the key `after` that an earlier page did not have.
 */
export function listingOf<Item extends { readonly key: string }>(
  items: readonly Item[],
  { prefix, delimiter, after }: ListingQuery,
  isLeft: (item: Item) => boolean = () => false,
): (Item | string)[] {
  const entries: (Item | string)[] = [];
  const matching = items.filter(({ key }) => key.startsWith(prefix));
  for (const item of matching.sort((a, b) => compareBytes(a.key, b.key))) {
    const { key } = item;
    const at = delimiter === '' ? -1 : key.indexOf(delimiter, prefix.length);
    if (at < 0) {
      if (key === after ? isLeft(item) : compareBytes(key, after) > 0) entries.push(item);
      continue;
    }
    const common = key.slice(0, at + delimiter.length);
    if (compareBytes(common, after) > 0 && entries.at(-1) !== common) entries.push(common);
  }
  return entries;
}

/** A current key or a directory. */
export interface Compared {
  readonly key: string;
  /** Above 0. A rename keeps it. */
  readonly id: number;
  readonly isDirectory: boolean;
  /** All that a restore must bring back. */
  readonly facts: string;
}

export type Difference = readonly [
  type: 'create' | 'modify' | 'delete' | 'rename',
  key: string,
  to?: string,
];

/** A place is a name in a directory, so what moves with its directory has not changed. */
export function differenceOf(
  older: readonly Compared[],
  newer: readonly Compared[],
  isTree: boolean,
): Difference[] {
  const placed = (state: readonly Compared[]) =>
    state.map((item) => {
      const slash = isTree ? item.key.lastIndexOf('/') : -1;
      const above = slash < 0 ? undefined : item.key.slice(0, slash);
      const parent = state.find(({ key }) => key === above)?.id ?? 0;
      return { ...item, parent, place: `${parent}/${item.key.slice(slash + 1)}` };
    });
  const olds = placed(older);
  const news = placed(newer);
  const added = new Set(news.filter(({ id }) => !olds.some((old) => old.id === id)));
  const changes: Difference[] = [];
  for (const old of olds) {
    const now = news.find(({ id }) => id === old.id);
    const heir = [...added].find(({ place }) => place === old.place);
    if (now !== undefined) {
      if (now.place !== old.place) changes.push(['rename', old.key, now.key]);
      if (now.facts !== old.facts) changes.push(['modify', now.key]);
    } else if (heir !== undefined && !heir.isDirectory && !old.isDirectory) {
      added.delete(heir);
      if (heir.facts !== old.facts) changes.push(['modify', heir.key]);
    } else if (old.parent === 0 || news.some(({ id }) => id === old.parent)) {
      changes.push(['delete', old.key]);
    }
  }
  return [...changes, ...[...added].map(({ key }): Difference => ['create', key])];
}
