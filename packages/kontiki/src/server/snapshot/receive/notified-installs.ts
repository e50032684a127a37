import { messageOf, toError } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { Runtime, Timer } from '../../../common/runtime.js';
import type { RaftEngine } from '../../../core/types.js';
import type { InstallSnapshotRequest } from '../../../protocol/server-messages.js';
import { InstallSnapshotResult } from '../../../protocol/server-messages.js';
import { INVALID_INDEX, type TermIndex } from '../../../protocol/term-index.js';
import type { StateMachine } from '../../../statemachine/types.js';
import type { RaftStorage } from '../../../storage/types.js';
import { notifyStateMachine } from '../../apply/state-machine-events.js';
import type { RoleInfoDependencies } from '../../shared/role-info.js';
import { roleInfoOf } from '../../shared/role-info.js';
import type { ServerConfig } from '../../shared/server-config.js';
import type { SnapshotReload } from './snapshot-reload.js';

type Reply = readonly [result: InstallSnapshotResult, snapshotIndex: number];

const { ALREADY_INSTALLED, IN_PROGRESS, SNAPSHOT_INSTALLED, SNAPSHOT_UNAVAILABLE } =
  InstallSnapshotResult;

/** What `NotifiedInstalls` uses of its division. */
export type NotifiedInstallsDependencies = RoleInfoDependencies & {
  readonly config: ServerConfig;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly stateMachine: StateMachine;
  readonly storage: Pick<RaftStorage, 'isFetching' | 'persistFetching'>;
  readonly engine: Pick<RaftEngine, 'isConfigurationStale' | 'setInstalling'>;
  fail(error: Error): void;
};

/**
 * Handles snapshots that the state machine fetches itself when notified by the leader (spec:
 * consensus 5.4). The leader repeats the notification until the install is done.
 */
export class NotifiedInstalls {
  readonly #deps: NotifiedInstallsDependencies;
  readonly #reload: SnapshotReload;
  readonly #failReads: () => void;
  readonly #inOrder: (task: () => Promise<void>) => void;
  /** The leader's first index when the state machine was notified; -1 if no fetch is running. */
  #firstIndex = INVALID_INDEX;
  /** The result of the fetch, until it is processed. */
  #fetchResult: { readonly installed: TermIndex | undefined } | undefined;
  /** Processes the result if no leader asks for it. */
  #installTimer: Timer | undefined;
  /** The reply to the next notification. */
  #reply: Reply | undefined;
  /** The index of the snapshot just installed, until entries follow it. */
  #justInstalled = INVALID_INDEX;
  #isClosed = false;

  /** `inOrder` runs a task after the queued requests. */
  constructor(
    deps: NotifiedInstallsDependencies,
    reload: SnapshotReload,
    failReads: () => void,
    inOrder: (task: () => Promise<void>) => void,
  ) {
    this.#deps = deps;
    this.#reload = reload;
    this.#failReads = failReads;
    this.#inOrder = inOrder;
  }

  get inProgress(): boolean {
    return this.#firstIndex !== INVALID_INDEX;
  }

  async take(request: InstallSnapshotRequest, first: TermIndex): Promise<Reply> {
    if (this.#reply === undefined && !this.inProgress) {
      const own = this.#deps.stateMachine.getLatestSnapshot()?.termIndex.index ?? INVALID_INDEX;
      if (own >= 0 && first.index >= 0 && own + 1 >= first.index) return [ALREADY_INSTALLED, own];
      await this.#startFetch(request, first);
    }
    try {
      await this.#conclude();
    } catch (error) {
      this.#failed(error);
      throw error;
    }
    const reply = this.#reply ?? [IN_PROGRESS, 0];
    this.#reply = undefined;
    return reply;
  }

  /** Cancels the timer that installs a fetched snapshot without a leader's request. */
  close(): void {
    this.#isClosed = true;
    this.#installTimer?.cancel();
  }

