/**
 * Starts, watches and ends the gateway threads of a node (spec: O-111). The main thread owns the
 * port and has a gateway of its own, which serves whenever no other thread does.
 */
import type { Socket } from 'node:net';
import type { Logger, Runtime, Timer } from 'kontiki';
import { Demand, type FreedMemory } from 'kontiki/internal';
import { ABORT_TIMEOUT_MS } from '../../client/data/data-writer.js';
import { within } from '../../common/time.js';
import { messageOf } from '../../model/errors.js';
import { durationText } from '../../model/text.js';
import type { GatewayMember, GatewayTeam, S3Settings } from '../../s3/index.js';
import { Tally, tallyBytesOf } from '../../s3/tally.js';
import type { ThreadPlatform } from './platform.js';
import { type Certificates, type Conditions, type ThreadSetup, unpackRecord } from './protocol.js';
import { connectionsToShed } from './shedding.js';
import { ThreadLink, type ThreadLinkOptions, type ThreadState } from './thread-link.js';
import { writeLine } from './thread-log.js';

type Settings = Pick<
  Required<S3Settings>,
  'threads' | 'minThreads' | 'threadCheckMs' | 'threadTimeoutMs' | 'closeGraceMs'
>;

export interface ThreadPoolOptions extends Pick<ThreadLinkOptions, 'datanode'> {
  readonly platform: ThreadPlatform;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly settings: Settings;
  readonly certificates: Certificates;
  readonly handlers: Omit<ThreadLinkOptions['handlers'], 'served' | 'log'>;
  setup(): Omit<ThreadSetup, 'certificates' | 'source' | 'tally' | 'row' | 'conditions'>;
  conditions(): Omit<Conditions, 'threads'>;
}

/** A start loads all the code, which takes long on a machine that is short of CPU. */
const START_TIMEOUT_MS = 60_000;
/** What a thread gets beyond the time for its requests and their aborts, and then again to exit. */
const CLOSE_MS = 3000;
const MAX_PAUSE_CHECKS = 600;

const STUCK =
  's3: a gateway thread that was replaced is still stuck, and keeps its memory and perhaps a ' +
  'core. Unless a drive hangs and recovers, restart the node to free them';

export class ThreadPool {
  /** For the gateway of the main thread. */
  readonly team: GatewayTeam;
  readonly #options: ThreadPoolOptions;
  readonly #demand: Demand;
  readonly #tally: SharedArrayBuffer;
  /** A thread keeps its row until it has exited, which limits how many can be stuck (O-111c). */
  readonly #freeRows: number[];
  readonly #links = new Set<ThreadLink>();
  readonly #freedMemory: Pick<FreedMemory, 'schedule' | 'cancel'> | undefined;
  #certificates: Certificates;
  #own: GatewayMember | undefined;
  #timer: Timer | undefined;
  #failedStarts = 0;
  #pauseChecks = 0;
  /**
   * Whether the main thread accepts from a shared socket. It is `changing` while that is copied.
   */
  #accepts: boolean | 'changing' = true;
  /** After a failure, the main thread continues to accept for this many checks. */
  #parkPauseChecks = 0;
  #isClosed = false;

