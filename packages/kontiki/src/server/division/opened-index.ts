import { INVALID_INDEX } from '../../protocol/term-index.js';
import type { StateMachine } from '../../statemachine/types.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import type { RaftLog, RaftStorage } from '../../storage/types.js';

/**
 * The last entry in the state that `initialize` has opened. A database may be ahead of the latest
 * snapshot. An entry is durable in the log before it is applied, so the log must have that one:
 * otherwise the two do not belong together, and this throws StorageCorruptedError.
 */
export function openedIndexOf(
  machine: StateMachine,
  log: Pick<RaftLog, 'termAt'>,
  { rootDirectory }: Pick<RaftStorage, 'rootDirectory'>,
): number {
  const snapshotIndex = machine.getLatestSnapshot()?.termIndex.index ?? INVALID_INDEX;
  const { term, index } = machine.lastAppliedTermIndex;
  if (index <= snapshotIndex) return snapshotIndex;
  if (log.termAt(index) === term) return index;
  throw new StorageCorruptedError(
    rootDirectory,
    undefined,
    `the state machine has applied entry ${index} of term ${term}, which is not in this log. ` +
      'Start with the state that belongs to this directory, or with an empty one',
  );
}
