import { InvalidArgumentError, toError } from '../common/errors.js';
import type { RaftGroupId } from '../protocol/ids.js';
import { adminAddressOf, type RaftPeer } from '../protocol/peer.js';
import { namedMembers } from './discover-members.js';
import {
  configurationOf,
  leaderOf,
  type MemberView,
  Prober,
  type Survey,
  type SurveyorOptions,
  type UnavailableReason,
} from './survey.js';

/** The `peers` are any servers of the cluster; they name the others. */
export type ClusterSurveyorOptions = Omit<SurveyorOptions, 'groupId'>;

/** A server's latest list of groups, or the reason why it gave none. */
export interface ServerView {
  readonly peer: RaftPeer;
  readonly groups: readonly RaftGroupId[];
  readonly silence: UnavailableReason | undefined;
  readonly reason: string | undefined;
}

interface Group {
  readonly id: RaftGroupId;
  peers: readonly RaftPeer[];
}

const keyOf = (peer: RaftPeer): string => `${adminAddressOf(peer)} ${peer.id}`;

/**
 * Finds all groups of a cluster, and follows their members as they change. The groups share one
 * connection to each server.
 */
export class ClusterSurveyor implements AsyncDisposable {
  readonly #options: ClusterSurveyorOptions;
  readonly #probers = new Map<string, Prober>();
  readonly #groups = new Map<string, Group>();
  /** By admin address. */
  #servers = new Map<string, ServerView>();
  #isClosed = false;

  /** Throws as `RaftClient.create` does. */
  constructor(options: ClusterSurveyorOptions) {
    if (options.peers.length === 0) throw new InvalidArgumentError('name at least one server');
    this.#options = options;
    for (const peer of options.peers) this.#proberOf(peer);
  }

  /** The groups that `discover` has found. */
  get groups(): RaftGroupId[] {
    return [...this.#groups.values()].map(({ id }) => id);
  }

  /**
   * Asks every known server for its groups. A group is forgotten once most of its members reply,
   * and none lists it.
   */
  async discover(): Promise<ServerView[]> {
    const peers = this.#knownPeers();
    const byAddress = new Map(peers.map((peer) => [adminAddressOf(peer), peer]));
    const servers = await Promise.all([...byAddress.values()].map((peer) => this.#list(peer)));
    this.#servers = new Map(servers.map((server) => [adminAddressOf(server.peer), server]));
    const hosts = new Map<string, { id: RaftGroupId; peers: RaftPeer[] }>();
    for (const { peer, groups } of servers) {
      for (const id of groups) {
        hosts.set(id.uuid, { id, peers: [...(hosts.get(id.uuid)?.peers ?? []), peer] });
      }
    }
    for (const [uuid, group] of this.#groups) {
      const listed = hosts.get(uuid)?.peers.map(adminAddressOf);
      const replies = (peer: RaftPeer) => {
        const server = this.#servers.get(adminAddressOf(peer));
        return server !== undefined && server.silence === undefined;
      };
      const isMember = (peer: RaftPeer) => listed?.includes(adminAddressOf(peer));
      const isKnown = group.peers.filter(replies).length > group.peers.length / 2;
      if (isKnown && !group.peers.some(isMember)) this.#groups.delete(uuid);
    }
    for (const [uuid, group] of hosts) if (!this.#groups.has(uuid)) this.#groups.set(uuid, group);
    await this.#closeProbers(new Set(this.#knownPeers().concat(peers).map(keyOf)));
    return servers;
  }

  /** Queries every member of one of `groups`; undefined if it is not among them. */
  async survey(groupId: RaftGroupId): Promise<Survey | undefined> {
    const group = this.#groups.get(groupId.uuid);
    if (group === undefined) return undefined;
    const survey = await this.#ask(group);
    const before = group.peers.map(keyOf).join();
    group.peers = this.#membersOf(survey);
    return group.peers.map(keyOf).join() === before ? survey : await this.#ask(group);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await this.#closeProbers(new Set());
  }

  /** Members come last, so that their ids replace the placeholders among the given peers. */
  #knownPeers(): RaftPeer[] {
    return [...this.#options.peers, ...[...this.#groups.values()].flatMap(({ peers }) => peers)];
  }

  async #list(peer: RaftPeer): Promise<ServerView> {
    const prober = this.#proberOf(peer);
    try {
      return { peer, groups: await prober.list(peer.id), silence: undefined, reason: undefined };
    } catch (error) {
      return { peer, ...(await prober.explain(peer, toError(error))) };
    }
  }

  async #ask({ id: groupId, peers }: Group): Promise<Survey> {
    const ask = (peer: RaftPeer): MemberView | Promise<MemberView> => {
      const { silence, reason } = this.#servers.get(adminAddressOf(peer)) ?? {};
      // Otherwise each group of a silent server would wait for the timeout.
      if (silence === 'frozen' || silence === 'unreachable') {
        return { peer, info: undefined, silence, reason, groups: [], askedAtMs: Date.now() };
      }
      return this.#proberOf(peer).ask(peer, groupId);
    };
    return { groupId, members: await Promise.all(peers.map(ask)), atMs: performance.now() };
  }

  /** Only a leader's configuration drops a member. A given address wins over a stored one. */
  #membersOf(survey: Survey): RaftPeer[] {
    const stored = configurationOf(survey).flatMap((set) => [...set.voters, ...set.listeners]);
    const given = this.#options.peers.map(adminAddressOf);
    const hasLeader = leaderOf(survey) !== undefined && stored.length > 0;
    const members = new Map<string, RaftPeer>();
    for (const peer of namedMembers(survey)) {
      const listed = stored.find(({ id }) => id === peer.id);
      if (members.has(peer.id) || (hasLeader && listed === undefined)) continue;
      members.set(peer.id, given.includes(adminAddressOf(peer)) ? peer : (listed ?? peer));
    }
    return [...members.values()].sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
  }

  #proberOf(peer: RaftPeer): Prober {
    if (this.#isClosed) throw new InvalidArgumentError('the surveyor is closed');
    let prober = this.#probers.get(keyOf(peer));
    if (prober === undefined) {
      prober = new Prober({ ...this.#options, peers: [peer] });
      this.#probers.set(keyOf(peer), prober);
    }
    return prober;
  }

  async #closeProbers(kept: ReadonlySet<string>): Promise<void> {
    const unused = [...this.#probers].filter(([key]) => !kept.has(key));
    for (const [key] of unused) this.#probers.delete(key);
    await Promise.all(unused.map(([, prober]) => prober.close()));
  }
}