  constructor(options: ThreadPoolOptions) {
    const { platform, settings } = options;
    const most = Math.max(settings.threads, settings.minThreads);
    this.#options = options;
    this.#certificates = options.certificates;
    this.#freedMemory = platform.freedMemory?.(options.logger);
    this.#demand = new Demand(settings.minThreads, most);
    this.#freeRows = Array.from({ length: 2 * most }, (_, n) => n + 1);
    this.#tally = new SharedArrayBuffer(tallyBytesOf(2 * most + 1));
    const handOver = (socket: Socket): boolean => this.#handOver(socket);
    this.team = {
      tally: new Tally(this.#tally, 0),
      threads: () => this.#in('serving').length,
      ...(platform.accepting === 'handOver' && { handOver }),
    };
  }

  /** Resolves when the threads that always run have started, or have failed to. */
  async start(own: GatewayMember): Promise<void> {
    this.#own = own;
    this.#scheduleCheck();
    this.#resize(this.#freeRows.length);
    await Promise.all([...this.#links].map(({ started }) => started));
    await this.#steer();
  }

  updateTls(renewed: Certificates): void {
    this.#certificates = { ...this.#certificates, ...renewed };
    for (const link of this.#in('starting', 'serving', 'retiring')) link.updateTls(renewed);
  }

  async close(): Promise<void> {
    const { runtime, settings } = this.#options;
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#freedMemory?.cancel();
    const links = [...this.#links];
    if (links.length === 0) return;
    const exited = Promise.all(links.map((link) => link.exited));
    for (const link of links) link.close();
    await within(runtime, settings.closeGraceMs + ABORT_TIMEOUT_MS + CLOSE_MS, exited);
    for (const link of links) link.end(new Error('it did not close in time'));
    await within(runtime, CLOSE_MS, exited);
  }

  #in(...states: readonly ThreadState[]): ThreadLink[] {
    return [...this.#links].filter(({ state }) => states.includes(state));
  }

  #scheduleCheck(): void {
    const { runtime, settings } = this.#options;
    this.#timer = runtime.timers.schedule(settings.threadCheckMs, () => this.#check(), true);
  }

  #check(): void {
    const { platform, settings } = this.#options;
    this.#scheduleCheck();
    const loads = this.#in('serving').map(({ load }) => load);
    for (const link of [...this.#links]) {
      const { threadTimeoutMs, threadCheckMs } = settings;
      const timeoutMs = Math.max(threadTimeoutMs, link.state === 'starting' ? START_TIMEOUT_MS : 0);
      const checksMax = Math.ceil(timeoutMs / threadCheckMs);
      if (link.state !== 'ended' && link.missedChecks >= checksMax) {
        const limit = `s3.threadTimeoutMs is ${threadTimeoutMs}`;
        link.end(new Error(`it has not answered for ${durationText(timeoutMs)} (${limit})`));
        continue;
      }
      if (link.missedChecks === checksMax) this.#options.logger.log('warn', STUCK);
      link.check(this.#conditions(), link.isAvailable ? connectionsToShed(link.load, loads) : 0);
    }
    const own = this.#own && { ...this.#own.takeLoad(), busy: platform.busy() };
    if (own !== undefined && loads.length === this.#demand.threads) {
      this.#demand.observe(loads.length === 0 ? [own] : loads, () => platform.spareCores());
    }
    const isPaused = this.#pauseChecks > 0;
    if (isPaused) this.#pauseChecks--;
    this.#resize(isPaused ? 0 : this.#freeRows.length);
    if (this.#parkPauseChecks > 0) this.#parkPauseChecks--;
    void this.#steer();
  }

  #conditions(): Conditions {
    return { ...this.#options.conditions(), threads: Math.max(1, this.#demand.threads) };
  }

  /** `room` is the number of threads that may start now. */
  #resize(room: number): void {
    const running = this.#in('starting', 'serving');
    // The load is judged only while all wanted threads serve, so none would end without this.
    this.#demand.limitTo(Math.max(this.#options.settings.minThreads, running.length + room));
    for (const link of running.slice(this.#demand.threads)) {
      if (link.state === 'serving') link.retire();
    }
    // A thread that starts copies the descriptor, which must stay the same meanwhile.
    if (room === 0 || this.#accepts === 'changing') return;
    for (const row of this.#freeRows.splice(0, this.#demand.threads - running.length)) {
      try {
        this.#startThread(row);
      } catch (error) {
        this.#freeRows.push(row);
        this.#onEnd('starting', error);
      }
    }
  }

  #startThread(row: number): void {
    const { platform, runtime, logger, handlers, datanode } = this.#options;
    const descriptor = this.#own?.descriptor() ?? -1;
    const tally = new Tally(this.#tally, row);
    const link: ThreadLink = new ThreadLink({
      platform,
      runtime,
      datanode,
      setup: {
        ...this.#options.setup(),
        certificates: this.#certificates,
        source: platform.accepting === 'handOver' ? 'adopted' : { descriptor },
        tally: this.#tally,
        row,
        conditions: this.#conditions(),
      },
      handlers: {
        ...handlers,
        served: ({ records }) => {
          for (const record of records) this.#own?.count(unpackRecord(record));
        },
        log: (line) => writeLine(logger, line),
      },
      onEnd: (state, failure) => {
        tally.clear();
        this.#onEnd(state, failure);
      },
      onExit: () => {
        tally.clear();
        this.#links.delete(link);
        if (!this.#isClosed) this.#freedMemory?.schedule();
        this.#freeRows.push(row);
      },
    });
    this.#links.add(link);
    this.#freedMemory?.cancel();
    void link.started.then(() => {
      if (link.state !== 'serving') return;
      this.#failedStarts = 0;
      logger.log('info', `s3: a gateway thread has started; ${this.#in('serving').length} serve`);
    });
  }

  #onEnd(state: ThreadState, failure: unknown): void {
    if (failure === undefined) return;
    const what =
      state === 'starting'
        ? 'cannot start, so fewer threads serve for now'
        : 'has ended, and its connections with it';
    const text = `s3: a gateway thread ${what}: ${messageOf(failure)}`;
    this.#options.logger.log(state === 'starting' ? 'warn' : 'error', text, { error: failure });
    this.#own?.countFailedThread();
    if (state === 'starting') {
      this.#pauseChecks = Math.min(MAX_PAUSE_CHECKS, 2 ** this.#failedStarts++);
    }
    void this.#steer();
  }

  /** Has the main thread serve clients exactly while no other thread can. Never rejects. */
  async #steer(): Promise<void> {
    const own = this.#own;
    if (own === undefined || this.#isClosed) return;
    const isNeeded = ![...this.#links].some(({ isAvailable }) => isAvailable);
    own.shed(isNeeded ? 0 : Number.POSITIVE_INFINITY);
    own.divideLimits(isNeeded ? 1 : Math.max(1, this.#demand.threads));
    const accepts = this.#accepts;
    if (this.#options.platform.accepting === 'handOver') return;
    if (accepts === 'changing' || accepts === isNeeded) return;
    if (!isNeeded && (this.#parkPauseChecks > 0 || this.#in('starting').length > 0)) return;
    this.#accepts = 'changing';
    try {
      await own.setAccepting(isNeeded);
      this.#accepts = isNeeded;
    } catch (error) {
      this.#accepts = accepts;
      this.#parkPauseChecks = MAX_PAUSE_CHECKS;
      const text = `s3: the main thread keeps its share of the connections: ${messageOf(error)}`;
      if (!this.#isClosed) this.#options.logger.log('warn', text);
    }
    await this.#steer();
  }

  #handOver(socket: Socket): boolean {
    let least: ThreadLink | undefined;
    for (const link of this.#links) {
      if (link.isAvailable && (least === undefined || weightOf(link) < weightOf(least))) {
        least = link;
      }
    }
    if (least === undefined) return false;
    try {
      least.give(socket);
    } catch (error) {
      this.#options.logger.log('debug', `s3: a connection stays here: ${messageOf(error)}`);
      return false;
    }
    // The connection no longer belongs to this object.
    socket.destroy();
    return true;
  }
}

/** A connection that a busy thread has shed must not return to it, however few it has. */
const weightOf = ({ connections, load }: ThreadLink): number =>
  (connections + 1) * (0.25 + load.busy);
