import { toError } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { InstallTicket, RaftEngine } from '../../../core/types.js';
import type { RaftConfiguration } from '../../../protocol/configuration.js';
import { ServerNotReadyException } from '../../../protocol/exceptions.js';
import {
  type InstallSnapshotRequest,
  InstallSnapshotResult,
} from '../../../protocol/server-messages.js';
import type { TermIndex } from '../../../protocol/term-index.js';
import type { InstallSnapshotAnswer, Outcome } from '../../../rpc/ratis/server/handler.js';
import type { StateMachine } from '../../../statemachine/types.js';
import type { RaftStorage } from '../../../storage/types.js';
import { notifyStateMachine } from '../../apply/state-machine-events.js';
import type { ServerConfig } from '../../shared/server-config.js';
import type { ChunkReceiverDependencies } from './chunk-receiver.js';
import { ChunkReceiver } from './chunk-receiver.js';
import type { NotifiedInstallsDependencies } from './notified-installs.js';
import { NotifiedInstalls } from './notified-installs.js';
import type { SnapshotReloadDependencies } from './snapshot-reload.js';
import { SnapshotReload, type SnapshotReloadHooks } from './snapshot-reload.js';

type Done = Outcome<InstallSnapshotAnswer>;

interface Begun {
  readonly ticket: InstallTicket;
  /** The configuration that this request put in force, if any. */
  readonly adopted: RaftConfiguration | undefined;
}

/** The results that count as success on the wire (spec: consensus 5.4). */
const SUCCESSES: readonly number[] = [
  InstallSnapshotResult.SUCCESS,
  InstallSnapshotResult.ALREADY_INSTALLED,
  InstallSnapshotResult.SNAPSHOT_INSTALLED,
];

/** What `SnapshotInstalls` uses of its division. */
export type SnapshotInstallsDependencies = SnapshotReloadDependencies &
  ChunkReceiverDependencies &
  NotifiedInstallsDependencies & {
    readonly memberId: string;
    readonly config: ServerConfig;
    readonly logger: Logger;
    readonly stateMachine: StateMachine;
    readonly storage: Pick<RaftStorage, 'persistMetadata' | 'persistTold'>;
    readonly engine: Pick<
      RaftEngine,
      'adoptConfiguration' | 'beginInstall' | 'currentTerm' | 'endInstall' | 'votedFor'
    >;
    nowMs(): number;
    submit(input: () => void): boolean;
  };

/** Serves a leader's snapshot requests one at a time (spec: consensus 5.3, 5.4). */
export class SnapshotInstalls {
  readonly #deps: SnapshotInstallsDependencies;
  readonly #reload: SnapshotReload;
  readonly #chunks: ChunkReceiver;
  readonly #notified: NotifiedInstalls;
  readonly #open = new Set<Done>();
  #last: Promise<void> = Promise.resolve();
  #closed = false;
  #isDropQueued = false;

  constructor(
    deps: SnapshotInstallsDependencies,
    hooks: SnapshotReloadHooks & {
      /** Fails the waiting linearizable reads, which cannot be served during a fetch. */
      failReads(): void;
    },
  ) {
    this.#deps = deps;
    this.#reload = new SnapshotReload(deps, hooks);
    this.#chunks = new ChunkReceiver(deps, this.#reload);
    const inOrder = (task: () => Promise<void>): void => {
      this.#last = this.#last.then(() => (this.#closed ? undefined : task()));
    };
    this.#notified = new NotifiedInstalls(deps, this.#reload, () => hooks.failReads(), inOrder);
  }

  /**
   * True while a snapshot is being fetched or installed; none is taken meanwhile (spec: consensus
   * 5.2).
   */
  get inProgress(): boolean {
    return this.#notified.inProgress || this.#reload.isActive;
  }

  /** True while the state machine is paused for an install. */
  get isReplacing(): boolean {
    return this.#reload.isReplacing;
  }

  /** True while the state machine fetches a snapshot itself. */
  get isFetching(): boolean {
    return this.#notified.inProgress;
  }