  /**
   * Records the fetch result. A leader usually asks for it soon. But a new leader with a longer log
   * would never ask, and its entries would be refused forever, so a timer also installs it (spec:
   * H-14).
   */
  #fetched(installed: TermIndex | undefined): void {
    const { runtime, config } = this.#deps;
    this.#fetchResult = { installed };
    if (this.#isClosed) return;
    this.#installTimer = runtime.timers.schedule(config.engine.rpcTimeoutMaxMs, () => {
      this.#inOrder(() => this.#conclude().catch((error) => this.#failed(error)));
    });
  }

  /** Installs the fetched snapshot, if the fetch has finished. */
  async #conclude(): Promise<void> {
    const fetchResult = this.#fetchResult;
    if (fetchResult === undefined) return;
    this.#fetchResult = undefined;
    this.#installTimer?.cancel();
    const { installed } = fetchResult;
    if (installed === undefined) {
      await this.#finish();
      this.#event('SNAPSHOT_UNAVAILABLE', INVALID_INDEX);
      this.#reply = [SNAPSHOT_UNAVAILABLE, 0];
      return;
    }
    const { index } = installed;
    await this.#reload.install(installed, undefined);
    await this.#finish();
    this.#event('SNAPSHOT_INSTALLED', index);
    this.#justInstalled = index;
    this.#reply = [SNAPSHOT_INSTALLED, index];
  }

  /**
   * Called when entries arrive. The first ones after a snapshot complete its install (spec:
   * consensus 3.5).
   */
  entriesTaken(): void {
    this.#reply = undefined;
    const { engine, storage, fail } = this.#deps;
    if (storage.isFetching && !engine.isConfigurationStale && !this.inProgress) {
      storage.persistFetching(false).catch((error) => fail(toError(error)));
    }
    if (this.#justInstalled === INVALID_INDEX) return;
    this.#event('SUCCESS', this.#justInstalled);
    this.#justInstalled = INVALID_INDEX;
  }

  async #startFetch(request: InstallSnapshotRequest, first: TermIndex): Promise<void> {
    const { engine, stateMachine, logger } = this.#deps;
    const failed = (error: unknown): void => this.#failed(error);
    this.#firstIndex = first.index;
    await this.#reload.withEngine(() => engine.setInstalling(true));
    this.#failReads();
    logger.log('info', `${request.requestorId} has the log from ${first.index} on only`);
    try {
      await this.#deps.storage.persistFetching(true);
      const fetching = stateMachine.events?.notifyInstallSnapshotFromLeader?.(
        roleInfoOf(this.#deps),
        first,
      );
      if (isNullish(fetching)) this.#fetched(undefined);
      else fetching.then((installed) => this.#fetched(checkedTermIndex(installed))).catch(failed);
    } catch (error) {
      failed(error);
    }
  }

  /**
   * Resets after a failure, so that the leader's next notification retries the fetch (spec: H-14).
   */
  #failed(error: unknown): void {
    const text = `failed to fetch or install a snapshot: ${messageOf(error)}`;
    this.#deps.logger.log('error', text, { error });
    void this.#finish().catch(() => undefined);
  }

  async #finish(): Promise<void> {
    this.#firstIndex = INVALID_INDEX;
    const { engine } = this.#deps;
    await this.#reload.withEngine(() => engine.setInstalling(false));
  }

  /** Notifies the state machine. This server may not be in its own configuration yet. */
  #event(result: string, index: number): void {
    notifyStateMachine(this.#deps, (events) => {
      const { self } = roleInfoOf(this.#deps);
      return events.notifySnapshotInstalled?.(result, index, self);
    });
  }
}

/** Plain JavaScript state machines may return null, as Java ones do. */
function isNullish(value: unknown): value is undefined {
  return value === undefined || value === null;
}

/** Validates the position of the fetched snapshot, since the log is discarded up to it. */
function checkedTermIndex(fetched: TermIndex | undefined): TermIndex | undefined {
  if (isNullish(fetched)) return undefined;
  if (Number.isSafeInteger(fetched.term) && Number.isSafeInteger(fetched.index)) return fetched;
  throw new TypeError(
    'notifyInstallSnapshotFromLeader did not return the term and index of a snapshot',
  );
}
