import type { Timer } from 'kontiki';
import { randomUuid } from '../common/ids.js';
import { backoffMs } from '../common/time.js';
import { RELEASE_LEVEL } from '../db/levels.js';
import type { NodeRef } from '../model/blocks.js';
import { messageOf } from '../model/errors.js';
import type { Heartbeat, HeartbeatReply } from '../rpc/api/heartbeat-api.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import { takeAbsent } from './absent-replicas.js';
import type { Commands } from './commands.js';
import type { Environment } from './environment.js';
import { ReplicaReporter } from './replica-reporter.js';
import type { ContainerSet } from './storage/container-set.js';
import type { Pipelines } from './write/pipelines.js';

export interface HeartbeatsDependencies {
  readonly environment: Environment;
  readonly node: NodeRef;
  readonly scm: ScmClient;
  readonly raisesReplicas?: boolean | undefined;
  readonly zone?: string | undefined;
  /**
   * While other nodes cannot reach this one, it sends no heartbeats. So the SCM treats it as the
   * silent node that it is for them, and sends no writer or reader to it.
   */
  readonly isCutOff?: (() => boolean) | undefined;
  readonly containers: ContainerSet;
  readonly pipelines: Pick<Pipelines, 'reports'>;
  readonly commands: Pick<Commands, 'execute' | 'repairs' | 'failedRepairs'>;
}

/** Changes that come in a burst share a heartbeat. */
const GATHER_MS = 5;
/** After this long, a heartbeat is abandoned for one with newer reports. */
const REPLY_TIMEOUT_MS = 5000;
const MAX_RETRY_PAUSE_MS = 1000;
/** A busy SCM misses single heartbeats, while the node's gateway still serves. */
const LOST_AFTER_MS = 3 * REPLY_TIMEOUT_MS;
/** A deposed leader steps down before it has answered this many heartbeats in a row. */
const MAX_STALE_REPLIES = 5;

/** Reports to the SCM, and passes on its commands. */
export class Heartbeats {
  isRegistered = false;
  /** Until the SCM says that this node has the data that it should hold. */
  isCatchingUp = true;
  /** Until the SCM says otherwise. */
  isFrozen = true;
  /** The SCM has answered with an earlier term for a while: it was restored from an old copy. */
  get isScmOutdated(): boolean {
    return this.#staleReplies > MAX_STALE_REPLIES;
  }

  /** The SCM has replied to no heartbeat for a long time, or to none yet. */
  get hasLostScm(): boolean {
    const silentMs = this.#deps.environment.runtime.clock.nowMs() - this.#repliedAtMs;
    return !this.isRegistered && silentMs > LOST_AFTER_MS;
  }

  #repliedAtMs = Number.NEGATIVE_INFINITY;
  #staleReplies = 0;
  readonly #deps: HeartbeatsDependencies;
  readonly #startId: string;
  readonly #reporter: ReplicaReporter;
  #term = 0;
  #serial = 0;
  #failures = 0;
  #hasNews = false;
  /** Undefined while a heartbeat is in flight. */
  #timer: Timer | undefined;
  #inFlight: AbortController | undefined;

  constructor(dependencies: HeartbeatsDependencies) {
    this.#deps = dependencies;
    this.#startId = randomUuid(dependencies.environment.runtime);
    const { containers, environment } = dependencies;
    const reported = { containers, changed: containers.changed };
    this.#reporter = new ReplicaReporter(reported, environment.settings.reportPageReplicas);
  }

  start(): void {
    this.#schedule(0);
  }

  stop(): void {
    this.isRegistered = false;
    this.#timer?.cancel();
    this.#inFlight?.abort(this.#deps.environment.signal.reason);
  }

