/**
 * Walks a tree of folders with several visits at a time, so that every drive has a queue of
 * requests to sort. The newest listing goes on first, which keeps few listings open.
 */

export interface Visited<Item> {
  readonly item?: Item | undefined;
  readonly children?: Listing<Item>;
}

/** A visit that needs much memory returns the rest of its work, which runs beside no other such. */
export type Visit<Item> = () => Promise<Visited<Item> | (() => Promise<Visited<Item>>)>;
export type Listing<Item> = AsyncGenerator<Visit<Item>, void>;

/** With those whose results wait for the caller. */
export const PARALLEL_VISITS = 16;

/** Yields once for each visit, in any order. No read goes on after its end. */
export async function* walkTree<Item>(root: Listing<Item>): AsyncGenerator<Item | undefined> {
  const listings = [root];
  const results: Awaited<ReturnType<Visit<Item>>>[] = [];
  const running = new Set<Promise<void>>();
  const failures: unknown[] = [];
  let wake = (): void => undefined;
  const advance = async (listing: Listing<Item>): Promise<void> => {
    const next = await listing.next();
    if (next.done) return;
    listings.push(listing);
    wake();
    results.push(await next.value());
  };
  const start = (listing: Listing<Item>): void => {
    const task = advance(listing)
      .catch((error) => void failures.push(error))
      .then(() => {
        running.delete(task);
        wake();
      });
    running.add(task);
  };
  try {
    while (failures.length === 0) {
      while (listings.length > 0 && running.size + results.length < PARALLEL_VISITS) {
        start(listings.pop() as Listing<Item>);
      }
      const result = results.shift();
      if (result !== undefined) {
        const { item, children } = typeof result === 'function' ? await result() : result;
        if (children !== undefined) listings.push(children);
        yield item;
      } else if (running.size === 0) {
        return;
      } else {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    }
    throw failures[0];
  } finally {
    await Promise.all(running);
    await Promise.all(listings.map((listing) => listing.return()));
  }
}
