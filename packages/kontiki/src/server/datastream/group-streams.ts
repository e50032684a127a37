import { setMaxListeners } from 'node:events';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { requireClientId } from '../../proto/convert/peer.js';
import { stateMachineBodyOf } from '../../proto/wire/index.js';
import type { LogEntry } from '../../proto/wire/types.js';
import {
  AlreadyExistsException,
  IllegalStateException,
  ResourceUnavailableException,
  ServerNotReadyException,
  TimeoutIOException,
} from '../../protocol/exceptions.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import { NEVER, Watchdog } from '../../runtime/watchdog.js';
import type { DataStreamSink, StateMachineStreamApi } from '../../statemachine/stream-api.js';
import { LocalStream, type RunCall } from './local-stream.js';

/** Closed streams of a group that wait for their entries; beyond it the oldest is cleaned up. */
const UNLINKED_MAX = 10_000;

type StreamId = Pick<RaftClientRequest, 'clientId' | 'callId'>;

function keyOf({ clientId, callId }: StreamId): string {
  return `${clientId.uuid}#${callId}`;
}

/** Copies a missed stream from another member. Tries until it succeeds or `signal` aborts. */
export type FetchStream = (entry: LogEntry, signal: AbortSignal) => Promise<LocalStream>;

export interface GroupStreamsDependencies {
  readonly api: StateMachineStreamApi;
  readonly run: RunCall;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly logger: Logger;
  readonly linkTimeoutMs: number;
  /** Undefined while data streams are disabled. */
  readonly fetch: FetchStream | undefined;
  appliedIndex(): number;
  /** Whether the entry is durable here, or was purged after it was applied. */
  holds(entry: LogEntry): boolean;
}

/**
 * The streams that one member holds, from their header until their entry is applied (spec:
 * wire-netty B12, B13). Linked streams are kept that long because a new leader may replace the
 * entry and commit the stream with another one.
 */
export class GroupStreams {
  readonly api: StateMachineStreamApi;
  readonly #dependencies: GroupStreamsDependencies;
  readonly #streams = new Map<string, LocalStream>();
  /** Closed streams without an entry, oldest first. */
  readonly #unlinked = new Set<LocalStream>();
  readonly #linked = new Set<LocalStream>();
  readonly #fetches = new Map<LogEntry, AbortController>();
  /** What `suspend` waits for. */
  readonly #work = new Set<Promise<unknown>>();
  readonly #expiry: Watchdog;
  #running = unlimitedController();
  #isClosed = false;

  constructor(dependencies: GroupStreamsDependencies) {
    this.api = dependencies.api;
    this.#dependencies = dependencies;
    this.#expiry = new Watchdog(
      dependencies.runtime,
      () => (this.#oldestUnlinked()?.closedAtMs ?? NEVER) + dependencies.linkTimeoutMs,
      () => this.#expire(),
    );
  }

  /** Streams whose entries are not applied yet. */
  get size(): number {
    this.#forgetApplied();
    return this.#streams.size;
  }

  /** Aborts when the state machine is paused or closed. */
  get signal(): AbortSignal {
    return this.#running.signal;
  }

  holds(entry: LogEntry): boolean {
    return this.#dependencies.holds(entry);
  }

  readonly run: RunCall = (what, call) => this.#dependencies.run(`streamApi.${what}`, call);

  /** Has `suspend` wait for work that ends once `signal` aborts. */
  track<T>(work: Promise<T>): Promise<T> {
    const done = (): void => void this.#work.delete(work);
    this.#work.add(work);
    work.then(done, done);
    return work;
  }

