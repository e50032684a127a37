import { assert, toError } from '../../common/errors.js';
import type { Tracing } from '../../common/tracing.js';
import type { AppendFailure } from '../../core/commands.js';
import type { AppendReply, EntryHeader } from '../../core/messages.js';
import type { RaftEngine } from '../../core/types.js';
import { commitIndexOf, configurationOf } from '../../proto/wire/index.js';
import {
  type AppendEntriesReplyMessage,
  type AppendEntriesRequestMessage,
  EntryKind,
  type LogEntry,
} from '../../proto/wire/types.js';
import { RaftIOException, ServerNotReadyException } from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { AppendSink } from '../../rpc/ratis/server/handler.js';
import type { RaftLog } from '../../storage/types.js';
import type { MemberReports } from '../reports/member-reports.js';
import type { CommitInfos } from '../shared/commit-infos.js';
import type { ServerConfig } from '../shared/server-config.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import { tracedAppend } from '../telemetry/traced-sinks.js';

/** The request fields that the reply echoes. */
type RequestIds = Pick<AppendEntriesRequestMessage, 'requestorId' | 'raftGroupId' | 'callId'>;

interface Held {
  readonly ids: RequestIds;
  readonly isHeartbeat: boolean;
  /** Dropped once passed to the log: if the disk hangs, the leader's retries would fill memory. */
  entries: readonly LogEntry[];
  readonly sink: AppendSink;
  readonly arrivedMs: number;
  /** This member's report for the reply. */
  report: Uint8Array | undefined;
}

const NO_ENTRIES: readonly LogEntry[] = [];

function headerOf(entry: LogEntry): EntryHeader {
  const { term, index, kind } = entry;
  if (kind === EntryKind.CONFIGURATION) {
    return { term, index, kind, configuration: configurationOf(entry) };
  }
  if (kind === EntryKind.METADATA) {
    return { term, index, kind, metadataCommitIndex: commitIndexOf(entry) };
  }
  return entry;
}

/** What `AppendRequests` uses of its division. */
export interface AppendRequestsDependencies {
  readonly selfId: RaftPeerId;
  readonly memberId: string;
  readonly config: ServerConfig;
  readonly meter: Pick<DivisionMeter, 'server'>;
  readonly tracing: Tracing | undefined;
  readonly log: Pick<RaftLog, 'whenDrained' | 'lastIndex'>;
  readonly engine: Pick<RaftEngine, 'appliedIndex' | 'leaderId' | 'onAppendRequest'>;
  readonly commitInfos: Pick<CommitInfos, 'merge' | 'trackCatchUp'>;
  nowMs(): number;
  submit(input: () => void): boolean;
}

/** Tracks a leader's append requests from arrival to reply (spec: consensus 3.5). */
export class AppendRequests {
  readonly #deps: AppendRequestsDependencies;
  readonly #reports: Pick<MemberReports, 'fromLeader'> | undefined;
  readonly #held = new Map<number, Held>();
  readonly #paused = new Set<AppendSink>();
  /** The most recent request. */
  #newest: Held | undefined;
  #logFull = false;
  #nextId = 1;

  constructor(
    deps: AppendRequestsDependencies,
    reports: Pick<MemberReports, 'fromLeader'> | undefined,
  ) {
    this.#reports = reports;
    this.#deps = deps;
  }

  submit(request: AppendEntriesRequestMessage, sink: AppendSink): void {
    const { tracing, memberId } = this.#deps;
    const isTraced = tracing !== undefined && request.entries.length > 0;
    const traced = isTraced ? tracedAppend(tracing, memberId, request, sink) : sink;
    this.#deps.submit(() => this.#take(request, traced));
  }

  /**
   * Hands over a request's entries from position `skip` on. Call it only once per request. The
   * engine already counts on these entries, so a log without them would diverge from it.
   */
  entriesOf(requestId: number, skip: number): readonly LogEntry[] {
    const held = this.#held.get(requestId);
    if (held === undefined) return NO_ENTRIES;
    const { entries } = held;
    assert(entries.length > skip, `the entries of append request ${requestId} are gone`);
    held.entries = NO_ENTRIES;
    return skip === 0 ? entries : entries.slice(skip);
  }

