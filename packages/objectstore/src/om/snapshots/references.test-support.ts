/** Counts the references to blocks and lists anew, and compares them with the stored counts. */

import { numberKey } from '../../db/keys.js';
import type { Entry, Table } from '../../db/types.js';
import { blocksIn } from '../site/carried.js';
import { FETCHED, STAGED } from '../state/site-tables.js';
import { SAVED } from '../state/snapshot-tables.js';
import { BLOCKS, HISTORY, KEYS, LIST_PAGES, LISTS, PARTS, pairKey } from '../state/tables.js';

export const COUNTED_TABLES = [
  KEYS,
  HISTORY,
  PARTS,
  SAVED,
  LIST_PAGES,
  LISTS,
  BLOCKS,
  STAGED,
  FETCHED,
] as const;

/** For each block and list whose count is wrong: the references in these rows, less its count. */
export function uncountedReferences(
  rowsOf: <Row>(table: Table<Row>) => readonly Entry<Row>[],
): Map<string, number> {
  const contents = [
    ...[...rowsOf(KEYS), ...rowsOf(HISTORY), ...rowsOf(PARTS)].map(([, row]) => row.data),
    ...rowsOf(SAVED).map(([, saved]) => saved.row?.data),
    ...rowsOf(LIST_PAGES).flatMap(([, blocks]) => blocks),
    ...rowsOf(STAGED).flatMap(([key, { row }]) => blocksIn(key, row)),
    ...rowsOf(FETCHED).map(([, block]) => block),
  ];
  const counted = new Map<string, number>();
  for (const content of contents) {
    if (content === undefined) continue;
    const key = typeof content === 'number' ? numberKey(content) : pairKey(content[0], content[1]);
    counted.set(key, (counted.get(key) ?? 0) + 1);
  }
  const stored = new Map(rowsOf(LISTS).map(([key, { references }]) => [key, references]));
  for (const [key, row] of rowsOf(BLOCKS)) if (Array.isArray(row)) stored.set(key, row[1]);
  const wrong = new Map<string, number>();
  for (const key of new Set([...counted.keys(), ...stored.keys()])) {
    const [real, said] = [counted.get(key) ?? 0, stored.get(key) ?? 0];
    if (real !== said) wrong.set(key, real - said);
  }
  return wrong;
}
