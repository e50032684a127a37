import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { commands } from './commands.js';
import { containerMoves } from './container-moves.js';
import { copiedPoints } from './copied-points.js';
import { countedReplicas } from './counted-replicas.js';
import { fencedDrafts } from './drafts.js';
import { acknowledgedBlocks, heartbeats, identities } from './durable-promises.js';
import { equalCopies } from './equal-copies.js';
import { awaitedLogs, databases, diskMarks, renames, rowsBeforeFiles } from './file-order.js';
import { flushes } from './flushes.js';
import { compactions, folders } from './folders.js';
import { foreignDrives } from './foreign-drives.js';
import { abandonedHosts } from './hosts.js';
import { backups, freezes, frozenBackups, repairs } from './incidents.js';
import { independentBackups } from './independent-backups.js';
import { indexOrder } from './index-order.js';
import { inlineBytes } from './inline-bytes.js';
import { keptBlocks } from './kept-blocks.js';
import { keptLookups } from './kept-lookups.js';
import { keyGroups } from './key-groups.js';
import { linearizability } from './linearizability.js';
import { committedReplies, freshLookups } from './log-order.js';
import { metadataCopies } from './metadata-copies.js';
import { corruptionReports, listeners, nodes } from './nodes.js';
import { oneState } from './one-state.js';
import { orders } from './orders.js';
import { setAsideFiles } from './orphans.js';
import { protectedWrites } from './protected-writes.js';
import { eventQueues, retentions, revisions } from './protections.js';
import { readErrors } from './read-errors.js';
import { readableRows } from './readable-rows.js';
import { reportedCorruption, servedBytes } from './reads.js';
import { reconciledLogs } from './reconciled-logs.js';
import { referenceCounts } from './reference-counts.js';
import { bookkeeping, deletions, removals } from './removals.js';
import { replacedCopies } from './replaced-copies.js';
import { restoredRows } from './restored-rows.js';
import { savedRows } from './saved-rows.js';
import { builds, openShards, spreadShards } from './shards.js';
import { snapshots } from './snapshots.js';
import { stopGate } from './stop-gate.js';
import { stops } from './stops.js';
import { trailers } from './trailers.js';
import { trash } from './trash.js';
import { trueStatus } from './true-status.js';
import { unindexedPieces } from './unindexed-pieces.js';
import { writeOffs } from './write-offs.js';

/** Those that watch a run. What must hold once the faults have ended is in `recovery.ts`. */
export const INVARIANTS: readonly ((run: Run) => Observer)[] = [
  bookkeeping,
  listeners,
  acknowledgedBlocks,
  inlineBytes,
  keyGroups,
  heartbeats,
  identities,
  writeOffs,
  orders,
  indexOrder,
  renames,
  fencedDrafts,
  foreignDrives,
  rowsBeforeFiles,
  diskMarks,
  containerMoves,
  folders,
  compactions,
  builds,
  openShards,
  spreadShards,
  trailers,
  unindexedPieces,
  databases,
  flushes,
  oneState,
  committedReplies,
  metadataCopies,
  replacedCopies,
  equalCopies,
  protectedWrites,
  abandonedHosts,
  reconciledLogs,
  freshLookups,
  keptLookups,
  servedBytes,
  reportedCorruption,
  countedReplicas,
  awaitedLogs,
  commands,
  deletions,
  removals,
  setAsideFiles,
  freezes,
  trash,
  referenceCounts,
  snapshots,
  savedRows,
  retentions,
  eventQueues,
  revisions,
  readErrors,
  repairs,
  keptBlocks,
  backups,
  frozenBackups,
  independentBackups,
  restoredRows,
  readableRows,
  copiedPoints,
  trueStatus,
  stopGate,
  stops,
  nodes,
  corruptionReports,
  linearizability,
];
