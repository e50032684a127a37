import type { Mutant } from './mutant.js';

/** Bugs that show only when members are restored from old copies. */
export const RESTORE_MUTANTS: readonly Mutant[] = [
  {
    title: 'tell leaderships apart by their terms alone',
    consequence: 'a restored majority reuses a term, and its entries pass for the old ones',
    source: 'server/identity/own-lineage.ts',
    from: 'mark: hexOf(random.bytes(MARK_BYTES))',
    to: "mark: ''",
  },
  {
    title: 'compare no committed entries with the leader',
    consequence: 'a member with entries that the leader lacks never stops',
    source: 'server/identity/history-check.ts',
    from: 'return contradiction && describe(contradiction);',
    to: 'return undefined;',
  },
  {
    title: 'support a newer log that contradicts committed entries',
    consequence: 'a member of the other history wins an election',
    source: 'server/identity/history-check.ts',
    from: 'if (!looksNewer) return COMPATIBLE;',
    to: 'return COMPATIBLE;',
  },
  {
    title: 'forget the lineage at a restart',
    consequence: 'a snapshot of the other history replaces committed entries',
    source: 'server/division/division-components.ts',
    from: 'storedLineage: opened.lineage,',
    to: 'storedLineage: undefined,',
  },
  {
    title: 'forget the commit index where the log does not record it',
    consequence: 'the leader of the other history truncates committed entries',
    source: 'server/identity/own-lineage.ts',
    from: 'deps.engine.termAt(index) === term ? index : -1',
    to: '-1',
  },
  {
    title: 'start a member that has stopped for its history',
    consequence: 'it serves stale reads of the other history, and may win an election',
    source: 'server/division/division-open.ts',
    from: 'if (stopped !== undefined) throw stopped;',
    to: '',
  },
];
