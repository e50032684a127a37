import { InvalidArgumentError } from '../../../common/errors.js';
import type { Runtime } from '../../../common/runtime.js';
import { AlreadyClosedException } from '../../../protocol/exceptions.js';
import type { RaftPeerId } from '../../../protocol/ids.js';
import { clientAddressOf, type RaftPeer } from '../../../protocol/peer.js';
import { type ConnectionOptions, PeerConnection } from './peer-connection.js';
import { isConnectionLoss } from './status-error.js';

/** The growth factor of the back-off for an unreachable peer. */
const BACKOFF_FACTOR = 1.6;

interface Entry {
  connection: PeerConnection;
  /** The peer with the addresses that were given or learned first, and with the latest ones. */
  first: RaftPeer;
  latest: RaftPeer;
  /** Consecutive failed connection attempts. */
  failures: number;
  notBeforeMs: number;
}

/**
 * The servers that a client knows, each with its connection (spec: client 4.3). A peer is contacted
 * at the addresses learned first (spec: wire-grpc 2.6), because servers may use different addresses
 * among themselves. If it is unreachable there it may have moved, so the first and the latest
 * addresses are tried alternately. A reset creates a fresh connection without the transport's
 * back-off; the back-off for unreachable peers is kept here instead, because it must outlive
 * resets.
 */
export class Connections {
  readonly #options: ConnectionOptions;
  readonly #runtime: Runtime;
  readonly #owner: string;
  readonly #entries = new Map<RaftPeerId, Entry>();
  readonly #closing = new Set<PeerConnection>();
  #closed = false;
  #onEmpty: (() => void) | undefined;

  /** `owner` is the client's name in error messages. */
  constructor(options: ConnectionOptions, runtime: Runtime, owner: string) {
    this.#owner = owner;
    this.#options = options;
    this.#runtime = runtime;
  }

  /** Adds unknown peers and records the latest addresses of known ones. */
  addPeers(peers: readonly RaftPeer[]): void {
    for (const given of peers) {
      const peer = this.#asUsed(given);
      // A priority change may list peers without their addresses.
      if (clientAddressOf(peer) === '') continue;
      const known = this.#entries.get(peer.id);
      if (known !== undefined) {
        known.latest = peer;
        continue;
      }
      this.#entries.set(peer.id, {
        connection: this.#createConnection(peer),
        first: peer,
        latest: peer,
        failures: 0,
        notBeforeMs: Number.NEGATIVE_INFINITY,
      });
    }
  }

  /** Contacts a known peer at these addresses first. Its latest ones remain the alternative. */
  prefer(peer: RaftPeer): void {
    const entry = this.#entries.get(peer.id);
    if (entry === undefined || this.#closed) return;
    entry.first = this.#asUsed(peer);
    entry.failures = 0;
    entry.notBeforeMs = Number.NEGATIVE_INFINITY;
    this.#replace(entry, entry.first);
  }

  #asUsed(peer: RaftPeer): RaftPeer {
    return this.#options.usesMainAddress ? { ...peer, clientAddress: '', adminAddress: '' } : peer;
  }

  get peers(): readonly RaftPeer[] {
    return [...this.#entries.values()].map(({ connection }) => connection.peer);
  }

  has(id: RaftPeerId): boolean {
    return this.#entries.has(id);
  }

  /** Throws AlreadyClosedException after close, and InvalidArgumentError for an unknown server. */
  get(id: RaftPeerId): PeerConnection {
    if (this.#closed) throw new AlreadyClosedException('the client is closed');
    const entry = this.#entries.get(id);
    if (entry === undefined) {
      const known = [...this.#entries.keys()].join(', ');
      throw new InvalidArgumentError(`${this.#owner}: Server ${id} not found: peers=[${known}]`);
    }
    return entry.connection;
  }

  /** Closes the connection to `id` and puts a fresh one in its place. */
  reset(id: RaftPeerId): void {
    const entry = this.#entries.get(id);
    if (entry === undefined || this.#closed || entry.connection.isUnused) return;
    const { first, latest, failures, connection: old } = entry;
    const other = old.peer === first ? latest : first;
    // If packets are silently dropped, no connection attempt fails before the caller's timeout.
    const isUnresponsive = failures > 0 || !old.hasReplied;
    this.#replace(entry, isUnresponsive ? other : old.peer);
  }

  /**
   * Another server may reply at the address of `id`, so switch to its latest address. If that is
   * certain, the same address gets a new connection, because its host name may be right by now.
   */
  moved(id: RaftPeerId, isCertain = false): void {
    const entry = this.#entries.get(id);
    if (entry === undefined || this.#closed) return;
    const { latest, connection } = entry;
    const hasMoved = clientAddressOf(latest) !== clientAddressOf(connection.peer);
    if (hasMoved || isCertain) this.#replace(entry, latest);
  }

  #replace(entry: Entry, peer: RaftPeer): void {
    const old = entry.connection;
    entry.connection = this.#createConnection(peer);
    this.#closing.add(old);
    // Deferred: the caller may be in the middle of handling a failure of one of the connection's
    // streams.
    this.#runtime.timers.enqueue(() => this.#close(old, 0));
  }

  /** Milliseconds until `id` should be tried again; 0 while it is responsive. */
  backoffMs(id: RaftPeerId): number {
    const entry = this.#entries.get(id);
    if (entry === undefined) return 0;
    return Math.max(0, entry.notBeforeMs - this.#runtime.clock.nowMs());
  }

  /** Closes all connections and calls `done` when no socket is left. */
  close(graceMs: number, done: () => void): void {
    this.#closed = true;
    this.#onEmpty = done;
    const open = [...this.#entries.values()].map((entry) => entry.connection);
    for (const connection of open) this.#closing.add(connection);
    for (const connection of open) this.#close(connection, graceMs);
    this.#reportEmpty();
  }

  #close(connection: PeerConnection, graceMs: number): void {
    connection.close(graceMs, () => {
      this.#closing.delete(connection);
      this.#reportEmpty();
    });
  }

  #reportEmpty(): void {
    if (!this.#closed || this.#closing.size > 0) return;
    const onEmpty = this.#onEmpty;
    this.#onEmpty = undefined;
    onEmpty?.();
  }

  #createConnection(peer: RaftPeer): PeerConnection {
    return new PeerConnection(peer, this.#options, {
      onAlive: () => {
        const entry = this.#entries.get(peer.id);
        if (entry === undefined) return;
        entry.failures = 0;
        entry.notBeforeMs = Number.NEGATIVE_INFINITY;
      },
      onLost: (status) => {
        const entry = this.#entries.get(peer.id);
        if (entry === undefined || !isConnectionLoss(status)) return;
        const nowMs = this.#runtime.clock.nowMs();
        if (nowMs < entry.notBeforeMs) return; // one lost attempt ends many streams
        const { reconnectBackoffMinMs: min, reconnectBackoffMaxMs: max } =
          this.#options.client.limits;
        entry.notBeforeMs = nowMs + Math.min(max, min * BACKOFF_FACTOR ** entry.failures);
        entry.failures++;
      },
    });
  }
}
