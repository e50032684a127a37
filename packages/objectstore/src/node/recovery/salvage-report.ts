/** Tells an operator what a database that was rebuilt row by row has lost. */
import type { DatabaseName } from '../../db/backup-file.js';
import type { Flaw } from '../../db/salvage/combination.js';
import { keyNameIn } from '../../om/index.js';
import type { CombinedDatabase } from './restore-plan.js';
import type { Salvaged } from './salvage.js';

const MAX_NAMED_ROWS = 100;

/** `dropped` are the rows that were readable, and useless without those that are lost. */
export function describeSalvaged(
  database: DatabaseName,
  { path, flaws, gaps }: Salvaged,
  dropped: readonly string[] = [],
): CombinedDatabase {
  const all = new Map<string, Flaw>([...flaws, ...dropped.map((key) => [key, 'missing'] as const)]);
  const counts = { missing: 0, outdated: 0, unproved: 0 };
  const keys: CombinedDatabase['keys'][number][] = [];
  for (const [row, flaw] of all) {
    counts[flaw]++;
    const name = database === 'om' ? keyNameIn(row) : undefined;
    if (name !== undefined && keys.length < MAX_NAMED_ROWS) keys.push({ name, flaw });
  }
  return {
    database,
    path,
    missingRows: counts.missing,
    outdatedRows: counts.outdated,
    unprovedRows: counts.unproved,
    unlistedRanges: gaps.length,
    keys,
  };
}
