/** What the files of a copy hold. All but the packs hold deflated JSON. */
import type { CarriedCounters, Place, PointRef } from '../../om/state/site-tables.js';
import type { LackingObjects, SiteSettings } from '../../rpc/api/site-api.js';
import type { FileList } from './file-table.js';
import { idAfter } from './names.js';

/** The version of the layout of the files. The rows in them have the version of their level. */
export const COPY_VERSION = 1;

/**
 * A longer block is split into pieces of this size, in packs with consecutive numbers. An encrypted
 * block of 16 MiB fits into one.
 */
export const PIECE_BYTES = 17 * 1024 * 1024;

export interface HistoryFile {
  readonly createdMs: number;
  /** The point from which its store was made. */
  readonly origin?: PointRef | undefined;
  /** The store of this history gives out only ids above this one. */
  readonly firstId: number;
}

export type RowsFile = readonly [id: string, firstKey: string, lastKey: string];

export interface PointHeader {
  readonly version: number;
  /** The level of the OM that has written the rows. */
  readonly level: number;
  /** The point has every write that was acknowledged before this time. */
  readonly timeMs: number;
  /** The entry of the writer's log that it was taken at. */
  readonly index: number;
  readonly rows: number;
  readonly files: readonly RowsFile[];
  /** The prefixes of the tables that have rows in those files. */
  readonly tables: readonly string[];
  /** The packs that those rows name. */
  readonly packs: FileList;
  /** Of a base: those of its packs that are less than half in use. The next base replaces them. */
  readonly sparsePacks?: FileList | undefined;
  readonly counters: CarriedCounters;
  readonly settings: SiteSettings;
  readonly lacking?: LackingObjects | undefined;
}

/** The whole key of a row, and the row. A key alone is a deletion. */
export type Row = readonly [key: string, row?: unknown];

/**
 * Stands for a block in a row, which uses its first `length` bytes. A `lacking` block could not be
 * read for this point. A `lost` block is one whose loss the operator had recorded.
 */
export type CopiedBlock = readonly [length: number, place: Place | 'lacking' | 'lost'];

/** A run of bytes in one pack. */
export interface Piece {
  readonly pack: string;
  readonly start: number;
  readonly end: number;
}

export function piecesOf([, pack, offset, length]: Place): Piece[] {
  if (length <= PIECE_BYTES) return [{ pack, start: offset, end: offset + length }];
  return Array.from({ length: Math.ceil(length / PIECE_BYTES) }, (_, at) => ({
    pack: idAfter(pack, at),
    start: 0,
    end: Math.min(PIECE_BYTES, length - at * PIECE_BYTES),
  }));
}
