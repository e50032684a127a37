import { toError } from '../../common/errors.js';
import type { RaftEngine } from '../../core/types.js';
import {
  type RaftException,
  ReadException,
  ReadIndexException,
  ServerNotReadyException,
  StaleReadException,
  StateMachineException,
} from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { isDummy, type RaftClientReply, type RaftClientRequest } from '../../protocol/requests.js';
import type { ReadIndexRequest } from '../../protocol/server-messages.js';
import type { Outcome, ReplySink } from '../../rpc/ratis/server/handler.js';
import { outcomesOf } from '../../statemachine/outcomes.js';
import type { StateMachine } from '../../statemachine/types.js';
import { checkLeader } from '../shared/check-leader.js';
import type { CommitInfos } from '../shared/commit-infos.js';
import { OpenReplies } from '../shared/open-replies.js';
import type { Replies } from '../shared/replies.js';
import type { ServerConfig } from '../shared/server-config.js';
import { isServerFault, resultBytesOf } from '../shared/state-machine-results.js';
import { AppliedWaiters } from './applied-waiters.js';
import type { ReadBase } from './read-base.js';
import type { ReadIndexCallback, ReadIndicesDependencies } from './read-indices.js';
import { ReadIndices } from './read-indices.js';
import type { RemoteReadIndicesDependencies } from './remote-read-indices.js';
import { RemoteReadIndices } from './remote-read-indices.js';
import { SlowReads } from './slow-reads.js';
import { WriteIndices } from './write-indices.js';

const FETCHING = 'a snapshot is being installed';

const isPlain = ({ type }: RaftClientRequest): boolean =>
  type.kind !== 'read' || !type.readAfterWriteConsistent;

/** What reads use of the division's other components. */
export interface ReadHooks {
  readonly base: ReadBase;
  appliedIndex(): number;
  /** The last applied entry that a linearizable read may count on. */
  readableIndex(): number;
  /** The reply of a member that serves no client, because its state differs. */
  refusal(request: RaftClientRequest): RaftClientReply | undefined;
  /**
   * Calls back when all earlier writes of the client have been assigned an index or have failed.
   */
  whenIndexed(clientId: string, next: () => void): void;
  /**
   * True while the state machine fetches a snapshot and nothing is applied (spec: consensus 5.4).
   */
  isFetching(): boolean;
  /** True while the state machine is paused for a snapshot install and cannot be queried. */
  isReplacing(): boolean;
  /**
   * Where the state machine was when it was last paused. It cannot be queried until it runs again
   * and has reached that index, because it may have loaded an older snapshot.
   */
  pausedAt(): { readonly index: number; readonly isPaused: boolean } | undefined;
}

/** What `ReadRequests` uses of its division. */
export type ReadRequestsDependencies = ReadIndicesDependencies &
  RemoteReadIndicesDependencies & {
    readonly memberId: string;
    readonly config: ServerConfig;
    readonly stateMachine: StateMachine;
    readonly engine: Pick<
      RaftEngine,
      | 'commitIndex'
      | 'configuration'
      | 'lastIndex'
      | 'leaderCheck'
      | 'leaderId'
      | 'provenReadIndex'
      | 'pushCommit'
      | 'role'
    >;
    readonly commitInfos: Pick<CommitInfos, 'listOfAll'>;
    readonly replies: Replies;
    nowMs(): number;
    submit(input: () => void): boolean;
    isRunning(): boolean;
  };

/** Reads and stale reads (spec: consensus 7.4). */
export class ReadRequests {
  readonly indices: ReadIndices;
  readonly remote: RemoteReadIndices;
  readonly waiters = new AppliedWaiters();
  readonly #deps: ReadRequestsDependencies;
  readonly #hooks: ReadHooks;
  readonly #writeIndices: WriteIndices;
  /** Follower reads that are waiting for the leader's read index. */
  readonly #followerReads = new OpenReplies();
  /** Reads whose state machine query is pending. */
  readonly #queries = new OpenReplies();
  /** Only for typed state machines, whose clients ask the same member again. */
  readonly #slowReads: SlowReads | undefined;

