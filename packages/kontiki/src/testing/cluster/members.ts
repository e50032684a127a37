import { InvalidArgumentError } from '../../common/errors.js';
import type { RaftGroup } from '../../protocol/group.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import { eventually, WAIT_MS } from '../eventually.js';
import type { ServersWithRoles } from './leadership.js';

/** A membership change that has been prepared but not applied. */
export interface PeerChanges {
  readonly peersInNewConf: readonly RaftPeer[];
  readonly addedPeers: readonly RaftPeer[];
  readonly removedPeers: readonly RaftPeer[];
}

/** Options of `Members.prepareToRemove`. */
export interface RemovePeersOptions {
  /** Removes the leader first. Default: false. */
  readonly leader?: boolean;
  /** Servers that must not be removed. */
  readonly excluded?: readonly RaftPeerId[];
}

/** Options of `Members.waitFor`. */
export interface WaitForMembersOptions {
  readonly listeners?: readonly (RaftPeer | RaftPeerId)[];
  readonly timeoutMs?: number;
}

/** Inspects and changes the membership of a cluster's first group. */
export class Members {
  readonly #cluster: ServersWithRoles;
  readonly #setMembers: (group: RaftGroup, peers: readonly RaftPeer[]) => void;

  /** @internal */
  constructor(
    cluster: ServersWithRoles,
    setMembers: (group: RaftGroup, peers: readonly RaftPeer[]) => void,
  ) {
    this.#cluster = cluster;
    this.#setMembers = setMembers;
  }

  /**
   * Prepares to add servers and, unless `start` is false, starts them without a configuration.
   * Apply the change with `set(changes.peersInNewConf)`.
   */
  async prepareToAdd(count: number, { start = true } = {}): Promise<PeerChanges> {
    const addedPeers: RaftPeer[] = [];
    for (let i = 0; i < count; i++) {
      addedPeers.push(await (start ? this.#cluster.startNewServer() : this.#cluster.createPeer()));
    }
    const peersInNewConf = [...addedPeers, ...this.#cluster.peers];
    return { peersInNewConf, addedPeers, removedPeers: [] };
  }

  /**
   * Chooses servers to remove: the leader if requested, then others in order. Throws
   * InvalidArgumentError if there are too few candidates. Apply the change with
   * `set(changes.peersInNewConf)`.
   */
  async prepareToRemove(
    count: number,
    { leader = false, excluded = [] }: RemovePeersOptions = {},
  ): Promise<PeerChanges> {
    const leaderId = this.#cluster.idOf(await this.#cluster.waitForLeader());
    const others = this.#cluster.peers.filter(({ id }) => id !== leaderId);
    const first = this.#cluster.peers.filter(({ id }) => leader && id === leaderId);
    const choice = [...first, ...others].filter(({ id }) => !excluded.includes(id));
    const removedPeers = choice.slice(0, count);
    if (removedPeers.length < count) {
      throw new InvalidArgumentError(`fewer than ${count} members can be removed`);
    }
    const peersInNewConf = this.#cluster.peers.filter((peer) => !removedPeers.includes(peer));
    return { peersInNewConf, addedPeers: [], removedPeers };
  }

  /**
   * Sets the configuration through a client, which follows leader changes. Peers whose startup role
   * is listener become listeners. Rejects with the client's error.
   */
  async set(peers: readonly RaftPeer[]): Promise<void> {
    const { group } = this.#cluster;
    await using client = this.#cluster.client();
    const isListener = (peer: RaftPeer): boolean => peer.startupRole === RaftPeerRole.LISTENER;
    await client.admin().setConfiguration({
      servers: peers.filter((peer) => !isListener(peer)),
      listeners: peers.filter(isListener),
    });
    this.#setMembers(group, peers);
  }

  /**
   * Moves to the given membership in steps, because servers refuse a change that adds a majority of
   * new members. Adds the new members a few at a time, then removes the others in one step.
   */
  async setInSteps(target: readonly RaftPeer[]): Promise<void> {
    for (;;) {
      const { peers } = this.#cluster;
      const missing = target.filter(({ id }) => !peers.some((peer) => peer.id === id));
      if (missing.length === 0) break;
      await this.set([...peers, ...missing.slice(0, Math.max(1, peers.length - 1))]);
    }
    await this.set(target);
  }

  /**
   * Waits until a leader and all running members have a stable configuration with these voters (and
   * these listeners, if given), and running servers that were removed have learned of it or closed.
   * Removed listeners are ignored, since they may never be notified. Rejects with
   * ConditionTimeoutError.
   */
  async waitFor(
    voters: readonly (RaftPeer | RaftPeerId)[],
    { listeners = [], timeoutMs = WAIT_MS }: WaitForMembersOptions = {},
  ): Promise<void> {
    const wanted = membersText(voters, listeners);
    const ids = [...idsOf(voters), ...idsOf(listeners)];
    await eventually(
      () => `the members are ${wanted}\n${this.#cluster.describe()}`,
      () =>
        this.#cluster.leader() !== undefined &&
        this.#cluster.divisions().every((division) => {
          if (division.lifeCycleState === 'CLOSED') return true;
          const id = this.#cluster.idOf(division);
          // A removed listener sends no requests, so it never learns of its removal.
          if (!ids.includes(id) && division.role === RaftPeerRole.LISTENER) return true;
          const conf = division.configuration;
          if (conf === undefined || conf.old !== undefined) return false;
          const { cur } = conf;
          if (ids.includes(id)) return membersText(cur.voters, cur.listeners) === wanted;
          return !idsOf([...cur.voters, ...cur.listeners]).includes(id);
        }),
      timeoutMs,
    );
  }

  /** The members, with priority 2 for `leaderId` and 1 for the others. */
  withPriority(leaderId: RaftPeerId): RaftPeer[] {
    return this.#cluster.peers.map((peer) => ({ ...peer, priority: peer.id === leaderId ? 2 : 1 }));
  }
}

function idsOf(peers: readonly (RaftPeer | RaftPeerId)[]): RaftPeerId[] {
  return peers.map((peer) => (typeof peer === 'string' ? peer : peer.id)).sort();
}

/** `n0,n1 and listeners n2` */
function membersText(
  voters: readonly (RaftPeer | RaftPeerId)[],
  listeners: readonly (RaftPeer | RaftPeerId)[],
): string {
  const text = idsOf(voters).join();
  return listeners.length === 0 ? text : `${text} and listeners ${idsOf(listeners)}`;
}
