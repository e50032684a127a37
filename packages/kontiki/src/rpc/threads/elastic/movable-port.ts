import type { Server } from 'node:net';
import { messageOf } from '../../../common/errors.js';
import { copySocketHandle, type SocketHandle } from '../accepting.js';
import type { ThreadLink } from '../thread-link.js';
import { firstFailureOf, runForks } from './forks.js';
import type { MovableContext } from './pool-member.js';

/** Node's default for a listening socket. */
const BACKLOG = 511;
/**
 * A thread that could not listen is asked again after this long. If no connection can move because
 * of the failure, the port's traffic starts no thread meanwhile.
 */
const FAILURE_PAUSE_MS = 300_000;

/** A server's part in one thread. */
export interface PortListener {
  readonly isAlive: boolean;
  /** Stops accepting, and closes once all peers have left. No connection is ended by force. */
  retire(): void;
  close(graceMs: number): Promise<void>;
}

export interface ListenerEvents {
  /** All sockets of the listener are closed. */
  onClosed(): void;
  /** The thread of the listener has died. */
  onLost(): void;
}

/** The listening socket of the main thread, which the threads copy. */
export interface HomeSocket {
  readonly descriptor: number | undefined;
  stopAccepting(): void;
  acceptWith(socket: Server): Promise<void>;
}

/** What a port uses of the server that it belongs to. */
export interface PortOwner<Listener extends PortListener> {
  /** Undefined if the main thread always accepts, and hands each socket over. */
  readonly home: HomeSocket | undefined;
  port(): number;
  createListener(thread: ThreadLink, events: ListenerEvents): Listener;
  listen(listener: Listener, descriptor: number | undefined): Promise<unknown>;
  /** Called at each check, with the threads for the connections that are about to move. */
  onCheck?(targets: readonly ThreadLink[]): void;
}

/** A move that waits until threads accept connections. */
interface PlannedMove {
  readonly to: ThreadLink;
  request(): void;
}

/**
 * A port that accepts connections on the main thread until one of them must move to the pool. From
 * then on the pool's threads get all new connections, and the main thread keeps those that have no
 * bulk traffic. An open connection cannot change its thread, because its TLS state cannot, so its
 * peer is asked to connect again. The port is never closed meanwhile.
 */
export class MovablePort<Listener extends PortListener> {
  readonly listeners = new Map<ThreadLink, Listener>();
  /** The threads whose listeners take new connections. The other listeners start or retire. */
  readonly accepting = new Set<ThreadLink>();
  readonly #owner: PortOwner<Listener>;
  readonly #context: MovableContext;
  /** When each thread was last asked to listen, whatever came of it. */
  readonly #triedAtMs = new WeakMap<ThreadLink, number>();
  /** The main thread's copy of the listening socket, while it leaves the accepting to threads. */
  #parked: SocketHandle | undefined;
  #planned: PlannedMove[] = [];
  /** Set while listening sockets are being copied. Never rejects. */
  #changing: Promise<void> | undefined;
  #hasWarned = false;
  #isClosed = false;
  #movableFromMs = Number.NEGATIVE_INFINITY;

  constructor(owner: PortOwner<Listener>, context: MovableContext) {
    this.#owner = owner;
    this.#context = context;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether its connections count as traffic that threads could take over. */
  get isMovable(): boolean {
    return !this.#isClosed && this.#context.runtime.clock.nowMs() >= this.#movableFromMs;
  }

  /** While the main thread accepts, a peer that moves would only come back to it. */
  get #takesMoves(): boolean {
    const homeAccepts = this.#owner.home !== undefined && this.#parked === undefined;
    return this.accepting.size > 0 && !homeAccepts;
  }

  /** Calls `request` once threads accept the port's connections, or never if none can. */
  planMove(to: ThreadLink, request: () => void): void {
    this.#planned.push({ to, request });
  }