  constructor(deps: ReadRequestsDependencies, hooks: ReadHooks) {
    this.#deps = deps;
    this.#hooks = hooks;
    this.indices = new ReadIndices(deps, () => hooks.base.index);
    this.remote = new RemoteReadIndices(deps, (request, done) => this.#leaderIndex(request, done));
    this.#slowReads = outcomesOf(deps.stateMachine) && new SlowReads(deps.nowMs);
    this.#writeIndices = new WriteIndices(deps.config.writeIndexExpiryMs);
  }

  /** The number of pending reads. */
  get size(): number {
    return this.indices.size + this.waiters.size + this.#followerReads.size + this.#queries.size;
  }

  /** Records the index assigned to a client's write. */
  writeAppended(request: RaftClientRequest, index: number): void {
    this.#writeIndices.update(request.clientId.uuid, index, this.#deps.nowMs());
  }

  read(request: RaftClientRequest, sink: ReplySink): void {
    const { type } = request;
    const { config, engine } = this.#deps;
    const local = type.kind === 'read' && type.preferNonLinearizable;
    const earlier = this.#slowReads?.find(request);
    if (earlier !== undefined) this.#runQuery(request, sink, () => earlier);
    else if (config.readOption === 'DEFAULT' || local) {
      if (checkLeader(this.#deps, request, true, sink)) this.#query(request, sink);
    } else if (engine.role === RaftPeerRole.LEADER) {
      this.#leaderIndex(request, (index, error) => this.#proceed(request, sink, index, error));
    } else {
      this.#readOnFollower(request, sink);
    }
  }

  staleRead(request: RaftClientRequest, minIndex: number, sink: ReplySink): void {
    const { engine, replies, stateMachine, memberId } = this.#deps;
    if (engine.commitIndex < minIndex) {
      const commit = `server commit index = ${engine.commitIndex} < min = ${minIndex}`;
      const text = `Unable to serve stale-read due to ${commit}`;
      const cause = new StaleReadException(text);
      const error = new StateMachineException(memberId, cause.javaClass, text, { cause });
      sink.onReply(replies.exception(request, error));
      return;
    }
    // The state machine's last applied index cannot be used: it advances when an apply begins.
    const query = () => stateMachine.queryStale(request.message, minIndex);
    this.#queryWhenUsable(request, sink, query, minIndex);
  }

  /**
   * Serves a follower's read index request, and then sends it the commit index promptly (spec:
   * consensus 7.4).
   */
  serveReadIndex(call: ReadIndexRequest, done: Outcome<number>): void {
    const { requestorId: from, clientRequest: request, followerTerm } = call;
    const { engine, memberId } = this.#deps;
    if (engine.role !== RaftPeerRole.LEADER) {
      done(new ReadIndexException(`${memberId} is not the leader`), undefined);
      return;
    }
    const reply: ReadIndexCallback = (index, error) => {
      done(error, index);
      if (index !== undefined) this.#pushCommit(from);
    };
    const proven =
      followerTerm !== undefined && isPlain(request)
        ? engine.provenReadIndex(from, followerTerm, this.#hooks.base.index)
        : undefined;
    if (proven === undefined) this.#leaderIndex(request, reply);
    else reply(proven, undefined);
  }

  #pushCommit(peerId: RaftPeerId): void {
    const { engine, submit, nowMs } = this.#deps;
    submit(() => engine.pushCommit(peerId, nowMs()));
  }

  /** Fails all waiting reads when the division closes. Running queries are left to finish. */
  failAll(): void {
    this.indices.failAll();
    this.remote.close();
    this.waiters.failAll('the division closes');
    this.#followerReads.failAll(this.#closing());
  }

  /** Fails the queries that are still running when the state machine closes. */
  failQueries(): void {
    this.#queries.failAll(this.#closing());
  }

  /** Fails the waiting reads when the state machine starts fetching a snapshot. */
  fetchBegins(): void {
    this.waiters.failAll(FETCHING);
  }

  #leaderIndex(
    request: RaftClientRequest,
    done: (index: number | undefined, error: RaftException | undefined) => void,
  ): void {
    if (isPlain(request)) {
      this.indices.ask(done);
      return;
    }
    const client = request.clientId.uuid;
    this.#hooks.whenIndexed(client, () => {
      const { engine, nowMs } = this.#deps;
      // The write may have been truncated since.
      const writeIndex = Math.min(this.#writeIndices.of(client, nowMs()), engine.lastIndex);
      this.indices.ask((index, error) => {
        done(index === undefined ? undefined : Math.max(index, writeIndex), error);
      });
    });
  }

  #closing(): ServerNotReadyException {
    return new ServerNotReadyException(`${this.#deps.memberId} closes`);
  }

  #readOnFollower(request: RaftClientRequest, sink: ReplySink): void {
    if (this.#hooks.isFetching()) {
      sink.onReply(this.#deps.replies.exception(request, this.#readFailure(FETCHING)));
      return;
    }
    const open = this.#followerReads.add(sink);
    this.remote.ask(request, (index, error) => this.#proceed(request, open, index, error));
  }

  #proceed(
    request: RaftClientRequest,
    sink: ReplySink,
    index: number | undefined,
    error: RaftException | undefined,
  ): void {
    if (index === undefined) {
      const { replies, commitInfos, memberId } = this.#deps;
      const failure = error ?? new ReadIndexException(`${memberId}: no read index`);
      // The client may know no other server than this one, which may have left the group.
      const reply = replies.exception(request, failure);
      sink.onReply({ ...reply, commitInfos: commitInfos.listOfAll });
    } else if (index <= this.#hooks.appliedIndex()) {
      this.#queryLinearizable(request, sink);
    } else {
      this.#waitApplied(request, sink, index);
    }
  }