  /** Registers a stream. Throws ServerNotReadyException and AlreadyExistsException. */
  add(id: StreamId, onEnd: LocalStream['onEnd']): LocalStream {
    this.signal.throwIfAborted();
    const key = keyOf(id);
    if (this.#streams.has(key)) throw new AlreadyExistsException(`data stream ${key} exists`);
    const stream = new LocalStream(key, this.run, onEnd);
    this.#streams.set(key, stream);
    return stream;
  }

  /** Its sink is closed, or its entry is gone: it waits for an entry from now on. */
  markClosed(stream: LocalStream): void {
    if (stream.state === 'discarded') return;
    stream.state = 'closed';
    stream.closedAtMs = this.#dependencies.runtime.clock.nowMs();
    this.#unlinked.delete(stream);
    this.#unlinked.add(stream);
    this.#expiry.arm();
    const oldest = this.#unlinked.size > UNLINKED_MAX ? this.#oldestUnlinked() : undefined;
    if (oldest === undefined) return;
    const text = `more than ${UNLINKED_MAX} data streams wait for their log entries`;
    void this.discard(oldest, new ResourceUnavailableException(text));
  }

  /** Cleans a stream up, unless an entry refers to it. Never rejects. */
  async discard(stream: LocalStream, reason: Error): Promise<void> {
    if (stream.state === 'linked' || stream.state === 'discarded') return;
    this.#unlinked.delete(stream);
    await this.track(stream.discard(reason, this.#dependencies.logger));
    // Only now: a new sink for the same key may use the same file.
    if (this.#streams.get(stream.key) === stream) this.#streams.delete(stream.key);
  }

  /**
   * The sink of a complete stream, for the leader that is about to log it. Restarts its timeout.
   */
  claim(id: StreamId): DataStreamSink | undefined {
    const stream = this.#streams.get(keyOf(id));
    if (stream?.state !== 'closed') return undefined;
    this.markClosed(stream);
    return stream.sink;
  }

  /** Resolves when this member durably has the data of a DATASTREAM entry. */
  async link(entry: LogEntry): Promise<void> {
    this.#forgetApplied();
    const body = stateMachineBodyOf(entry);
    const key = body && keyOf({ clientId: requireClientId(body.clientId), callId: body.callId });
    const stream = this.#streams.get(key ?? '');
    if (stream?.state === 'closed') return this.#link(stream, entry);
    if (stream?.state === 'linked') {
      // A second entry for one stream, which Ratis appends when a client retries at a new leader.
      this.#forget(stream);
    } else if (stream !== undefined) {
      void this.discard(stream, new IllegalStateException('its log entry came before its end'));
    }
    const { fetch } = this.#dependencies;
    if (fetch !== undefined && this.api.read !== undefined) return this.#fetch(fetch, entry);
    return this.run('link', () => this.api.link(undefined, entry));
  }

  /** Entries from `index` on are removed from the log. */
  async truncate(index: number): Promise<void> {
    for (const [entry, fetch] of this.#fetches) {
      if (entry.index >= index) fetch.abort(new IllegalStateException('its entry was truncated'));
    }
    const unlinks: Promise<void>[] = [];
    for (const stream of this.#linked) {
      const { entry } = stream;
      if (entry === undefined || entry.index < index) continue;
      this.#linked.delete(stream);
      stream.entry = undefined;
      this.markClosed(stream);
      unlinks.push(stream.call('unlink', (sink) => this.api.unlink?.(sink, entry)));
    }
    await Promise.all(unlinks);
  }

  /**
   * Before the state machine is paused or closed: fails all streams without an entry and refuses
   * new ones. Resolves when their cleanup is done. Never rejects.
   */
  async suspend(): Promise<void> {
    const reason = new ServerNotReadyException('the state machine is paused or closed');
    this.#running.abort(reason);
    this.#expiry.cancel();
    for (const fetch of this.#fetches.values()) fetch.abort(reason);
    for (const stream of this.#linked) this.#forget(stream);
    for (const stream of this.#streams.values()) void this.discard(stream, reason);
    while (this.#work.size > 0) await Promise.allSettled(this.#work);
  }

  resume(): void {
    if (this.signal.aborted && !this.#isClosed) this.#running = unlimitedController();
  }

  /** As `suspend`, for good. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.suspend();
  }

  #link(stream: LocalStream, entry: LogEntry): Promise<void> {
    this.#unlinked.delete(stream);
    this.#linked.add(stream);
    stream.state = 'linked';
    stream.entry = entry;
    stream.onEnd(undefined);
    return this.track(stream.call('link', (sink) => this.api.link(sink, entry)));
  }

  async #fetch(fetch: FetchStream, entry: LogEntry): Promise<void> {
    this.signal.throwIfAborted();
    const controller = new AbortController();
    this.#fetches.set(entry, controller);
    let stream: LocalStream;
    try {
      stream = await this.track(fetch(entry, controller.signal));
    } finally {
      this.#fetches.delete(entry);
    }
    controller.signal.throwIfAborted();
    return this.#link(stream, entry);
  }

  #forgetApplied(): void {
    const appliedIndex = this.#dependencies.appliedIndex();
    for (const stream of this.#linked) {
      if ((stream.entry?.index ?? NEVER) <= appliedIndex) this.#forget(stream);
    }
  }

  #forget(stream: LocalStream): void {
    this.#linked.delete(stream);
    this.#streams.delete(stream.key);
  }

  #oldestUnlinked(): LocalStream | undefined {
    return this.#unlinked.values().next().value;
  }

  #expire(): void {
    const { linkTimeoutMs, runtime, logger } = this.#dependencies;
    for (const stream of this.#unlinked) {
      if (stream.closedAtMs + linkTimeoutMs > runtime.clock.nowMs()) break;
      const text = `data stream ${stream.key} got no log entry within ${linkTimeoutMs} ms`;
      logger.log('debug', text);
      void this.discard(stream, new TimeoutIOException(text));
    }
    this.#expiry.arm();
  }
}

/** Each read-only stream listens to it. */
function unlimitedController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}
