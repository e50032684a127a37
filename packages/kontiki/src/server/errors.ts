import { KontikiError } from '../common/errors.js';

/**
 * The server has closed itself, because its process was paused for longer than
 * `raft.server.close.threshold`, as by a debugger or a frozen container. Its data is intact.
 *
 * What to do: start the server again. Raise that setting if it should go on after such a pause.
 */
export class ProcessPausedError extends KontikiError {
  readonly code = 'KONTIKI_PROCESS_PAUSED';
}

/**
 * A node of `startNode` has stopped serving, because it was removed from its group, or the group
 * from its server.
 *
 * What to do: close the node. To return to the group, start one with a new id, an empty folder and
 * `join`, and run `kontiki member add`.
 */
export class NodeRemovedError extends KontikiError {
  readonly code = 'KONTIKI_NODE_REMOVED';
}
