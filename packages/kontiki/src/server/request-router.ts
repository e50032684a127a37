import { toError } from '../common/errors.js';
import type { SparseWarnings } from '../common/sparse-warnings.js';
import type { VoteReply, VoteRequest } from '../core/messages.js';
import type { AppendEntriesRequestMessage } from '../proto/wire/types.js';
import type { RaftGroupId, RaftPeerId } from '../protocol/ids.js';
import type { AdminRequest, RaftClientRequest } from '../protocol/requests.js';
import type { InstallSnapshotRequest, ReadIndexRequest } from '../protocol/server-messages.js';
import type { TermIndex } from '../protocol/term-index.js';
import type {
  AppendSink,
  InstallSnapshotAnswer,
  Outcome,
  RaftServerHandler,
  ReplySink,
} from '../rpc/ratis/server/handler.js';
import type { RequestCheck } from '../rpc/ratis/server/identity-check.js';
import { forbidTransfer } from '../runtime/forbid-transfer.js';
import type { AdminRequests } from './admin-requests.js';
import type { Division } from './division/division.js';

/** Finds divisions. */
export interface DivisionFinder {
  readonly id: RaftPeerId;
  findDivision(groupId: RaftGroupId): Division | undefined;
  /** Throws GroupMismatchException when the group is not hosted here. */
  getDivision(groupId: RaftGroupId): Division;
}

/** Routes incoming requests to their group's division (spec: M-1). */
export class RequestRouter implements RaftServerHandler {
  readonly #finder: DivisionFinder;
  readonly #admin: AdminRequests;
  readonly #warnings: SparseWarnings;

  constructor(finder: DivisionFinder, admin: AdminRequests, warnings: SparseWarnings) {
    this.#warnings = warnings;
    this.#finder = finder;
    this.#admin = admin;
  }

  get id(): RaftPeerId {
    return this.#finder.id;
  }

  onMisrouted(from: RaftPeerId, error: Error): void {
    this.#warnings.warn(`refused a request of ${from}: ${error.message}`, from);
  }

  onMalformed(address: string, error: Error): void {
    const text = `refused a malformed request from ${address}: ${error.message}`;
    const next = 'Check the log of the server on that host';
    // The sender retries, and a new connection has another port.
    this.#warnings.warn(`${text}. ${next}`, `malformed ${address.replace(/:\d+$/, '')}`);
  }

  identityCheckOf(groupId: RaftGroupId): RequestCheck | undefined {
    return this.#finder.findDivision(groupId)?.identityCheck;
  }

  borrowsData(groupId: RaftGroupId): boolean {
    return this.#finder.findDivision(groupId)?.stateMachine.dataApi?.borrowsData === true;
  }

  submitClientRequest(request: RaftClientRequest, sink: ReplySink): void {
    forbidTransfer(request.message);
    // Every request passes here, so the usual case allocates nothing.
    const found = this.#finder.findDivision(request.groupId);
    if (found !== undefined) {
      found.submit(request, sink);
      return;
    }
    this.#route(
      request.groupId,
      (division) => division.submit(request, sink),
      (error) => sink.onFailure(error),
    );
  }

  submitAdminRequest(request: AdminRequest, sink: ReplySink): void {
    this.#admin.submit(request, sink);
  }

  requestVote(groupId: RaftGroupId, request: VoteRequest, done: Outcome<VoteReply>): void {
    this.#route(
      groupId,
      (division) => division.requestVote(request, done),
      (error) => done(error, undefined),
    );
  }

  appendEntries(
    groupId: RaftGroupId,
    request: AppendEntriesRequestMessage,
    sink: AppendSink,
  ): void {
    for (const { stored, data } of request.entries) {
      forbidTransfer(stored);
      if (data !== undefined) forbidTransfer(data);
    }
    this.#route(
      groupId,
      (division) => division.appendEntries(request, sink),
      (error) => sink.onFailure(error),
    );
  }

  readIndex(request: ReadIndexRequest, done: Outcome<number>): void {
    this.#route(
      request.groupId,
      (division) => division.readIndex(request, done),
      (error) => done(error, undefined),
    );
  }

  installSnapshot(request: InstallSnapshotRequest, done: Outcome<InstallSnapshotAnswer>): void {
    this.#route(
      request.groupId,
      (division) => division.installSnapshot(request, done),
      (error) => done(error, undefined),
    );
  }

  startLeaderElection(
    groupId: RaftGroupId,
    leaderId: RaftPeerId,
    leaderLastEntry: TermIndex | undefined,
    done: Outcome<boolean>,
  ): void {
    this.#route(
      groupId,
      (division) => division.startLeaderElection(leaderId, leaderLastEntry, done),
      (error) => done(error, undefined),
    );
  }

  #route(
    groupId: RaftGroupId,
    to: (division: Division) => void,
    failed: (error: Error) => void,
  ): void {
    let division: Division;
    try {
      division = this.#finder.getDivision(groupId);
    } catch (error) {
      failed(toError(error));
      return;
    }
    to(division);
  }
}
