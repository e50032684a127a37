import { toError } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { Runtime } from '../../../common/runtime.js';
import type { SnapshotTransfer } from '../../../core/messages.js';
import type { RaftEngine } from '../../../core/types.js';
import { RaftIOException, TimeoutIOException } from '../../../protocol/exceptions.js';
import type { RaftPeer } from '../../../protocol/peer.js';
import {
  type InstallSnapshotReply,
  type InstallSnapshotRequest,
  InstallSnapshotResult,
} from '../../../protocol/server-messages.js';
import type { CallRoute, PeerStubs } from '../../../rpc/ratis/server/peer-stubs.js';
import type { VirtualFileSystem } from '../../../runtime/index.js';
import type { StateMachine } from '../../../statemachine/types.js';
import { isCorruption } from '../../../storage/errors.js';
import type { RaftLog } from '../../../storage/types.js';
import { notifyStateMachine } from '../../apply/state-machine-events.js';
import type { CommitInfos } from '../../shared/commit-infos.js';
import type { ServerConfig } from '../../shared/server-config.js';
import type { DivisionMeter } from '../../telemetry/division-meter.js';
import type { OutgoingSnapshot, SnapshotSource } from '../snapshot-source.js';
import { InstallCall, type InstallCallOptions } from './install-call.js';
import { InstallState } from './install-state.js';
import { resultName, SnapshotSender, type SnapshotSenderOptions } from './snapshot-sender.js';
import type { SnapshotTransfers, TransferTicket } from './snapshot-transfers.js';

/** Back-off after a failed transfer; it doubles each time. */
const PAUSE_MIN_MS = 50;
const PAUSE_MAX_MS = 5000;
/**
 * The retry delay while a follower is still loading the previous snapshot, which is not a failure.
 */
const BUSY_PAUSE_MS = 500;
/** After a timeout, chunks shrink by this factor, down to this size. */
const CHUNK_DIVISOR = 8;
const CHUNK_MIN_BYTES = 16 * 1024;
/** A state in a database is there to save memory, which the chunks in flight must not take. */
const COPY_CHUNK_BYTES = 1024 * 1024;

export type InstallSource = Pick<SnapshotSource, 'hasSnapshot' | 'open' | 'corrupted'>;

/** What `FollowerInstall` uses of its division. */
export interface FollowerInstallDependencies {
  readonly memberId: string;
  readonly config: ServerConfig;
  readonly fileSystem: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly meter: Pick<DivisionMeter, 'snapshotSent'>;
  readonly stateMachine: StateMachine;
  readonly log: Pick<RaftLog, 'startIndex' | 'termAt'>;
  readonly engine: Pick<
    RaftEngine,
    | 'configuration'
    | 'currentTerm'
    | 'lastIndex'
    | 'onFollowerInstalled'
    | 'onSnapshotFailed'
    | 'onSnapshotReply'
    | 'onSnapshotTransfer'
  >;
  readonly commitInfos: Pick<CommitInfos, 'update'>;
  readonly snapshotTransfers: SnapshotTransfers;
  nowMs(): number;
  submit(input: () => void): boolean;
}

/**
 * Catches up one follower with a snapshot, in chunks or by notification as configured, when its
 * appender finds that entries are not enough (spec: consensus 3.8.4, 5.3, 5.4). Entries and
 * heartbeats continue independently.
 */
export class FollowerInstall {
  readonly #deps: FollowerInstallDependencies;
  readonly #peer: RaftPeer;
  readonly #epoch: number;
  readonly #stubs: PeerStubs;
  readonly #route: CallRoute;
  readonly #source: InstallSource;
  readonly #state = new InstallState();
  #ticket: TransferTicket | undefined;
  /** Releases the files of the attempt. */
  #files: AbortController | undefined;
  #chunkBytes: number;
  #failures = 0;
  /** A transfer has failed. An unreachable follower says nothing against the snapshot. */
  #isSuspect = false;

  constructor(
    deps: FollowerInstallDependencies,
    peer: RaftPeer,
    epoch: number,
    stubs: PeerStubs,
    route: CallRoute,
    source: InstallSource,
  ) {
    this.#deps = deps;
    this.#peer = peer;
    this.#epoch = epoch;
    this.#stubs = stubs;
    this.#route = route;
    this.#source = source;
    this.#chunkBytes = deps.stateMachine.durableApi ? COPY_CHUNK_BYTES : Number.POSITIVE_INFINITY;
  }

  /**
   * Starts a transfer, unless one is in progress or the back-off has not elapsed. With
   * `isCurrent` it brings all that the leader has applied, and not only its latest snapshot.
   */
  start(isCurrent = false): void {
    const { nowMs, config } = this.#deps;
    if (!this.#state.mayStart(nowMs())) return;
    if (config.snapshot.install.chunksEnabled) this.#enqueue(isCurrent);
    else this.#notify();
  }

  stop(): void {
    this.#state.stop();
    this.#ticket?.leave();
    this.#files?.abort();
  }

  /** Queues behind other groups' transfers to this follower. Heartbeats continue meanwhile. */
  #enqueue(isCurrent: boolean): void {
    this.#state.enter('queued');
    this.#ticket = this.#deps.snapshotTransfers.enter(this.#peer.id, () => this.#probe(isCurrent));
  }