  /** No thread begins or stops to listen until `change` has resolved. It must not reject. */
  waitFor(change: Promise<void>): void {
    this.#changing = change.then(() => {
      this.#changing = undefined;
      this.follow();
    });
  }

  /** Calls `closeHome` once no socket is being copied, and closes the threads' listeners. */
  async close(graceMs: number, closeHome: () => Promise<void>): Promise<void> {
    this.#isClosed = true;
    if (this.#changing !== undefined) await this.#changing;
    this.#parked?.close();
    this.#parked = undefined;
    const closed = [...this.listeners.values()].map((listener) => listener.close(graceMs));
    await Promise.all([closeHome(), ...closed]);
  }

  /** See `PoolMember.follow`. */
  follow(): void {
    if (this.#isClosed || this.#changing !== undefined) return;
    const { serving } = this.#context.pool;
    const usesThreads = this.#planned.length + this.accepting.size > 0;
    const due = usesThreads ? serving.filter((thread) => this.#isDue(thread)) : [];
    // If only the copy for the main thread has failed, that copy alone is tried again.
    const lacksCopy = this.#parked === undefined && this.#owner.home?.descriptor !== undefined;
    const wantsMoves = this.accepting.size > 0 && this.#planned.length > 0 && this.isMovable;
    if (due.length > 0 || (lacksCopy && wantsMoves)) {
      this.waitFor(this.#listenIn(due));
      return;
    }
    const leaving = [...this.accepting].filter((thread) => !serving.includes(thread));
    for (const thread of leaving) this.accepting.delete(thread);
    if (this.accepting.size === 0) this.#unpark();
    for (const thread of leaving) this.listeners.get(thread)?.retire();
    const planned = this.#takesMoves ? this.#planned : [];
    this.#planned = [];
    this.#owner.onCheck?.(planned.map(({ to }) => to));
    for (const move of planned) move.request();
  }

  /** Whether a serving thread should be asked to listen now. */
  #isDue(thread: ThreadLink): boolean {
    const dueMs = (this.#triedAtMs.get(thread) ?? Number.NEGATIVE_INFINITY) + FAILURE_PAUSE_MS;
    return !this.listeners.has(thread) && this.#context.runtime.clock.nowMs() >= dueMs;
  }

  /** Never rejects. */
  async #listenIn(threads: readonly ThreadLink[]): Promise<void> {
    const { home } = this.#owner;
    const { clock } = this.#context.runtime;
    const port = this.#owner.port();
    const descriptor = this.#parked?.fd ?? home?.descriptor;
    for (const thread of threads) this.#triedAtMs.set(thread, clock.nowMs());
    const steps = threads.map((thread) => () => this.#startListener(thread, descriptor));
    if (this.#parked === undefined && descriptor !== undefined) {
      steps.push(() => this.#park(descriptor, port));
    }
    const failure =
      home === undefined
        ? await firstFailureOf(steps.map((step) => step()))
        : await runForks(steps, this.#context, () => this.#isClosed);
    // The descriptor had to stay open while it was being copied.
    if (this.#parked !== undefined) home?.stopAccepting();
    if (failure === undefined || this.#isClosed) return;
    if (!this.#takesMoves) this.#movableFromMs = clock.nowMs() + FAILURE_PAUSE_MS;
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const text = `fewer I/O threads serve port ${port}: ${messageOf(failure)}`;
    this.#context.logger.log('warn', text);
  }

  async #startListener(thread: ThreadLink, descriptor: number | undefined): Promise<void> {
    const forget = (): void => {
      this.listeners.delete(thread);
      this.accepting.delete(thread);
    };
    const onLost = (): void => {
      forget();
      this.follow();
    };
    const listener = this.#owner.createListener(thread, { onClosed: forget, onLost });
    this.listeners.set(thread, listener);
    try {
      await this.#owner.listen(listener, descriptor);
      if (listener.isAlive) this.accepting.add(thread);
    } catch (error) {
      await listener.close(0);
      forget();
      throw error;
    }
  }

  async #park(descriptor: number, port: number): Promise<void> {
    this.#parked = await copySocketHandle(descriptor, port, BACKLOG);
  }

  #unpark(): void {
    const { home } = this.#owner;
    const handle = this.#parked;
    if (handle === undefined || home === undefined) return;
    this.#parked = undefined;
    const listening = home.acceptWith({ _handle: handle } as unknown as Server);
    const { logger } = this.#context;
    this.waitFor(listening.catch((error) => logger.log('error', messageOf(error), { error })));
  }
}
