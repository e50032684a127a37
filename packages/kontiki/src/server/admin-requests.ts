import { toError } from '../common/errors.js';
import type { Timers } from '../common/runtime.js';
import { GroupMismatchException, TimeoutIOException } from '../protocol/exceptions.js';
import type { RaftGroup } from '../protocol/group.js';
import type { RaftGroupId, RaftPeerId } from '../protocol/ids.js';
import type {
  AdminRequest,
  CommitInfo,
  GroupInfoReply,
  GroupListReply,
  RaftClientReply,
} from '../protocol/requests.js';
import type { ReplySink } from '../rpc/ratis/server/handler.js';
import type { AdminResults } from './admin-results.js';
import type { Division } from './division/division.js';
import type { Membership } from './replication/membership.js';

/** What `AdminRequests` uses of the server. */
export interface AdminHost {
  readonly id: RaftPeerId;
  readonly groupIds: readonly RaftGroupId[];
  findDivision(groupId: RaftGroupId): Division | undefined;
  /** Throws GroupMismatchException when the group is not hosted here. */
  getDivision(groupId: RaftGroupId): Division;
  addGroup(group: RaftGroup, format: boolean): Promise<void>;
  removeGroup(
    groupId: RaftGroupId,
    options: { readonly deleteDirectory: boolean; readonly renameDirectory: boolean },
  ): Promise<void>;
}

/** Serves admin requests (spec: consensus 1.5, 5.2, 7.8). */
export class AdminRequests {
  readonly #host: AdminHost;
  readonly #results: AdminResults;
  readonly #timers: Timers;
  readonly #serverValues: () => Readonly<Record<string, number>>;

  /** `serverValues` are added to the diagnostics of each group. */
  constructor(
    host: AdminHost,
    results: AdminResults,
    timers: Timers,
    serverValues: () => Readonly<Record<string, number>>,
  ) {
    this.#serverValues = serverValues;
    this.#host = host;
    this.#results = results;
    this.#timers = timers;
  }

  submit(request: AdminRequest, sink: ReplySink): void {
    const { kind } = request.operation;
    const isQuery = kind === 'groupList' || kind === 'groupInfo';
    const serve = () => this.#serve(request);
    const result = isQuery ? serve() : this.#results.once(request, serve);
    (kind === 'snapshotCreate' ? this.#withTimeout(result, request.timeoutMs) : result).then(
      (reply) => sink.onReply(reply),
      (error) => sink.onFailure(toError(error)),
    );
  }

  async #serve(request: AdminRequest): Promise<RaftClientReply> {
    const { operation } = request;
    switch (operation.kind) {
      case 'groupList': {
        const reply: GroupListReply = { ...this.#success(request), groupIds: this.#host.groupIds };
        return reply;
      }
      case 'groupInfo':
        return this.#groupInfo(request);
      case 'groupAdd':
        if (!operation.group.groupId.equals(request.groupId)) {
          const text = `the request is for ${request.groupId}, but adds ${operation.group.groupId}`;
          throw new GroupMismatchException(`${this.#host.id}: ${text}`);
        }
        await this.#host.addGroup(operation.group, operation.format);
        return { ...this.#success(request), commitInfos: this.#commitInfosOf(request.groupId) };
      case 'groupRemove': {
        const { removedGroupId } = operation;
        const commitInfos = this.#commitInfosOf(removedGroupId);
        await this.#host.removeGroup(removedGroupId, operation);
        return { ...this.#success(request), commitInfos };
      }
      case 'snapshotCreate': {
        const division = this.#host.getDivision(request.groupId);
        // No timeout here: a client that timed out can retry and get the same snapshot.
        const index = await (operation.fromLeader
          ? division.replaceState(operation.fromLeader, request.timeoutMs)
          : division.takeSnapshot(operation.creationGap, 0));
        return { ...this.#success(request), logIndex: index, commitInfos: division.commitInfos };
      }
      case 'setConfiguration':
        return this.#membership(request).setConfiguration(request, operation);
      case 'transferLeadership': {
        const { newLeader } = operation;
        return this.#membership(request).transferLeadership(request, newLeader, request.timeoutMs);
      }
      case 'electionPause':
      case 'electionResume': {
        const paused = operation.kind === 'electionPause';
        return this.#membership(request).setElectionsPaused(request, paused);
      }
    }
  }

  /** A limit of 0 means no timeout. */
  #withTimeout(result: Promise<RaftClientReply>, limitMs: number): Promise<RaftClientReply> {
    if (limitMs === 0) return result;
    return new Promise((resolve, reject) => {
      const timer = this.#timers.schedule(limitMs, () => {
        reject(new TimeoutIOException('the snapshot was not taken in time'));
      });
      result.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  #commitInfosOf(groupId: RaftGroupId): readonly CommitInfo[] {
    return this.#host.findDivision(groupId)?.commitInfos ?? [];
  }

  #membership(request: AdminRequest): Membership {
    return this.#host.getDivision(request.groupId).membership;
  }

  async #groupInfo(request: AdminRequest): Promise<GroupInfoReply> {
    const division = this.#host.getDivision(request.groupId);
    const [isRaftStorageHealthy, diagnostics] = await Promise.all([
      division.isStorageHealthy(),
      division.diagnostics(),
    ]);
    return {
      ...this.#success(request),
      commitInfos: division.commitInfos,
      group: division.group,
      role: division.roleInfo,
      isRaftStorageHealthy,
      conf: division.configuration,
      logInfo: division.logInfo,
      diagnostics: { ...diagnostics, values: { ...diagnostics.values, ...this.#serverValues() } },
    };
  }

  #success(request: AdminRequest): RaftClientReply {
    return {
      clientId: request.clientId,
      serverId: this.#host.id,
      groupId: request.groupId,
      callId: request.callId,
      success: true,
      message: undefined,
      exception: undefined,
      logIndex: 0,
      commitInfos: [],
    };
  }
}
