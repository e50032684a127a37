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

/** The same leader is noted in the cache again after so long. */
const CACHE_REFRESH_MS = 5_000;
/** Members that a leader's replies name are looked at again after so long. */
const MEMBERS_REFRESH_MS = 1_000;

/** After so long without a leader, any server is asked that the client has ever heard of. */
const LOST_MS = 10_000;

/** The same server is asked again after these: it leads, or knows first who will. */
const STAYS = [
  LeaderNotReadyException,
  LeaderSteppingDownException,
  ResourceUnavailableException,
] as const;

/** What failover asks of the connections. */
export interface FailoverConnections {
  addPeers(peers: readonly RaftPeer[]): void;
  /** All that were added. */
  readonly peers: readonly RaftPeer[];
  has(id: RaftPeerId): boolean;
  reset(id: RaftPeerId): void;
  moved(id: RaftPeerId): void;
  backoffMs(id: RaftPeerId): number;
}

/**
 * The leader of a group as a client guesses it, and how failures change the guess (spec: client 6).
 */
export class LeaderTracker {
  readonly #groupId: RaftGroupId;
  readonly #connections: FailoverConnections;
  readonly #random: Random;
  readonly #clock: Clock;
  readonly #cache: LeaderCache;
  /** Servers that do not have the group, since one has answered that does. */
  readonly #strangers = new Set<RaftPeerId>();
  /** Servers that gave no answer when they were asked last. */
  readonly #silent = new Set<RaftPeerId>();
  /** Since when no leader was found among those that answer; undefined while there is one. */
  #seekingSinceMs: number | undefined;
  #peers: readonly RaftPeer[];
  #leaderId: RaftPeerId;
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
  }

  get leaderId(): RaftPeerId {
    return this.#leaderId;
  }

  get peers(): readonly RaftPeer[] {
    return this.#peers;
  }

  /**
   * A leader-bound request was answered without exception. The members that the reply names are
   * remembered: a client that meets no refusal hears of new ones in no other way, and the ones it
   * knew may all be gone when it needs them. Throws MalformedMessageError when they cannot be read.
   */
  onAnswered(reply: RaftClientReply): void {
    const { serverId } = reply;
    if (this.#strangers.size > 0) this.#strangers.clear(); // `clear` allocates, also for nothing
    this.#silent.delete(serverId);
    this.#seekingSinceMs = undefined;
    const nowMs = this.#clock.nowMs();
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
   * A request to `serverId` failed with `error`: maybe guesses another leader, maybe replaces the
   * connection.
   */
  onFailure(serverId: RaftPeerId, error: Error): void {
    if (error instanceof NotLeaderException) this.#onNotLeader(serverId, error);
    else this.#onFailure(serverId, error, undefined);
  }

  /**
   * A failure of the blocking path, which does not follow the hint of a NotLeader that came as an
   * RPC error.
   */
  onRpcFailure(serverId: RaftPeerId, error: Error): void {
    this.#onFailure(serverId, error, undefined);
  }

  /**
   * A server answered, but could not learn how new a read must be: nobody leads it, perhaps because
   * it left the group. The next request goes to another server, maybe to one that this reply is the
   * first to name. Throws MalformedMessageError when the members cannot be read.
   */
  onLeaderless(reply: RaftClientReply): void {
    const { serverId } = reply;
    this.#silent.delete(serverId);
    try {
      this.#remember(reply);
    } finally {
      if (serverId === this.#leaderId) this.#leaderId = this.#randomKnown(serverId) ?? serverId;
    }
  }

  /**
   * `serverId` has nothing for this caller. True when another server is to be asked: this one may
   * only have left the group. False: all that are known have said so.
   */
  onRejected(serverId: RaftPeerId, error: Error): boolean {
    if (!(error instanceof GroupMismatchException)) return false;
    this.#strangers.add(serverId);
    const others = this.#connections.peers.filter(({ id }) => !this.#strangers.has(id));
    const next = this.#pick(others.filter((peer) => this.#isReachable(peer))) ?? this.#pick(others);
    if (next === undefined) this.#strangers.clear();
    else if (this.#strangers.has(this.#leaderId)) this.#leaderId = next;
    return next !== undefined;
  }

  #remember({ commitInfos }: RaftClientReply): void {
    this.#connections.addPeers(commitInfos.map(({ server }) => server).filter(hasAddress));
  }

  #onNotLeader(serverId: RaftPeerId, error: NotLeaderException): void {
    const suggested = error.suggestedLeader;
    if (error.peers.length > 0) {
      this.#peers = error.peers;
      this.#connections.addPeers(error.peers.filter(hasAddress));
    }
    if (suggested !== undefined && hasAddress(suggested)) this.#connections.addPeers([suggested]);
    // It names the one that was asked: another server has its address now.
    if (suggested?.id === serverId) this.#connections.moved(serverId);
    const usable = suggested !== undefined && this.#isReachable(suggested);
    this.#onFailure(serverId, error, usable ? suggested.id : undefined);
  }

  #onFailure(serverId: RaftPeerId, error: Error, suggested: RaftPeerId | undefined): void {
    if (STAYS.some((type) => error instanceof type)) return;
    const isSilent = shouldReconnect(error);
    this.#noteSilence(serverId, isSilent);
    const still = serverId === this.#leaderId;
    const next = still ? (suggested ?? this.#otherAfter(serverId, error)) : undefined;
    if (next !== undefined) this.#leaderId = next;
    if (isSilent) this.#connections.reset(serverId);
  }

  #noteSilence(serverId: RaftPeerId, isSilent: boolean): void {
    if (!isSilent) {
      this.#silent.delete(serverId);
      return;
    }
    this.#silent.add(serverId);
    // Not for one that was asked by its name: that says nothing of the search for the leader.
    if (serverId === this.#leaderId) this.#seekingSinceMs = this.#clock.nowMs();
  }

  /**
   * `serverId` may have left the group, and with it all others that the client was last told of.
   */
  #otherAfter(serverId: RaftPeerId, error: Error): RaftPeerId | undefined {
    const nowMs = this.#clock.nowMs();
    this.#seekingSinceMs ??= nowMs;
    const isLost = nowMs - this.#seekingSinceMs >= LOST_MS;
    if (isLost) {
      this.#seekingSinceMs = nowMs;
      this.#silent.clear();
    }
    const isIdle = error instanceof ServerNotReadyException;
    return isIdle || isLost ? this.#randomKnown(serverId) : this.#randomOther(serverId);
  }

  /**
   * Any peer but `serverId`; one that can be reached and answered last time, when there is one, if
   * need be one that is not among the members as the client was last told.
   */
  #randomOther(serverId: RaftPeerId): RaftPeerId | undefined {
    const others = this.#peers.filter((peer) => peer.id !== serverId && this.#isUsable(peer));
    const near = others.filter((peer) => this.#isReachable(peer));
    const known = this.#reachableBut(serverId);
    const answers = ({ id }: RaftPeer) => !this.#silent.has(id);
    const best = this.#pick(near.filter(answers)) ?? this.#pick(known.filter(answers));
    if (best !== undefined) return best;
    this.#silent.clear();
    return this.#pick(near) ?? this.#pick(known) ?? this.#pick(others);
  }

  /** Any server but `serverId` that the client has ever heard of, preferably a reachable one. */
  #randomKnown(serverId: RaftPeerId): RaftPeerId | undefined {
    return this.#pick(this.#reachableBut(serverId)) ?? this.#randomOther(serverId);
  }

  #reachableBut(serverId: RaftPeerId): readonly RaftPeer[] {
    return this.#connections.peers.filter(
      (peer) => peer.id !== serverId && this.#isReachable(peer),
    );
  }

  #pick(peers: readonly RaftPeer[]): RaftPeerId | undefined {
    if (peers.length === 0) return undefined;
    return peers[randomInteger(this.#random, 0, peers.length - 1)]?.id;
  }

  /** A follower goes on naming a leader that has just died: no reason to wait for that one. */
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

/** Whoever changes members may name one without an address, or without its port. */
function hasAddress(peer: RaftPeer): boolean {
  try {
    parseTarget(clientAddressOf(peer));
    return true;
  } catch {
    return false;
  }
}
