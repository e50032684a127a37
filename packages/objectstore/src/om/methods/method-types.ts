import * as v from 'valibot';
import type { Command, Commands, Queries } from '../../db/definition.js';
import type { Cursor } from '../../db/types.js';
import type { OmCommands, OmQueries, Page } from '../../rpc/api/om-api.js';
import { parser } from '../../rpc/control/parse.js';
import type { ArgsOf, ResultOf } from '../../rpc/control/service.js';

export type SomeCommands<Name extends keyof OmCommands> = Commands<Pick<OmCommands, Name>>;
export type SomeQueries<Name extends keyof OmQueries> = Queries<Pick<OmQueries, Name>>;
export type PreparedCommand<Name extends keyof OmCommands, Prepared> = Command<
  ArgsOf<OmCommands, Name>,
  ResultOf<OmCommands, Name>,
  Prepared
>;

/** The `parse` of a method whose argument has these fields. */
export function fields<Args>(entries: v.ObjectEntries): (args: unknown) => Args {
  return parser<Args>(v.object(entries));
}

/** The next `limit` rows for which `itemOf` gives an item. */
export async function pageOf<Row, Item>(
  cursor: Cursor<Row>,
  limit: number,
  itemOf: (row: Row) => Item | undefined | Promise<Item | undefined>,
): Promise<Page<Item>> {
  const items: Item[] = [];
  for (let entry = await cursor.next(); entry !== undefined; entry = await cursor.next()) {
    const item = await itemOf(entry[1]);
    if (item === undefined) continue;
    if (items.length === limit) return { items, isTruncated: true };
    items.push(item);
  }
  return { items, isTruncated: false };
}
