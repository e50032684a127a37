import { InvalidArgumentError, messageOf } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import { peerText, type RaftPeer } from '../protocol/peer.js';
import type { ConnectionPolicy } from '../rpc/ratis/server/append-connections.js';
import { PeerStubs } from '../rpc/ratis/server/peer-stubs.js';
import type { ChannelOptions, RpcTransport } from '../rpc/transport.js';
import type { ConnectionMetrics } from './telemetry/connection-metrics.js';

export interface PeerConnectionSettings {
  readonly heartbeatChannel: boolean;
  readonly requestTimeoutMs: number;
  /** The number of connections to each peer for log entries. */
  readonly appendConnections: number | 'followsLoad';
  readonly connectionPolicy: ConnectionPolicy;
  nowMs(): number;
  membersOfAllGroups(): RaftPeer[];
}

/**
 * Connections to other servers, shared by all divisions. They are keyed by id and address, so that
 * two ids with the same address do not interfere.
 */
export class PeerConnections {
  readonly #transport: RpcTransport;
  readonly #options: ChannelOptions;
  readonly #settings: PeerConnectionSettings;
  readonly #metrics: ConnectionMetrics;
  readonly #logger: Logger;
  /** An undefined value marks an invalid address. */
  readonly #byPeer = new Map<string, PeerStubs | undefined>();
  #closed = false;

  constructor(
    transport: RpcTransport,
    options: ChannelOptions,
    settings: PeerConnectionSettings,
    metrics: ConnectionMetrics,
    logger: Logger,
  ) {
    this.#transport = transport;
    this.#options = options;
    this.#settings = settings;
    this.#metrics = metrics;
    this.#logger = logger;
  }

  /**
   * Returns undefined if the peer's address is empty or invalid, or after `close`. An invalid
   * address must not throw, since it may come from a replicated configuration.
   */
  stubsOf(peer: RaftPeer): PeerStubs | undefined {
    const { address } = peer;
    if (address === '' || this.#closed) return undefined;
    const key = peerText(peer);
    if (this.#byPeer.has(key)) return this.#byPeer.get(key);
    this.#forgetFormerMembers();
    const stubs = this.#tryToCreate(address);
    this.#byPeer.set(key, stubs);
    return stubs;
  }

  /** The number of connections on which groups send entries, to all peers together. */
  get appendConnectionCount(): number {
    const all = [...this.#byPeer.values()];
    return all.reduce((sum, stubs) => sum + (stubs?.appendConnectionCount ?? 0), 0);
  }

  close(graceMs: number): void {
    this.#closed = true;
    for (const stubs of this.#byPeer.values()) stubs?.close(graceMs);
    this.#byPeer.clear();
  }

  /** An appender may still serve a peer that is no member: one that joins or has just left. */
  #forgetFormerMembers(): void {
    const members = new Set(this.#settings.membersOfAllGroups().map(peerText));
    for (const [key, stubs] of this.#byPeer) {
      if (members.has(key) || stubs?.appenders) continue;
      this.#byPeer.delete(key);
      if (stubs === undefined) continue;
      stubs.close(this.#settings.requestTimeoutMs);
      this.#metrics.forgetClosed(stubs.address);
    }
  }

  #tryToCreate(address: string): PeerStubs | undefined {
    try {
      return this.#create(address);
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      this.#logger.log('error', `a member cannot be reached: ${messageOf(error)}`);
      return undefined;
    }
  }

  #create(address: string): PeerStubs {
    const { heartbeatChannel, requestTimeoutMs, appendConnections, connectionPolicy } =
      this.#settings;
    return new PeerStubs(this.#transport, address, this.#options, {
      heartbeatChannel,
      requestTimeoutMs,
      nowMs: this.#settings.nowMs,
      appendConnections: {
        count: appendConnections,
        policy: connectionPolicy,
        metrics: (connection) => this.#metrics.add(address, connection),
      },
    });
  }
}
