/** Opens the log so that it continues the state which the state machine has loaded. */
import { equalTermIndex, type TermIndex } from '../../protocol/term-index.js';
import { DURABLE_STATE } from '../../statemachine/state-directory.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import { type OpenLogOptions, openLog } from '../../storage/index.js';
import {
  readDatabasePosition,
  writeDatabasePosition,
} from '../../storage/meta/database-position-file.js';
import { join } from '../../storage/paths.js';
import type { OpenedLog, RaftStorage } from '../../storage/types.js';

/**
 * A state overrules the log, and its position counts in elections. So the database of another
 * history would replace the data of the whole group: this rejects with StorageCorruptedError then.
 */
export async function openLogOfState(
  state: TermIndex | undefined,
  options: OpenLogOptions & { readonly storage: RaftStorage },
): Promise<OpenedLog> {
  const { fs, storage, logger } = options;
  const directory = storage.currentDirectory;
  const known = storage.hasDatabase && (await readDatabasePosition(fs, directory, logger));
  if (!known || !state || equalTermIndex(state, known))
    return openLogMatchingSnapshot(state, options);
  const opened = await openLog({ ...options, snapshotIndex: Math.min(state.index, known.index) });
  try {
    const logged = opened.log.termAt(state.index);
    const isEarlier = state.index < known.index && state.term <= known.term;
    if (logged === undefined ? !isEarlier : logged !== state.term) {
      throw new StorageCorruptedError(
        join(storage.stateMachineDirectory, DURABLE_STATE),
        undefined,
        `it has entry ${state.index} of term ${state.term}, which is not in this member's log. ` +
          "If it was copied here, put the member's own database back",
      );
    }
    if (!isEarlier) await writeDatabasePosition(fs, directory, state, logger);
    return opened;
  } catch (error) {
    await opened.log.close();
    throw error;
  }
}

/**
 * Opens the log and truncates entries that conflict with the snapshot, as an install would; they
 * were never committed. This is needed because a snapshot fetched by the state machine reaches the
 * disk before the log is updated (spec: consensus 5.4).
 */
async function openLogMatchingSnapshot(
  snapshot: TermIndex | undefined,
  options: OpenLogOptions,
): Promise<OpenedLog> {
  const opened = await openLog(options);
  const { log } = opened;
  const term = snapshot === undefined ? undefined : log.termAt(snapshot.index);
  if (snapshot === undefined || term === undefined || term === snapshot.term) return opened;
  const { index } = snapshot;
  options.logger.log('warn', `the log contradicts the snapshot at ${index}: truncating it`);
  try {
    log.truncate(index, 0);
    await log.settled();
  } finally {
    await log.close();
  }
  return openLog(options);
}
