/**
 * The server: hosts any number of groups, one `Division` each.
 *
 * - A `Division` opens its storage (`division-open.ts`) and passes it to a `DivisionCore`, which
 *   starts and stops the `DivisionComponents`. The `Driver` feeds the engine one input at a time.
 *   After each, `DivisionWork` has the `CommandRunner` execute the resulting commands, and runs the
 *   appenders and the updater.
 * - A client write passes through `ClientRequests` and `WriteRequests` into the log. `Appender`s
 *   replicate it, the `Updater` applies it once committed, and its `PendingWrite` returns the
 *   reply.
 * - Network requests arrive through the services in `rpc/ratis/server`, which depend on this layer
 *   only through `handler.ts`.
 */
export type { Authorize } from './access/access-control.js';
export type { DataStreamResolver } from './datastream/types.js';
export { Division } from './division/division.js';
export type { FollowerIndices } from './division/follower-indices.js';
export type { LifeCycleState } from './division/life-cycle-state.js';
export { NodeRemovedError, ProcessPausedError } from './errors.js';
export type { BoundAddress, TlsSlots } from './listeners.js';
export { RaftServer } from './raft-server.js';
export type { RaftServerOptions } from './raft-server-options.js';
export { type ReconfigurationStatus, ReconfigurationTask } from './reconfiguration-task.js';
export type { ServerReconfiguration } from './server-reconfiguration.js';
export type { AccessRole } from './shared/access-rules.js';
