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

type Answer = readonly [result: InstallSnapshotResult, snapshotIndex: number];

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
 * Snapshots that the state machine fetches by itself, told to by the leader (spec: consensus 5.4).
 * The leader asks again until it is done.
 */
export class NotifiedInstalls {
  readonly #deps: NotifiedInstallsDependencies;
  readonly #reload: SnapshotReload;
  readonly #failReads: () => void;
  readonly #inOrder: (task: () => Promise<void>) => void;
  /** First index that the leader had when the state machine was told; -1: it is not at work. */
  #firstIndex = INVALID_INDEX;
  /** What the state machine has come to, until it is dealt with. */
  #outcome: { readonly installed: TermIndex | undefined } | undefined;
  /** Deals with it when no leader asks. */
  #unasked: Timer | undefined;
  /** What a leader is told that asks next. */
  #answer: Answer | undefined;
  /** The snapshot that is in place, until entries follow it. */
  #justInstalled = INVALID_INDEX;
  #isClosed = false;

  /** `inOrder` does something after the requests that are there. */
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

  async take(request: InstallSnapshotRequest, first: TermIndex): Promise<Answer> {
    if (this.#answer === undefined && !this.inProgress) {
      const own = this.#deps.stateMachine.getLatestSnapshot()?.termIndex.index ?? INVALID_INDEX;
      if (own >= 0 && first.index >= 0 && own + 1 >= first.index) return [ALREADY_INSTALLED, own];
      await this.#tell(request, first);
    }
    try {
      await this.#conclude();
    } catch (error) {
      this.#failed(error);
      throw error;
    }
    const answer = this.#answer ?? [IN_PROGRESS, 0];
    this.#answer = undefined;
    return answer;
  }

  /** Nothing is put in place any more without a leader that asks. */
  close(): void {
    this.#isClosed = true;
    this.#unasked?.cancel();
  }

  /**
   * A leader asks for it soon. But the one that had it fetched may be gone, and the next one have
   * more of the log: it would never ask, and be refused its entries for ever (spec: H-14).
   */
  #fetched(installed: TermIndex | undefined): void {
    const { runtime, config } = this.#deps;
    this.#outcome = { installed };
    if (this.#isClosed) return;
    this.#unasked = runtime.timers.schedule(config.engine.rpcTimeoutMaxMs, () => {
      this.#inOrder(() => this.#conclude().catch((error) => this.#failed(error)));
    });
  }

  /** Puts in place what was fetched, if that is done. */
  async #conclude(): Promise<void> {
    const outcome = this.#outcome;
    if (outcome === undefined) return;
    this.#outcome = undefined;
    this.#unasked?.cancel();
    const { installed } = outcome;
    if (installed === undefined) {
      await this.#finish();
      this.#event('SNAPSHOT_UNAVAILABLE', INVALID_INDEX);
      this.#answer = [SNAPSHOT_UNAVAILABLE, 0];
      return;
    }
    const { index } = installed;
    await this.#reload.install(installed, undefined);
    await this.#finish();
    this.#event('SNAPSHOT_INSTALLED', index);
    this.#justInstalled = index;
    this.#answer = [SNAPSHOT_INSTALLED, index];
  }

  /**
   * The leader sends entries: the first ones after a snapshot conclude it (spec: consensus 3.5).
   */
  entriesTaken(): void {
    this.#answer = undefined;
    const { engine, storage, fail } = this.#deps;
    if (storage.isFetching && !engine.isConfigurationStale && !this.inProgress) {
      storage.persistFetching(false).catch((error) => fail(toError(error)));
    }
    if (this.#justInstalled === INVALID_INDEX) return;
    this.#event('SUCCESS', this.#justInstalled);
    this.#justInstalled = INVALID_INDEX;
  }

  async #tell(request: InstallSnapshotRequest, first: TermIndex): Promise<void> {
    const { engine, stateMachine, logger } = this.#deps;
    const failed = (error: unknown): void => this.#failed(error);
    this.#firstIndex = first.index;
    await this.#reload.inTurn(() => engine.setInstalling(true));
    this.#failReads();
    logger.log('info', `${request.requestorId} has the log from ${first.index} on only`);
    try {
      await this.#deps.storage.persistFetching(true);
      const fetching = stateMachine.events?.notifyInstallSnapshotFromLeader?.(
        roleInfoOf(this.#deps),
        first,
      );
      if (isNothing(fetching)) this.#fetched(undefined);
      else fetching.then((installed) => this.#fetched(placeOf(installed))).catch(failed);
    } catch (error) {
      failed(error);
    }
  }

  /** The leader tells again, and the state machine tries anew (spec: H-14). */
  #failed(error: unknown): void {
    const text = `a snapshot was not fetched, or not put in place: ${messageOf(error)}`;
    this.#deps.logger.log('error', text, { error });
    void this.#finish().catch(() => undefined);
  }

  async #finish(): Promise<void> {
    this.#firstIndex = INVALID_INDEX;
    const { engine } = this.#deps;
    await this.#reload.inTurn(() => engine.setInstalling(false));
  }

  /** This server may not know yet that it is to be a member. */
  #event(result: string, index: number): void {
    notifyStateMachine(this.#deps, (events) => {
      const { self } = roleInfoOf(this.#deps);
      return events.notifySnapshotInstalled?.(result, index, self);
    });
  }
}

/** Machines in plain JavaScript may say it as those in Java do. */
function isNothing(answer: unknown): answer is undefined {
  return answer === undefined || answer === null;
}

/** What the state machine says that it has fetched. The log lets go of all before it. */
function placeOf(answer: TermIndex | undefined): TermIndex | undefined {
  if (isNothing(answer)) return undefined;
  if (Number.isSafeInteger(answer.term) && Number.isSafeInteger(answer.index)) return answer;
  throw new TypeError(
    'notifyInstallSnapshotFromLeader answered without term and index of a snapshot',
  );
}
