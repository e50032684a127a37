import { loopSize } from '../common/loop-size.js';
import type { Page } from '../rpc/api/om-api.js';

export const PAGE_SIZE = loopSize(1000, 4);

/** Yields the items of all pages. `fetch` gets the last item of the previous page. */
export async function* itemsOf<Item>(
  fetch: (last: Item | undefined) => Promise<Page<Item>>,
): AsyncGenerator<Item> {
  for (let last: Item | undefined; ; ) {
    const { items, isTruncated } = await fetch(last);
    yield* items;
    if (!isTruncated) return;
    last = items.at(-1);
  }
}

export async function allPages<Item>(
  fetch: (last: Item | undefined) => Promise<Page<Item>>,
): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of itemsOf(fetch)) all.push(item);
  return all;
}

/** Orders names by their UTF-8 bytes, as the OM does. */
export function compareNames(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
