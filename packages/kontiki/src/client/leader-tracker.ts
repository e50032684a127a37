import { InvalidArgumentError } from '../common/errors.js';
import { type Clock, type Random, type Runtime, randomInteger } from '../common/runtime.js';
import {
  GroupMismatchException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
  NotLeaderException,
  ResourceUnavailableException,
  ServerNotReadyException,
} from '../protocol/exceptions.js';
import type { RaftGroup } from '../protocol/group.js';
import type { RaftGroupId, RaftPeerId } from '../protocol/ids.js';
import { clientAddressOf, type RaftPeer } from '../protocol/peer.js';
import type { RaftClientReply } from '../protocol/requests.js';
import { parseTarget } from '../rpc/grpc/target.js';
import { shouldReconnect } from '../rpc/ratis/client/status-error.js';
import { inJavaOrder } from './java-order.js';
import { type LeaderCache, leaderCacheOf } from './leader-cache.js';
import { isAnonymous, isOwnAddress, type Seed, Seeds } from './seeds.js';

/** The interval at which an unchanged leader is written to the cache again. */
const CACHE_REFRESH_MS = 5_000;
/** The interval at which the peers in the leader's replies are read again. */
const MEMBERS_REFRESH_MS = 1_000;

/** After this long without a leader, the client tries any server that it has ever known. */
const LEADER_SEARCH_MS = 10_000;

/**
 * After these exceptions the same server is retried: it is the leader, or the first to know the
 * next one.
 */
const RETRY_SAME_SERVER = [
  LeaderNotReadyException,
  LeaderSteppingDownException,
  ResourceUnavailableException,
] as const;

/** The part of the connections that failover uses. */
export interface FailoverConnections {
  addPeers(peers: readonly RaftPeer[]): void;
  prefer(peer: RaftPeer): void;
  /** All peers that were added. */
  readonly peers: readonly RaftPeer[];
  has(id: RaftPeerId): boolean;
  reset(id: RaftPeerId): void;
  moved(id: RaftPeerId, isCertain?: boolean): void;
  backoffMs(id: RaftPeerId): number;
}

/** The client's guess of a group's leader, and how failures change that guess (spec: client 6). */
export class LeaderTracker {
  readonly #groupId: RaftGroupId;
  readonly #connections: FailoverConnections;
  readonly #random: Random;
  readonly #clock: Clock;
  readonly #cache: LeaderCache;
  /** Servers that reported not having the group since the last successful reply. */
  readonly #withoutGroup = new Set<RaftPeerId>();
  /** Servers that did not reply to their latest request. */
  readonly #unresponsive = new Set<RaftPeerId>();
  /**
   * When the search for a leader among responsive servers began; undefined while a leader is known.
   */
  #seekingSinceMs: number | undefined;
  #peers: readonly RaftPeer[];
  #leaderId: RaftPeerId;
  #seeds: Seeds;
  #replierId: RaftPeerId | undefined;
  #cached: RaftPeerId | undefined;
  #cachedMs = Number.NEGATIVE_INFINITY;
  #membersMs = Number.NEGATIVE_INFINITY;