  #waitApplied(request: RaftClientRequest, sink: ReplySink, index: number): void {
    if (this.#hooks.isFetching()) {
      sink.onReply(this.#deps.replies.exception(request, this.#readFailure(FETCHING)));
      return;
    }
    this.#whenApplied(request, sink, index, () => {
      this.#queryLinearizable(request, sink);
    });
  }

  #whenApplied(
    request: RaftClientRequest,
    sink: ReplySink,
    index: number,
    action: () => void,
  ): void {
    const { nowMs, config, replies } = this.#deps;
    const fail = (reason: string) =>
      sink.onReply(replies.exception(request, this.#readFailure(reason)));
    this.waiters.add({
      index,
      deadlineMs: nowMs() + config.readTimeoutMs,
      onApplied: action,
      onTimeout: () => fail(`index ${index} was not applied in time`),
      onFailure: fail,
    });
  }

  #readFailure(reason: string): ReadException {
    return new ReadException(`${this.#deps.memberId}: ${reason}`);
  }

  /** Serves a linearizable read. Later reads must not observe an older state. */
  #queryLinearizable(request: RaftClientRequest, sink: ReplySink): void {
    this.#hooks.base.onRead();
    const index = this.#hooks.appliedIndex();
    const isCompared = index <= this.#hooks.readableIndex();
    this.#query(request, isCompared ? sink : this.#onceCompared(request, sink, index));
  }

  /** Holds a result back until the outcomes up to `index` are known to be those of the leader. */
  #onceCompared(request: RaftClientRequest, sink: ReplySink, index: number): ReplySink {
    return {
      onFailure: (error) => sink.onFailure(error),
      onReply: (reply) => {
        const send = (): void => sink.onReply(this.#hooks.refusal(request) ?? reply);
        if (index <= this.#hooks.readableIndex()) send();
        else this.#whenApplied(request, sink, index, send);
      },
    };
  }

  #query(request: RaftClientRequest, sink: ReplySink): void {
    const { stateMachine, replies } = this.#deps;
    const { type } = request;
    if ((type.kind === 'read' && type.dummy) || isDummy(request.message)) {
      sink.onReply(replies.success(request, undefined));
      return;
    }
    this.#queryWhenUsable(request, sink, () => stateMachine.query(request.message));
  }

  /** Queries once the state is usable. A snapshot being installed is ahead of the applied index. */
  #queryWhenUsable(
    request: RaftClientRequest,
    sink: ReplySink,
    query: () => Promise<Uint8Array> | Uint8Array,
    minIndex = -1,
  ): void {
    const pause = this.#hooks.pausedAt();
    if (pause?.isPaused === true) {
      const { memberId } = this.#deps;
      sink.onFailure(new ServerNotReadyException(`${memberId}: the state machine is paused`));
      return;
    }
    const applied = this.#hooks.appliedIndex();
    const usableAt = this.#hooks.isReplacing() ? applied + 1 : (pause?.index ?? applied);
    const index = Math.max(usableAt, minIndex);
    if (index <= applied) this.#runQuery(request, sink, query);
    else this.#whenApplied(request, sink, index, () => this.#runQuery(request, sink, query));
  }

  /**
   * Turns a state machine error into a reply, unless it is a server fault. If it failed the RPC, as
   * in Ratis, the client would retry forever and block its later requests (spec: wire-grpc 4.5).
   */
  #runQuery(
    request: RaftClientRequest,
    sink: ReplySink,
    query: () => Promise<Uint8Array> | Uint8Array,
  ): void {
    const { replies } = this.#deps;
    const refusal = this.#hooks.refusal(request);
    if (refusal !== undefined) {
      sink.onReply(refusal);
      return;
    }
    let result: Promise<Uint8Array> | Uint8Array;
    try {
      result = this.#slowReads?.run(request, query) ?? query();
    } catch (thrown) {
      this.#failQuery(request, sink, thrown);
      return;
    }
    if (result instanceof Uint8Array) {
      sink.onReply(replies.success(request, result));
      return;
    }
    const open = this.#queries.add(sink);
    Promise.resolve(result)
      .then((value) => resultBytesOf(value, 'query'))
      .then(
        (message) => open.onReply(replies.success(request, message)),
        (thrown) => this.#failQuery(request, open, thrown),
      );
  }

  #failQuery(request: RaftClientRequest, sink: ReplySink, thrown: unknown): void {
    const { replies } = this.#deps;
    const error = toError(thrown);
    if (isServerFault(error)) sink.onFailure(error);
    else sink.onReply(replies.exception(request, replies.stateMachineException(error)));
  }
}
