import { InvalidArgumentError } from '../../common/errors.js';
import type { RaftGroup } from '../../protocol/group.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import { eventually, WAIT_MS } from '../eventually.js';
import type { ServersWithRoles } from './leadership.js';

/** A change of members that is prepared, not made. */
export interface PeerChanges {
  readonly peersInNewConf: readonly RaftPeer[];
  readonly addedPeers: readonly RaftPeer[];
  readonly removedPeers: readonly RaftPeer[];
}

/** Whom `prepareToRemove` chooses. */
export interface RemovePeersOptions {
  /** The leader goes, too, as the first. Default: it stays. */
  readonly leader?: boolean;
  /** Who has to stay. */
  readonly excluded?: readonly RaftPeerId[];
}

/** Options of `Members.waitFor`. */
export interface WaitForMembersOptions {
  readonly listeners?: readonly (RaftPeer | RaftPeerId)[];
  readonly timeoutMs?: number;
}

/** The members of the first group of a cluster, and how to change them. */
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
   * Prepares an addition: starts new servers, which wait to be added, unless `start` is false. The
   * change is made by `set(changes.peersInNewConf)`.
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
   * Chooses whom to remove: the leader if asked, then others in order. Throws InvalidArgumentError
   * when too few are left to choose from. The change is made by `set(changes.peersInNewConf)`.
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
      throw new InvalidArgumentError(`there are not ${count} members that could be removed`);
    }
    const peersInNewConf = this.#cluster.peers.filter((peer) => !removedPeers.includes(peer));
    return { peersInNewConf, addedPeers: [], removedPeers };
  }

  /**
   * Changes the members through a client, who follows the leader; peers whose start-up role is to
   * listen become listeners. Rejects with what the client rejects with.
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
   * Reaches the given members in steps none of which adds a majority of strangers, which servers
   * refuse: first the new ones in small numbers, then the removal of the others at once.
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
   * Waits until a leader and all running members know these voters, and these listeners if any, by
   * a configuration that is no longer open, and running servers that have left know that, or have
   * closed; not so listeners that have left, which may never hear of it.
   * Rejects with ConditionTimeoutError.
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
          // A listener that has left asks nobody, so nobody tells it.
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

  /** The members, with priority 2 for one and 1 for the others. */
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