  /** Sends the next heartbeat now. */
  hurry(): void {
    if (this.#hasNews) return;
    this.#hasNews = true;
    if (this.#timer !== undefined) this.#schedule(GATHER_MS);
  }

  #schedule(delayMs: number): void {
    const { runtime, signal } = this.#deps.environment;
    this.#timer?.cancel();
    if (!signal.aborted) this.#timer = runtime.timers.schedule(delayMs, () => void this.#beat());
  }

  async #beat(): Promise<void> {
    const { environment, commands } = this.#deps;
    const { runtime, logger, signal } = environment;
    this.#timer = undefined;
    this.#hasNews = false;
    if (this.#deps.isCutOff?.() === true) {
      this.isRegistered = false;
      return this.#schedule(MAX_RETRY_PAUSE_MS);
    }
    const controller = new AbortController();
    this.#inFlight = controller;
    const timeout = runtime.timers.schedule(REPLY_TIMEOUT_MS, () =>
      controller.abort(new Error(`no reply within ${REPLY_TIMEOUT_MS} ms`)),
    );
    try {
      const heartbeat = this.#collect();
      // The SCM acts on a report, so a crash must not undo it.
      await environment.index.secure();
      const reply = await this.#deps.scm.call('heartbeat', heartbeat, {
        signal: controller.signal,
      });
      signal.throwIfAborted();
      // Of a page before the last, the SCM takes only the replicas.
      for (const { containerId } of heartbeat.page?.isLast === false ? [] : heartbeat.failedSyncs)
        commands.failedRepairs.delete(containerId);
      this.#onReply(heartbeat, reply);
    } catch (error) {
      if (signal.aborted) return;
      const text = `the SCM does not answer heartbeats: ${messageOf(error)}`;
      if (this.#failures === 0) logger.log('warn', text);
      this.isRegistered = false;
      this.#reporter.onFailure();
      this.#schedule(backoffMs(this.#failures++, MAX_RETRY_PAUSE_MS));
    } finally {
      timeout.cancel();
    }
  }

  #onReply(heartbeat: Heartbeat, reply: HeartbeatReply): void {
    this.isRegistered = true;
    this.#repliedAtMs = this.#deps.environment.runtime.clock.nowMs();
    this.#failures = 0;
    const isStale = reply.term < this.#term;
    this.#reporter.onReply(heartbeat, reply, isStale);
    const { isUnfinished } = this.#reporter;
    this.#staleReplies = isStale ? this.#staleReplies + 1 : 0;
    if (!isUnfinished && reply.isCatchingUp !== true) this.isCatchingUp = false;
    if (!isStale) this.isFrozen = reply.isFrozen === true;
    this.#term = Math.max(this.#term, reply.term);
    if (!isStale) for (const command of reply.commands) this.#deps.commands.execute(command);
    const isUrgent = this.#hasNews || (isUnfinished && !heartbeat.isFullReport);
    // An outdated SCM would otherwise get the first page again and again, without a pause.
    if (isStale && heartbeat.page !== undefined) this.#schedule(MAX_RETRY_PAUSE_MS);
    else this.#schedule(isUrgent ? GATHER_MS : reply.intervalMs);
  }

  #collect(): Heartbeat {
    const { environment, node, zone, containers, pipelines, commands } = this.#deps;
    const { lasting } = containers.disks;
    const mustClose = containers.unclosed().filter(({ row, disk, hasManyTombstones }) => {
      const isDiskDone = disk !== undefined && (disk.freeBytes === 0 || !lasting.includes(disk));
      return row.state === 'open' && (row.isCorrupt || isDiskDone || hasManyTombstones);
    });
    const absent = takeAbsent(containers.absent, containers);
    return {
      node,
      level: RELEASE_LEVEL,
      knowsShards: true,
      ...(this.#deps.raisesReplicas && { raisesReplicas: true }),
      ...(zone !== undefined && { zone }),
      startId: this.#startId,
      serial: ++this.#serial,
      disks: containers.disks.all.map((disk) => containers.reportOf(disk)),
      pipelines: pipelines.reports,
      ...this.#reporter.take(),
      ...(absent.length > 0 && { absent }),
      closeContainerIds: mustClose.map(({ id }) => id),
      syncs: commands.repairs,
      failedSyncs: [...commands.failedRepairs].map(([containerId, message]) => ({
        containerId,
        message,
      })),
      bytesWritten: environment.metrics.written.value,
      bytesRead: environment.metrics.read.value,
    };
  }
}