  /** Ends the attempt, once the engine knows its outcome. */
  #finish(pauseMs: number): void {
    this.#ticket?.leave();
    this.#files?.abort();
    this.#ticket = undefined;
    this.#state.finish(this.#deps.nowMs() + pauseMs);
  }

  /** Gets the files. A copy is costly, so that waits until the follower has shown up. */
  #prepare(isCurrent: boolean, acceptsRetryCache: boolean): void {
    const { engine, submit, nowMs } = this.#deps;
    this.#state.enter('preparing');
    this.#files = new AbortController();
    // From this reply on, the log keeps the entries that follow the snapshot.
    submit(() => engine.onSnapshotReply(this.#peer.id, this.#epoch, { kind: 'pending' }, nowMs()));
    this.#source.open(this.#files.signal, isCurrent).then(
      (files) => this.#send(acceptsRetryCache ? files : { ...files, retryCacheFile: undefined }),
      (error) => this.#failed(toError(error)),
    );
  }

  /**
   * Probes whether the follower is ready for a snapshot and accepts a retry cache file. A request
   * without a body has no effect, and Ratis replies to it too. A chunk cannot serve as the probe:
   * Ratis pauses the state machine on each chunk, and not all can be paused twice.
   */
  #probe(isCurrent: boolean): void {
    const { engine, memberId } = this.#deps;
    if (!isCurrent && !this.#source.hasSnapshot) {
      this.#failed(new RaftIOException(`${memberId} has no snapshot that could be sent`), true);
      return;
    }
    this.#call('probing', this.#request(engine.currentTerm, undefined), (reply, error) => {
      if (reply === undefined) this.#failed(error ?? new RaftIOException('no reply'));
      else if (reply.result === InstallSnapshotResult.CONF_MISMATCH) {
        this.#prepare(isCurrent, reply.acceptsRetryCache);
      } else if (reply.result === InstallSnapshotResult.IN_PROGRESS) {
        this.#replied(reply);
        this.#finish(BUSY_PAUSE_MS);
      } else {
        this.#replied(reply);
        this.#failed(new RaftIOException(`the follower replied ${resultName(reply.result)}`));
      }
    });
  }

  #call(
    stage: 'probing' | 'notifying',
    request: InstallSnapshotRequest,
    onEnd: InstallCallOptions['onEnd'],
  ): void {
    const options: InstallCallOptions = {
      request,
      timeoutMs: this.#deps.config.rpcRequestTimeoutMs,
      timers: this.#deps.runtime.timers,
      open: (listener) => this.#stubs.openInstallStream(listener, this.#route),
      onEnd,
    };
    this.#state.enter(stage, () => new InstallCall(options));
  }

  #send({ snapshot, directory, retryCacheFile }: OutgoingSnapshot): void {
    if (this.#state.isStopped) return;
    const { config, fileSystem, runtime, logger } = this.#deps;
    const chunkSizeMaxBytes = Math.min(this.#chunkBytes, config.snapshot.install.chunkSizeMaxBytes);
    const { index } = snapshot.termIndex;
    const leaderTerm = this.#deps.engine.currentTerm;
    logger.log('info', `sending the snapshot at ${index} to ${this.#peer.id}`);
    this.#deps.meter.snapshotSent(true);
    this.#report({ stage: 'sending', index });
    const options: SnapshotSenderOptions = {
      snapshot,
      requestId: uuidText(runtime.random.bytes(16)),
      stateMachineDirectory: directory,
      retryCacheFile,
      isSuspect: this.#isSuspect,
      config: { ...config.snapshot.install, chunkSizeMaxBytes },
      fs: fileSystem,
      timers: runtime.timers,
      open: (listener) => this.#stubs.openInstallStream(listener, this.#route),
      send: (stream, body) => {
        if (body.done) this.#report({ stage: 'sent', index });
        return !this.#state.isStopped && stream.send(this.#request(leaderTerm, body));
      },
      onReply: (reply) => {
        this.#ticket?.progressed();
        this.#replied(reply);
      },
      onEnd: (error) => {
        this.#isSuspect = error !== undefined;
        if (error === undefined) {
          this.#installed(index);
          this.#finish(0);
        } else {
          if (isCorruption(error)) this.#source.corrupted(index);
          // The timeout is for each chunk, so a slow link needs smaller ones.
          if (error instanceof TimeoutIOException) {
            this.#chunkBytes = Math.max(
              CHUNK_MIN_BYTES,
              Math.floor(chunkSizeMaxBytes / CHUNK_DIVISOR),
            );
          }
          this.#failed(error);
        }
      },
    };
    this.#state.enter('sending', () => new SnapshotSender(options));
  }

  #notify(): void {
    const { engine, log, config, meter } = this.#deps;
    meter.snapshotSent(false);
    const term = log.termAt(log.startIndex);
    const firstAvailable =
      term === undefined
        ? { term: engine.currentTerm, index: engine.lastIndex + 1 }
        : { term, index: log.startIndex };
    const body = { kind: 'notification', firstAvailable } as const;
    const request = this.#request(engine.currentTerm, body);
    this.#call('notifying', request, (reply, error) => {
      if (reply === undefined) this.#failed(error ?? new RaftIOException('no reply'));
      else {
        this.#notified(request, reply);
        // Rate-limit the repeated notifications.
        this.#finish(config.engine.rpcTimeoutMinMs / 4);
      }
    });
  }

  #notified(request: InstallSnapshotRequest, reply: InstallSnapshotReply): void {
    const { ALREADY_INSTALLED, SNAPSHOT_INSTALLED, SNAPSHOT_UNAVAILABLE } = InstallSnapshotResult;
    this.#replied(reply);
    const index = reply.body?.kind === 'snapshotIndex' ? reply.body.snapshotIndex : -1;
    const { log } = this.#deps;
    const notify = (result: string, at: number): void =>
      notifyStateMachine(this.#deps, (events) => {
        return events.notifySnapshotInstalled?.(result, at, this.#peer);
      });
    if (reply.result === SNAPSHOT_UNAVAILABLE) notify('SNAPSHOT_UNAVAILABLE', -1);
    if (reply.result !== ALREADY_INSTALLED && reply.result !== SNAPSHOT_INSTALLED) return;
    // The fetched snapshot may cover a configuration change that is no longer in the log, so the
    // follower must receive it in one more request.
    if (request.lastConfiguration?.index !== this.#deps.engine.configuration.index) return;
    this.#installed(index);
    const isEnough = reply.result === SNAPSHOT_INSTALLED && index + 1 >= log.startIndex;
    if (isEnough) notify('SUCCESS', index);
  }

  #replied(reply: InstallSnapshotReply): void {
    const { NOT_LEADER, IN_PROGRESS, CONF_MISMATCH, SNAPSHOT_EXPIRED } = InstallSnapshotResult;
    const { engine, submit, nowMs, logger } = this.#deps;
    const { result, term } = reply;
    const isRefused = result === CONF_MISMATCH || result === SNAPSHOT_EXPIRED;
    if (isRefused) logger.log('warn', `${this.#peer.id} refuses snapshots: ${resultName(result)}`);
    const isKnown = result >= 0 && result <= SNAPSHOT_EXPIRED;
    const received =
      result === NOT_LEADER
        ? ({ kind: 'notLeader', term } as const)
        : result === IN_PROGRESS
          ? ({ kind: 'loading' } as const)
          : ({ kind: isRefused || !isKnown ? 'pending' : 'attempted' } as const);
    submit(() => engine.onSnapshotReply(this.#peer.id, this.#epoch, received, nowMs()));
  }

  #report(transfer: SnapshotTransfer): void {
    const { engine, submit, nowMs } = this.#deps;
    submit(() => engine.onSnapshotTransfer(this.#peer.id, this.#epoch, transfer, nowMs()));
  }

  #installed(index: number): void {
    const { engine, submit, nowMs, logger, commitInfos } = this.#deps;
    this.#failures = 0;
    logger.log('info', `${this.#peer.id} has the snapshot at ${index}`);
    submit(() => {
      commitInfos.update(this.#peer.id, index);
      engine.onFollowerInstalled(this.#peer.id, this.#epoch, index, nowMs());
    });
  }

  #failed(error: Error, hasNone = false): void {
    if (this.#state.isStopped) return;
    const { engine, submit, nowMs } = this.#deps;
    if (error instanceof TimeoutIOException) this.#report({ stage: 'unanswered' });
    else submit(() => engine.onSnapshotFailed(this.#peer.id, this.#epoch, hasNone, nowMs()));
    const pauseMs = Math.min(PAUSE_MAX_MS, PAUSE_MIN_MS * 2 ** this.#failures++);
    this.#finish(pauseMs);
    const text = `no snapshot for ${this.#peer.id}, retry in ${pauseMs} ms: ${error.message}`;
    this.#deps.logger.log('warn', text);
  }

  #request(leaderTerm: number, body: InstallSnapshotRequest['body']): InstallSnapshotRequest {
    const { from, to, groupId } = this.#route;
    return {
      requestorId: from,
      replyId: to,
      groupId,
      // A non-zero id would make a Ratis follower refuse the chunks of a later leader (spec: H-24).
      callId: 0,
      leaderTerm,
      body,
      lastConfiguration: this.#deps.engine.configuration,
    };
  }
}

/** A random UUID of version 4, as text. */
function uuidText(random: Uint8Array): string {
  const bytes = random.slice();
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x40;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  const hex = Buffer.from(bytes).toString('hex');
  return [8, 12, 16, 20, 32].map((end, i) => hex.slice([0, 8, 12, 16, 20][i], end)).join('-');
}
