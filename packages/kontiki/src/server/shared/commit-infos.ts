import { equalBytes } from '../../common/bytes.js';
import type { CommitInfoMessage } from '../../proto/wire/types.js';
import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import type { CommitInfo } from '../../protocol/requests.js';

/** Serializes and parses peers. */
export interface PeerCodec {
  encode(peer: RaftPeer): Uint8Array;
  decode(bytes: Uint8Array): RaftPeer;
}

/** A fresh message follows a stale one after a round trip, or after a request timeout. */
const SETTLE_MS = 5_000;

/**
 * The highest known commit index of each server. The lists sent in messages are rebuilt only when
 * an index changes, and are immutable once returned.
 */
export class CommitInfos {
  readonly #self: RaftPeerId;
  readonly #codec: PeerCodec;
  readonly #known = new Map<RaftPeerId, number>();
  #catchUpIndex: number | undefined;
  #settledAtMs = Number.POSITIVE_INFINITY;
  #peers: readonly RaftPeer[] = [];
  #encoded: readonly Uint8Array[] = [];
  /** This server, as the last configuration that had it describes it. */
  #own: RaftPeer | undefined;
  #list: readonly CommitInfo[] | undefined;
  #listOfAll: readonly CommitInfo[] | undefined;
  #messages: readonly CommitInfoMessage[] | undefined;
  /** Decoded peers by position in the message, cached because every message repeats them. */
  readonly #seen: { readonly bytes: Uint8Array; readonly id: RaftPeerId }[] = [];

  constructor(self: RaftPeerId, codec: PeerCodec) {
    this.#self = self;
    this.#codec = codec;
  }

  /** Sets the group's members. This server is listed first. */
  setConfiguration(configuration: RaftConfiguration): void {
    const all = allPeers(configuration);
    const self = all.filter((peer) => peer.id === this.#self);
    this.#own = self[0] ?? this.#own;
    this.#peers = [...self, ...all.filter((peer) => peer.id !== this.#self)];
    this.#encoded = this.#peers.map((peer) => this.#codec.encode(peer));
    this.#changed();
  }

  /** Raises a server's commit index; lower values are ignored. */
  update(id: RaftPeerId, commitIndex: number): void {
    if (commitIndex <= (this.#known.get(id) ?? -1)) return;
    this.#known.set(id, commitIndex);
    this.#changed();
  }

  /** What the group had committed when this server joined in; undefined until a leader says. */
  get catchUpIndex(): number | undefined {
    return this.#catchUpIndex;
  }

  /**
   * Derives `catchUpIndex` from a leader's list. The first list may have waited for the connection
   * and be stale. So for a while, one that is ahead of the log's `lastIndex` raises the result.
   */
  trackCatchUp(messages: readonly CommitInfoMessage[], lastIndex: number, nowMs: number): void {
    if (nowMs > this.#settledAtMs || messages.length === 0) return;
    const committed = Math.max(...messages.map(({ commitIndex }) => commitIndex));
    if (this.#catchUpIndex === undefined) {
      this.#catchUpIndex = committed;
      this.#settledAtMs = nowMs + SETTLE_MS;
    } else if (committed > lastIndex) {
      this.#catchUpIndex = Math.max(this.#catchUpIndex, committed);
    }
  }

  /** Merges the list of a message. Throws what the decoder throws on a malformed peer. */
  merge(messages: readonly CommitInfoMessage[]): void {
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i];
      if (message === undefined) continue;
      let seen = this.#seen[i];
      if (seen === undefined || !equalBytes(seen.bytes, message.server)) {
        seen = { bytes: message.server.slice(), id: this.#codec.decode(message.server).id };
        this.#seen[i] = seen;
      }
      this.update(seen.id, message.commitIndex);
    }
  }

  /** The servers that leaders have listed, which this server's log may not name yet. */
  get reportedPeers(): RaftPeer[] {
    return this.#seen.map(({ bytes }) => this.#codec.decode(bytes));
  }

  /** Commit index known of a server, -1 if none. */
  of(id: RaftPeerId): number {
    return this.#known.get(id) ?? -1;
  }

  /** The lowest commit index of all members; -1 while one is unknown. */
  get minimum(): number {
    return this.#peers.reduce((min, peer) => Math.min(min, this.of(peer.id)), Infinity);
  }

  get list(): readonly CommitInfo[] {
    this.#list ??= this.#peers
      .filter((peer) => this.#isListed(peer))
      .map((server) => ({ server, commitIndex: this.of(server.id) }));
    return this.#list;
  }

  /** Like `list`, but includes members with an unknown commit index, as -1. */
  get listOfAll(): readonly CommitInfo[] {
    this.#listOfAll ??= this.#peers.map((server) => ({ server, commitIndex: this.of(server.id) }));
    return this.#listOfAll;
  }

  /**
   * The list for clients. They learn the members from the leader's replies, so it also names those
   * that it has not heard from, as a leader of Ratis does (spec: consensus 3.10).
   */
  listFor(role: RaftPeerRole): readonly CommitInfo[] {
    return role === RaftPeerRole.LEADER ? this.listOfAll : this.list;
  }

  get messages(): readonly CommitInfoMessage[] {
    if (this.#messages === undefined) {
      const messages: CommitInfoMessage[] = [];
      this.#peers.forEach((peer, i) => {
        const server = this.#encoded[i];
        if (server === undefined || !this.#isListed(peer)) return;
        messages.push({ server, commitIndex: this.of(peer.id) });
      });
      // A leader that is removing itself may be the only source of a stream that a follower lacks.
      if (this.#own?.dataStreamAddress && this.#own !== this.#peers[0]) {
        messages.push({ server: this.#codec.encode(this.#own), commitIndex: this.of(this.#self) });
      }
      this.#messages = messages;
    }
    return this.#messages;
  }

  #isListed(peer: RaftPeer): boolean {
    return peer.id === this.#self || this.#known.has(peer.id);
  }

  #changed(): void {
    this.#list = undefined;
    this.#listOfAll = undefined;
    this.#messages = undefined;
  }
}
