import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { Tracing } from '../../common/tracing.js';
import type { Campaigns } from '../../core/index.js';
import type { MetricRegistries } from '../../metrics/metric-registries.js';
import type { RaftGroup } from '../../protocol/group.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { Semaphore } from '../../runtime/semaphore.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { StartupOption } from '../../storage/types.js';
import type { FetchStream } from '../datastream/group-streams.js';
import type { Scheduler } from '../shared/scheduler.js';
import type { ServerConfig } from '../shared/server-config.js';
import type { SnapshotTransfers } from '../snapshot/send/snapshot-transfers.js';

/** What a division gets from its server. */
export interface DivisionOptions {
  readonly selfId: RaftPeerId;
  readonly group: RaftGroup;
  readonly startupOption: StartupOption;
  /** True if the group was added to a running server, so its initial peers must be persisted. */
  readonly keepsPeers: boolean;
  readonly stateMachine: StateMachine;
  readonly config: ServerConfig;
  readonly fileSystem: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly scheduler: Scheduler;
  readonly campaigns: Campaigns;
  /** Limits how many groups take their final snapshot at once, since each needs open files. */
  readonly lastSnapshots: Semaphore;
  readonly snapshotTransfers: SnapshotTransfers;
  readonly metrics: MetricRegistries;
  readonly tracing: Tracing | undefined;
  /** Undefined while data streams are disabled. @internal */
  readonly fetchStream?: FetchStream | undefined;
  stubsOf(peer: RaftPeer): PeerStubs | undefined;
  /** Called when the leader steps down. */
  leadershipLost(groupId: RaftGroupId): void;
  /** Called when the division closes because this server is no longer a member. */
  onLeft?(reason: string): void;
}
