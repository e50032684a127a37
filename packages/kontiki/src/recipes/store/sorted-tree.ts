import sortedBtree from 'sorted-btree';

/** The package is CommonJS: its class is one level further down in Node than in Bun. */
export const BTree = sortedBtree.default ?? sortedBtree;

/** Orders keys by UTF-16 code units. */
export function compareKeys(a: string, b: string): number {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}

/** The leading keys for which `wanted` holds, at most `limit`. */
export function firstOf(
  keys: Iterable<string>,
  limit: number,
  wanted: (key: string) => boolean = () => true,
): string[] {
  const found: string[] = [];
  for (const key of keys) {
    if (found.length >= limit || !wanted(key)) break;
    found.push(key);
  }
  return found;
}