  /** Throws InvalidArgumentError when the group has no peer. */
  constructor(
    group: RaftGroup,
    leaderId: RaftPeerId | undefined,
    connections: FailoverConnections,
    runtime: Runtime,
  ) {
    if (group.peers.length === 0) throw new InvalidArgumentError('the group has no peers');
    this.#groupId = group.groupId;
    this.#peers = group.peers;
    this.#connections = connections;
    this.#random = runtime.random;
    this.#clock = runtime.clock;
    this.#cache = leaderCacheOf(runtime);
    this.#leaderId = leaderId ?? this.#firstGuess();
    connections.addPeers(group.peers);
    this.#seeds = new Seeds(
      group.peers.map((peer) => ({ peer, member: isAnonymous(peer) ? undefined : peer })),
    );
  }

  get leaderId(): RaftPeerId {
    return this.#leaderId;
  }

  get peers(): readonly RaftPeer[] {
    return this.#peers;
  }

  /** The latest server that replied to a request for another id, such as a seed's. */
  get replierId(): RaftPeerId | undefined {
    return this.#replierId;
  }

  /** Sets the addresses that the caller gave, if the group's peers came from a server instead. */
  useSeeds(seeds: readonly Seed[]): void {
    this.#seeds = new Seeds(seeds);
    for (const { peer, member } of seeds) {
      if (member === undefined) this.#connections.addPeers([peer]);
      else this.#connections.prefer(this.#seeds.routeTo(member, peer));
    }
  }

  /**
   * Handles a reply of a server whose id is not `askedId`, which shows the member that a seed leads
   * to. Throws MalformedMessageError if the peers cannot be decoded.
   */
  identify(askedId: RaftPeerId, reply: RaftClientReply): void {
    this.#replierId = reply.serverId;
    const seed = this.#seeds.unidentified(askedId);
    if (seed === undefined || (this.#seeds.mayBeBalancer && !reply.success)) return;
    const member = reply.commitInfos.find(({ server }) => server.id === reply.serverId)?.server;
    if (member === undefined || !hasAddress(member)) return;
    this.#seeds.identify(seed, member);
    if (isOwnAddress(seed, member)) return;
    this.#connections.addPeers([member]);
    this.#connections.prefer(this.#seeds.routeTo(member, seed));
    this.#unresponsive.delete(member.id);
    if (reply.success && this.#leaderId === askedId) this.#leaderId = member.id;
  }

  /**
   * Handles a successful reply to a leader-bound request and remembers the peers that it lists. A
   * client that is never rejected has no other way to learn of new peers, and the peers it knew may
   * all be gone when it needs them. Throws MalformedMessageError if the peers cannot be decoded.
   */
  onSuccess(reply: RaftClientReply, nowMs = this.#clock.nowMs()): void {
    const { serverId } = reply;
    // `clear` allocates even when empty
    if (this.#withoutGroup.size > 0) this.#withoutGroup.clear();
    if (this.#unresponsive.size > 0) this.#unresponsive.delete(serverId);
    this.#seekingSinceMs = undefined;
    if (nowMs - this.#membersMs >= MEMBERS_REFRESH_MS) {
      this.#membersMs = nowMs;
      this.#remember(reply);
    }
    if (this.#cached === serverId && nowMs - this.#cachedMs < CACHE_REFRESH_MS) return;
    this.#cached = serverId;
    this.#cachedMs = nowMs;
    this.#cache.put(this.#groupId, serverId);
  }

  /**
   * Handles a failed request to `serverId`. May change the leader guess and replace the connection.
   */
  onFailure(serverId: RaftPeerId, error: Error): void {
    if (error instanceof NotLeaderException) this.#onNotLeader(serverId, error);
    else this.#onFailure(serverId, error, undefined);
  }

  /**
   * Handles a failure on the blocking path, which ignores the leader hint of a NotLeaderException
   * that arrived as an RPC error.
   */
  onRpcFailure(serverId: RaftPeerId, error: Error): void {
    this.#onFailure(serverId, error, undefined);
  }

  /**
   * Handles a reply from a server that could not obtain a read index: it has no leader, perhaps
   * because it left the group. The next request goes to another server, possibly one first listed
   * in this reply. Throws MalformedMessageError if the peers cannot be decoded.
   */
  onLeaderless(reply: RaftClientReply): void {
    const { serverId } = reply;
    this.#unresponsive.delete(serverId);
    this.#seeds.onFailure(serverId, false);
    try {
      this.#remember(reply);
    } finally {
      if (serverId === this.#leaderId) this.#leaderId = this.#randomKnown(serverId) ?? serverId;
    }
  }

  /**
   * Handles a rejection by `serverId`. Returns true if another server should be tried, because this
   * one may merely have left the group, and false once all known servers have rejected the caller.
   */
  onRejected(serverId: RaftPeerId, error: Error): boolean {
    if (!(error instanceof GroupMismatchException)) return false;
    this.#withoutGroup.add(serverId);
    this.#seeds.onFailure(serverId, false);
    // A server of another group may have taken over the address of a member that has moved.
    this.#connections.moved(serverId);
    const others = this.#connections.peers.filter(({ id }) => !this.#withoutGroup.has(id));
    const next = this.#pick(others.filter((peer) => this.#isReachable(peer))) ?? this.#pick(others);
    if (next === undefined) this.#withoutGroup.clear();
    else if (this.#withoutGroup.has(this.#leaderId)) this.#leaderId = next;
    return next !== undefined;
  }

  /** Takes a leader that is known from elsewhere. Requests that wait for another are sent again. */
  follow(leaderId: RaftPeerId): void {
    const formerId = this.#leaderId;
    if (leaderId === formerId || !this.#peers.some(({ id }) => id === leaderId)) return;
    this.#leaderId = leaderId;
    this.#connections.reset(formerId);
  }

  /** Sends the next requests elsewhere if `serverId`, which is slow to reply, is the guess. */
  onSuspected(serverId: RaftPeerId): void {
    if (serverId !== this.#leaderId) return;
    this.#unresponsive.add(serverId);
    this.#leaderId = this.#randomOther(serverId) ?? serverId;
  }

  #remember({ commitInfos }: RaftClientReply): void {
    this.#addMembers(commitInfos.map(({ server }) => server));
  }

  #addMembers(members: readonly RaftPeer[]): void {
    this.#connections.addPeers(members.filter(hasAddress));
    this.#seeds.onMembers(members);
  }

  #onNotLeader(serverId: RaftPeerId, error: NotLeaderException): void {
    const suggested = error.suggestedLeader;
    if (error.peers.length > 0) {
      this.#peers = error.peers;
      this.#addMembers(error.peers);
    }
    if (suggested !== undefined && hasAddress(suggested)) this.#connections.addPeers([suggested]);
    // The hint names the server that was asked, so another server now has its address.
    if (suggested?.id === serverId) this.#connections.moved(serverId, true);
    const usable = suggested !== undefined && this.#isReachable(suggested);
    this.#onFailure(serverId, error, usable ? suggested.id : undefined);
  }

  #onFailure(serverId: RaftPeerId, error: Error, suggested: RaftPeerId | undefined): void {
    if (RETRY_SAME_SERVER.some((type) => error instanceof type)) return;
    const isUnresponsive = shouldReconnect(error);
    this.#recordResponsiveness(serverId, isUnresponsive);
    this.#seeds.onFailure(serverId, isUnresponsive);
    const isCurrentGuess = serverId === this.#leaderId;
    const next = isCurrentGuess ? (suggested ?? this.#otherAfter(serverId, error)) : undefined;
    if (next !== undefined) {
      // The member that has just failed may be the leader, and reachable only through a seed.
      const seed = this.#seedFor(next) ?? (isUnresponsive ? this.#seedFor(serverId) : undefined);
      this.#leaderId = seed ?? next;
    }
    if (isUnresponsive) this.#connections.reset(serverId);
  }

  #seedFor(id: RaftPeerId): RaftPeerId | undefined {
    return this.#seeds.candidatesFor(id).find((seed) => this.#isReachable(seed))?.id;
  }

  #recordResponsiveness(serverId: RaftPeerId, isUnresponsive: boolean): void {
    if (!isUnresponsive) {
      this.#unresponsive.delete(serverId);
      return;
    }
    this.#unresponsive.add(serverId);
    // A request to a named server says nothing about the search for the leader.
    if (serverId === this.#leaderId) this.#seekingSinceMs = this.#clock.nowMs();
  }

  /**
   * Picks the next server. `serverId` may have left the group, as may all peers in the client's
   * latest configuration.
   */
  #otherAfter(serverId: RaftPeerId, error: Error): RaftPeerId | undefined {
    const nowMs = this.#clock.nowMs();
    this.#seekingSinceMs ??= nowMs;
    const isLost = nowMs - this.#seekingSinceMs >= LEADER_SEARCH_MS;
    if (isLost) {
      this.#seekingSinceMs = nowMs;
      this.#unresponsive.clear();
    }
    const isIdle = error instanceof ServerNotReadyException;
    return isIdle || isLost ? this.#randomKnown(serverId) : this.#randomOther(serverId);
  }

  /**
   * Any peer except `serverId`. Prefers one that is reachable and replied last time, if necessary
   * from outside the client's latest configuration.
   */
  #randomOther(serverId: RaftPeerId): RaftPeerId | undefined {
    const others = this.#peers.filter((peer) => peer.id !== serverId && this.#isUsable(peer));
    const reachable = others.filter((peer) => this.#isReachable(peer));
    const known = this.#reachableExcept(serverId);
    const isResponsive = ({ id }: RaftPeer) => !this.#unresponsive.has(id);
    const best =
      this.#pick(reachable.filter(isResponsive)) ?? this.#pick(known.filter(isResponsive));
    if (best !== undefined) return best;
    this.#unresponsive.clear();
    return this.#pick(reachable) ?? this.#pick(known) ?? this.#pick(others);
  }

  /** Any server except `serverId` that the client has ever known, preferably a reachable one. */
  #randomKnown(serverId: RaftPeerId): RaftPeerId | undefined {
    return this.#pick(this.#reachableExcept(serverId)) ?? this.#randomOther(serverId);
  }

  #reachableExcept(serverId: RaftPeerId): readonly RaftPeer[] {
    return this.#connections.peers.filter(
      (peer) => peer.id !== serverId && this.#isReachable(peer),
    );
  }

  #pick(peers: readonly RaftPeer[]): RaftPeerId | undefined {
    if (peers.length === 0) return undefined;
    return peers[randomInteger(this.#random, 0, peers.length - 1)]?.id;
  }

  /** A follower keeps suggesting a leader that has just died; the client does not wait for it. */
  #isReachable(peer: RaftPeer): boolean {
    return this.#isUsable(peer) && this.#connections.backoffMs(peer.id) === 0;
  }

  #isUsable(peer: RaftPeer): boolean {
    return this.#connections.has(peer.id) && hasAddress(peer);
  }

  #firstGuess(): RaftPeerId {
    const cached = this.#cache.get(this.#groupId);
    if (cached !== undefined && this.#peers.some((peer) => peer.id === cached)) return cached;
    const best = inJavaOrder(this.#peers).reduce((a, b) => (b.priority > a.priority ? b : a));
    return best.id;
  }
}

/** A membership change may list a peer without an address, or without a port. */
function hasAddress(peer: RaftPeer): boolean {
  try {
    parseTarget(clientAddressOf(peer));
    return true;
  } catch {
    return false;
  }
}
