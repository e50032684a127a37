/** Which rows of the OM travel to another site, and which blocks they name (spec: O-200). */
import type { Table } from '../../db/types.js';
import type * as siteTables from '../state/site-tables.js';
import * as snapshotTables from '../state/snapshot-tables.js';
import * as tables from '../state/tables.js';

type All = typeof tables & typeof snapshotTables;
type TableName = {
  [Name in keyof All]: All[Name] extends Table<unknown> ? Name : never;
}[keyof All];

/**
 * A new table does not compile until it is listed here. A table is `carried` if a store that is
 * made from a copy needs it to answer as this one does. A table is `local` if it describes
 * this cluster's blocks, writers, queues or clock. The tables of {@link siteTables} are all local.
 */
const KINDS: Readonly<Record<TableName, 'carried' | 'local'>> = {
  // The header of each point has the carried fields of this row.
  COUNTERS: 'local',
  USAGE: 'carried',
  STORE_USAGE: 'carried',
  VOLUMES: 'carried',
  BUCKETS: 'carried',
  REVISION: 'local',
  PREFIX_ACLS: 'carried',
  ACCESS_KEYS: 'carried',
  POLICIES: 'carried',
  GROUPS: 'carried',
  PROVIDERS: 'carried',
  FORMER_ACCOUNTS: 'carried',
  NAMED_COUNTS: 'carried',
  KEYRING: 'carried',
  KEYS: 'carried',
  HISTORY: 'carried',
  NULL_VERSIONS: 'carried',
  IMPORTED_IDS: 'carried',
  IMPORTS: 'carried',
  IMPORT_RECORDS: 'carried',
  IMPORT_GAPS: 'carried',
  UPLOADS: 'carried',
  PARTS: 'carried',
  BLOCKS: 'local',
  LISTS: 'carried',
  LIST_PAGES: 'carried',
  LIST_PARTS: 'carried',
  LIST_INDEXES: 'carried',
  PART_PAGES: 'carried',
  INLINE: 'carried',
  INLINE_TOTAL: 'carried',
  FREED: 'local',
  GARBAGE: 'carried',
  OPEN_KEYS: 'local',
  RECOVERING: 'local',
  ALLOCATIONS: 'local',
  RECEIPTS: 'local',
  LEASES: 'local',
  DEADLINES: 'local',
  WEBHOOKS: 'carried',
  QUEUES: 'local',
  EVENTS: 'local',
  FEED: 'local',
  FEED_STATE: 'local',
  TRUSTED_TIME: 'local',
  FROZEN: 'local',
  SWEPT: 'carried',
  SNAPSHOTS: 'carried',
  SNAPSHOT_IDS: 'carried',
  EPOCHS: 'carried',
  SAVED: 'carried',
  PLACES: 'carried',
  SCHEDULES: 'carried',
  RESTORES: 'carried',
  RESTORED: 'carried',
  SNAPSHOT_COUNTS: 'carried',
};

/** All rows of the database, by their whole keys. */
export const EVERY_ROW: Table<unknown> = { prefix: '' };

export const prefixOf = (key: string): string => key.slice(0, key.indexOf('/') + 1);
const ALL: All = { ...tables, ...snapshotTables };

function prefixesOf(kind: 'carried' | 'local'): string[] {
  const names = (Object.keys(KINDS) as TableName[]).filter((name) => KINDS[name] === kind);
  return [...new Set(names.map((name) => prefixOf(ALL[name].prefix)))].sort();
}

/** The prefixes of the carried tables, in the order of their rows. */
export const CARRIED_PREFIXES: readonly string[] = prefixesOf('carried');
export const LOCAL_PREFIXES: readonly string[] = prefixesOf('local');
const CARRIED = new Set(CARRIED_PREFIXES);

/** `key` is the whole key of a row, or the prefix of a table. */
export const isCarried = (key: string): boolean => CARRIED.has(prefixOf(key));

/** The tables whose rows can name blocks. */
export const BLOCK_PREFIXES: readonly string[] = [
  tables.HISTORY.prefix,
  tables.KEYS.prefix,
  tables.LIST_PAGES.prefix,
  tables.PARTS.prefix,
  snapshotTables.SAVED.prefix,
];

/**
 * The same row with each block that it names replaced. A row holds one reference to each of those
 * blocks. A row that names a list of blocks does not name the blocks: the list's pages do.
 */
export function mapBlocks<From = tables.StoredBlock>(
  key: string,
  row: unknown,
  replace: (block: From) => unknown,
): unknown {
  const inData = (holder: unknown): unknown => {
    const data = (holder as { data?: unknown } | undefined)?.data;
    return Array.isArray(data) ? { ...(holder as object), data: replace(data as From) } : holder;
  };
  if (row === undefined) return row;
  switch (prefixOf(key)) {
    case tables.KEYS.prefix:
    case tables.HISTORY.prefix:
    case tables.PARTS.prefix:
      return inData(row);
    case tables.LIST_PAGES.prefix:
      return (row as From[]).map((block) => replace(block));
    case snapshotTables.SAVED.prefix: {
      const saved = row as snapshotTables.SavedRow;
      return saved.row === undefined ? saved : { ...saved, row: inData(saved.row) };
    }
    default:
      return row;
  }
}

export function blocksIn<Block = tables.StoredBlock>(key: string, row: unknown): Block[] {
  const blocks: Block[] = [];
  mapBlocks<Block>(key, row, (block) => blocks.push(block));
  return blocks;
}