  reply(requestId: number, reply: AppendReply): void {
    const held = this.#release(requestId);
    if (held === undefined) return;
    const { meter, nowMs } = this.#deps;
    const { follower_append_entry_latency, follower_append_entry_latency_heartbeat } = meter.server;
    const timer = reply.isHeartbeat
      ? follower_append_entry_latency_heartbeat
      : follower_append_entry_latency;
    timer.record(nowMs() - held.arrivedMs);
    held.sink.onReply(this.#messageOf(held, reply));
  }

  fail(requestId: number, failure: AppendFailure): void {
    this.#release(requestId)?.sink.onFailure(this.#errorOf(failure));
  }

  /** Applies back-pressure: pauses the leaders' streams until the log's queue has drained. */
  logFull(): void {
    if (this.#logFull) return;
    this.#logFull = true;
    this.#deps.log.whenDrained(() => {
      this.#logFull = false;
      for (const sink of this.#paused) sink.resume();
      this.#paused.clear();
    });
    for (const held of this.#held.values()) this.#pause(held);
  }

  /** Fails all pending requests when the division closes. */
  failAll(): void {
    for (const id of [...this.#held.keys()]) this.fail(id, { kind: 'notRunning' });
  }

  #take(request: AppendEntriesRequestMessage, sink: AppendSink): void {
    const { engine, commitInfos, log, nowMs } = this.#deps;
    const { previousTerm, previousIndex } = request;
    let entries: EntryHeader[];
    try {
      commitInfos.merge(request.commitInfos);
      entries = request.entries.map(headerOf);
    } catch (error) {
      // Refuse a malformed request; a peer must not be able to fail this division.
      sink.onFailure(toError(error));
      return;
    }
    const id = this.#nextId++;
    const arrivedMs = nowMs();
    commitInfos.trackCatchUp(request.commitInfos, log.lastIndex, arrivedMs);
    const held = this.#hold(id, request, sink, arrivedMs);
    engine.onAppendRequest(
      id,
      {
        leaderId: request.requestorId,
        leaderTerm: request.leaderTerm,
        previous:
          previousTerm === undefined || previousIndex === undefined
            ? undefined
            : { term: previousTerm, index: previousIndex },
        entries,
        leaderCommit: request.leaderCommit,
        initializing: request.initializing,
      },
      arrivedMs,
    );
    if (request.report !== undefined && engine.leaderId === request.requestorId) {
      held.report = this.#reports?.fromLeader(request.requestorId, request.report);
    }
  }

  #hold(
    id: number,
    { requestorId, raftGroupId, callId, entries }: AppendEntriesRequestMessage,
    sink: AppendSink,
    arrivedMs: number,
  ): Held {
    const ids = { requestorId, raftGroupId, callId };
    const held: Held = {
      ids,
      isHeartbeat: entries.length === 0,
      entries,
      sink,
      arrivedMs,
      report: undefined,
    };
    // The previous request's entries are in the log by now. Only composed requests may still be
    // queued.
    const { composeEnabled } = this.#deps.config.engine;
    if (this.#newest !== undefined && !composeEnabled) this.#newest.entries = NO_ENTRIES;
    this.#newest = held;
    this.#held.set(id, held);
    if (this.#logFull) this.#pause(held);
    return held;
  }

  /** Heartbeats need no log capacity, and may share their stream with other groups. */
  #pause({ isHeartbeat, sink }: Held): void {
    if (isHeartbeat || this.#paused.has(sink)) return;
    this.#paused.add(sink);
    sink.pause();
  }

  #release(requestId: number): Held | undefined {
    const held = this.#held.get(requestId);
    this.#held.delete(requestId);
    return held;
  }

  #messageOf({ ids, report }: Held, reply: AppendReply): AppendEntriesReplyMessage {
    return {
      requestorId: ids.requestorId,
      replyId: this.#deps.selfId,
      raftGroupId: ids.raftGroupId,
      callId: ids.callId,
      success: reply.result === 0,
      term: reply.term,
      nextIndex: reply.nextIndex,
      result: reply.result,
      followerCommit: reply.followerCommit,
      matchIndex: reply.matchIndex,
      isHeartbeat: reply.isHeartbeat,
      appliedIndex: this.#deps.engine.appliedIndex,
      report,
    };
  }

  #errorOf(failure: AppendFailure): Error {
    const { memberId } = this.#deps;
    if (failure.kind === 'notRunning') {
      return new ServerNotReadyException(`${memberId} is not in STARTING or RUNNING state`);
    }
    if (failure.kind === 'malformed') {
      return new RaftIOException(`java.lang.IllegalStateException: ${failure.message}`);
    }
    return new RaftIOException(`${memberId}: the log failed: ${failure.message}`);
  }
}