  submit(request: InstallSnapshotRequest, done: Done): void {
    this.#open.add(done);
    const settle = (
      error: Error | undefined,
      response: InstallSnapshotAnswer | undefined,
    ): void => {
      if (this.#open.delete(done)) done(error, response);
    };
    const reply = (served: Promise<InstallSnapshotAnswer>): Promise<void> =>
      served
        .then((response) => this.#termDurable().then(() => response))
        .then(
          (response) => settle(undefined, response),
          (error) => settle(toError(error), undefined),
        );
    if (this.#closed) {
      settle(this.#notReady(), undefined);
      return;
    }
    // Reply to a probe or notification immediately: loading the previous snapshot may take minutes.
    if (request.body?.kind !== 'chunk' && this.#reload.isActive) {
      const none = { kind: 'snapshotIndex', snapshotIndex: 0 } as const;
      const { currentTerm } = this.#deps.engine;
      void reply(Promise.resolve(replyOf(currentTerm, InstallSnapshotResult.IN_PROGRESS, none)));
      return;
    }
    this.#last = reply(this.#last.then(() => this.#serve(request)));
  }

  /** No reply is sent before its term is durable. This only waits for the engine's own write. */
  #termDurable(): Promise<void> {
    const { engine, storage } = this.#deps;
    return storage.persistMetadata({ term: engine.currentTerm, votedFor: engine.votedFor });
  }

  /** Called when a leader's entries are appended to the log. */
  entriesTaken(): void {
    this.#notified.entriesTaken();
    // Remove a superseded transfer's files, which are as large as the state.
    if (!this.#chunks.isSuperseded || this.#reload.isActive || this.#isDropQueued) return;
    this.#isDropQueued = true;
    this.#last = this.#last.then(async () => {
      this.#isDropQueued = false;
      await this.#chunks.dropSuperseded();
    });
  }

  /**
   * Handles a snapshot that a paused state machine fetched and loaded itself. Does not wait for
   * queued requests, since they may be waiting for the pause to end.
   */
  fetchedInPause(loaded: TermIndex): Promise<void> {
    const before = this.#last;
    const done = this.#reload.fetchedInPause(loaded);
    this.#last = done.catch(() => undefined).then(() => before);
    return done;
  }

  /** Fails all pending requests, and resolves when nothing more is being written. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#notified.close();
    for (const done of this.#open) done(this.#notReady(), undefined);
    this.#open.clear();
    await this.#last;
    await this.#chunks.abandon();
  }

  async #serve(request: InstallSnapshotRequest): Promise<InstallSnapshotAnswer> {
    const { engine, config } = this.#deps;
    if (this.#closed) throw this.#notReady();
    const { body } = request;
    const wanted = config.snapshot.install.chunksEnabled ? 'chunk' : 'notification';
    if (body === undefined || body.kind !== wanted) {
      const result = InstallSnapshotResult.CONF_MISMATCH;
      const none = { kind: 'snapshotIndex', snapshotIndex: 0 } as const;
      // A request without a body is a probe for what this server accepts.
      return {
        ...replyOf(engine.currentTerm, result, none),
        acceptsRetryCache: body === undefined,
      };
    }
    const { ticket, adopted } = await this.#begin(request);
    const indexBody = (index: number) =>
      body.kind === 'chunk'
        ? ({ kind: 'requestIndex', requestIndex: body.requestIndex } as const)
        : ({ kind: 'snapshotIndex', snapshotIndex: Math.max(0, index) } as const);
    if (!ticket.accepted) {
      return replyOf(ticket.term, InstallSnapshotResult.NOT_LEADER, indexBody(0));
    }
    try {
      if (adopted !== undefined) await this.#persistConfiguration(adopted);
      const [result, index] =
        body.kind === 'chunk'
          ? [await this.#chunks.take(request.leaderTerm, body), 0]
          : await this.#notified.take(request, body.firstAvailable);
      return replyOf(ticket.term, result, indexBody(index));
    } finally {
      this.#deps.submit(() => engine.endInstall(ticket, this.#deps.nowMs()));
    }
  }

  /**
   * Begins an install and adopts the request's configuration (spec: H-10) in the same driver step,
   * before another leader can intervene.
   */
  #begin(request: InstallSnapshotRequest): Promise<Begun> {
    const { engine, nowMs } = this.#deps;
    const { requestorId, leaderTerm, lastConfiguration } = request;
    return this.#reload.withEngine(() => {
      const ticket = engine.beginInstall(requestorId, leaderTerm, nowMs());
      const isNew =
        ticket.accepted &&
        lastConfiguration !== undefined &&
        engine.adoptConfiguration(lastConfiguration, nowMs());
      return { ticket, adopted: isNew ? lastConfiguration : undefined };
    });
  }

  /**
   * Persists the configuration before the snapshot is installed. With the snapshot and an outdated
   * configuration, this server could win an election that it must not win.
   */
  async #persistConfiguration(configuration: RaftConfiguration): Promise<void> {
    await this.#deps.storage.persistTold(configuration);
    notifyStateMachine(this.#deps, (events) => {
      return events.notifyConfigurationChanged?.(0, configuration.index, configuration);
    });
  }

  #notReady(): ServerNotReadyException {
    return new ServerNotReadyException(`${this.#deps.memberId} is closing`);
  }
}

function replyOf(
  term: number,
  result: InstallSnapshotResult,
  body: InstallSnapshotAnswer['body'],
): InstallSnapshotAnswer {
  const success = SUCCESSES.includes(result);
  return { success, term, result, body, acceptsRetryCache: false };
}
