import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Tracing } from '../../common/tracing.js';
import type { RaftEngine } from '../../core/types.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { ReplyCheck } from '../../rpc/ratis/server/identity-check.js';
import type { PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import type { RaftLog } from '../../storage/types.js';
import type { CommitInfos } from '../shared/commit-infos.js';
import type { ServerConfig } from '../shared/server-config.js';
import type {
  FollowerInstallDependencies,
  InstallSource,
} from '../snapshot/send/follower-install.js';
import { FollowerInstall } from '../snapshot/send/follower-install.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import type { OperatorLog } from '../telemetry/operator-log.js';
import type { PendingWrites } from '../write/pending-write.js';
import { Appender, type AppenderHooks } from './appender.js';

/** A group closes its stream to a follower after this long without entries. */
const IDLE_STREAM_MS = 10_000;

/** What `Appenders` uses of its division. */
export type AppendersDependencies = FollowerInstallDependencies & {
  readonly selfId: RaftPeerId;
  readonly groupId: RaftGroupId;
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly operatorLog: Pick<OperatorLog, 'peerReplied' | 'peerFailed'>;
  readonly meter: Pick<DivisionMeter, 'follower'>;
  readonly tracing: Tracing | undefined;
  readonly log: RaftLog;
  readonly engine: RaftEngine;
  readonly commitInfos: Pick<CommitInfos, 'messages' | 'update'>;
  readonly identity: ReplyCheck;
  stubsOf(peer: RaftPeer): PeerStubs | undefined;
  nowMs(): number;
  submit(input: () => void): boolean;
  fail(error: Error): void;
};

/** The appenders of a leader, by follower. */
export class Appenders {
  readonly #deps: AppendersDependencies;
  readonly #hooks: AppenderHooks;
  readonly #byPeer = new Map<RaftPeerId, Appender>();
  /** The values of `#byPeer`, which every step of the driver visits twice. */
  #all: readonly Appender[] = [];
  readonly #installs = new Map<RaftPeerId, FollowerInstall>();
  readonly #source: InstallSource;

  /** `writes` supplies the entries' trace contexts. */
  constructor(
    deps: AppendersDependencies,
    writes: Pick<PendingWrites, 'get'>,
    source: InstallSource,
    reports: AppenderHooks['reports'],
  ) {
    this.#deps = deps;
    this.#source = source;
    const { config, engine, log, logger, commitInfos } = deps;
    this.#hooks = {
      engine,
      log,
      logger,
      reports,
      limits: {
        maxBytes: config.appendByteLimit,
        maxCount: config.appendElementLimit === 0 ? 1 << 20 : config.appendElementLimit,
        withData: true,
      },
      heartbeatPollMs: Math.max(1, config.engine.rpcTimeoutMinMs / 8),
      heartbeatSlackMs: config.engine.heartbeatSlackMs,
      idleStreamMs: IDLE_STREAM_MS,
      commitInfos: () => commitInfos.messages,
      spanContextOf: ({ term, index }) =>
        deps.tracing === undefined ? undefined : writes.get(term, index)?.request.spanContext,
      nowMs: deps.nowMs,
      submit: deps.submit,
      peerReplied: (peerId) => deps.operatorLog.peerReplied(peerId),
      peerFailed: (peerId, reason) => deps.operatorLog.peerFailed(peerId, reason),
      followerCommit: (peerId, commitIndex) => commitInfos.update(peerId, commitIndex),
      needsSnapshot: (peerId) => {
        if (reports?.allowsSnapshot() !== false) this.#installs.get(peerId)?.start();
      },
      logCorrupted: (error) => deps.fail(error),
      readFailed: (peerId, error) =>
        logger.log('error', `cannot read entries for ${peerId}, retrying: ${messageOf(error)}`, {
          error,
        }),
    };
  }

  start(peer: RaftPeer, epoch: number): void {
    const peerId = peer.id;
    this.#drop(peerId);
    const { selfId, groupId, logger } = this.#deps;
    const stubs = this.#deps.stubsOf(peer);
    if (stubs === undefined) {
      logger.log('warn', `peer ${peerId} has no address: nothing is replicated to it`);
      return;
    }
    const route = { from: selfId, to: peerId, groupId, identity: this.#deps.identity };
    const meter = this.#deps.meter.follower(peerId, this.#deps.config.rpcRequestTimeoutMs);
    this.#byPeer.set(peerId, new Appender(epoch, stubs, route, this.#hooks, meter));
    this.#all = [...this.#byPeer.values()];
    this.#installs.set(
      peerId,
      new FollowerInstall(this.#deps, peer, epoch, stubs, route, this.#source),
    );
  }

  stop(peerId: RaftPeerId, epoch: number): void {
    if (this.#byPeer.get(peerId)?.epoch === epoch) this.#drop(peerId);
  }

  wake(peerId: RaftPeerId): void {
    const appender = this.#byPeer.get(peerId);
    if (appender !== undefined) appender.pumpAtMs = 0;
  }

  /** Sends the current state to a follower that has asked for it. */
  sendState(peerId: RaftPeerId): void {
    this.#installs.get(peerId)?.start(true);
  }

  /** The number of requests with entries in flight to a follower. */
  pendingOf(peerId: RaftPeerId): number {
    return this.#byPeer.get(peerId)?.pending ?? 0;
  }

  stopAll(): void {
    for (const peerId of [...this.#byPeer.keys()]) this.#drop(peerId);
  }

  #drop(peerId: RaftPeerId): void {
    this.#byPeer.get(peerId)?.stop();
    this.#byPeer.delete(peerId);
    this.#all = [...this.#byPeer.values()];
    this.#installs.get(peerId)?.stop();
    this.#installs.delete(peerId);
  }

  /** Pumps the appenders that are due. */
  pump(nowMs: number): void {
    const all = this.#all;
    for (let at = 0; at < all.length; at++) {
      const appender = all[at] as Appender;
      if (appender.pumpAtMs <= nowMs) appender.pump();
    }
  }

  pumpAtMs(): number {
    let atMs = Number.POSITIVE_INFINITY;
    const all = this.#all;
    for (let at = 0; at < all.length; at++) atMs = Math.min(atMs, (all[at] as Appender).pumpAtMs);
    return atMs;
  }
}
