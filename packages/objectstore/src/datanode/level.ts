/**
 * The block index records the level of the store, so that the datanode knows which formats it may
 * write: ask `levelOf(environment.index)`. The same transaction makes that level the version of the
 * index, which an earlier release refuses (spec: O-94b). Rows are flushed in order, but anything
 * else that relies on a new format must wait for a flush of the index.
 */
import type { Database } from '../db/database.js';
import { noteLevel } from '../db/format.js';

/** Below this level the index records none, and `levelOf` gives 1. */
const FIRST_RECORDED_LEVEL = 4;

/** The level never falls. */
export function raiseLevel(index: Database, level: number): void {
  if (level >= FIRST_RECORDED_LEVEL) index.write((tx) => noteLevel(tx, level));
}
