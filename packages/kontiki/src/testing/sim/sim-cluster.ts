import { RaftClient, type SetConfigurationArguments } from '../../client/index.js';
import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import { TimeDuration } from '../../config/time-duration.js';
import type { PeerSet, RaftConfiguration } from '../../protocol/configuration.js';
import { createGroup, type RaftGroup } from '../../protocol/group.js';
import { RaftGroupId } from '../../protocol/ids.js';
import { createPeer, type RaftPeer } from '../../protocol/peer.js';
import { RetryLimited } from '../../protocol/retry/simple-policies.js';
import { HistoryRecorder } from '../linearizability/recorder.js';
import { SimClient } from './clients/sim-client.js';
import { STREAM_PORT } from './data-streams.js';
import { OtherInstallation } from './other-installation.js';
import type { Scenario } from './scenario.js';
import { type MemberOptions, SimMember } from './sim-member.js';
import { SimWorld } from './sim-world.js';
import type { Workload } from './workload.js';

const OPERATOR_ATTEMPTS = 20;

const allOf = ({ voters, listeners }: PeerSet): RaftPeer[] => [...voters, ...listeners];

/** Such as `n0:1 n1:0 listeners n2`: voters with their priorities. */
function describePeers({ voters, listeners }: PeerSet): string {
  const names = voters.map(({ id, priority }) => `${id}:${priority}`);
  const others = listeners.length === 0 ? [] : ['listeners', ...listeners.map(({ id }) => id)];
  return [...names, ...others].join(' ');
}

/** Who belongs to the group, as far as a server knows. */
function describeMembers(conf: RaftConfiguration | undefined): string {
  if (conf === undefined) return '';
  const old = conf.old === undefined ? '' : `, before ${describePeers(conf.old)}`;
  return `, of ${conf.index}: ${describePeers(conf.cur)}${old}`;
}
const has = (peers: readonly RaftPeer[], id: string): boolean =>
  peers.some((peer) => peer.id === id);

/** The servers and clients of a simulation. */
export class SimCluster<State = unknown, Input = unknown, Output = unknown> {
  /** @internal */
  readonly world: SimWorld;
  readonly group: RaftGroup;
  /** Also those whose disk is lost. */
  readonly members: SimMember[] = [];
  /** @internal */
  readonly clients: readonly SimClient<State, Input, Output>[];
  readonly history: HistoryRecorder<Input, Output>;
  /** Operators' calls without an outcome yet. */
  operating = 0;
  /** Is told of servers that replace others. */
  onMember: (member: SimMember) => void = () => undefined;
  /** Is told when an operator was told that this server has taken over since then. */
  onTransferred: (id: string, sinceMs: number) => void = () => undefined;
  readonly #operator: RaftClient;
  readonly #memberOptions: Omit<MemberOptions, 'group'>;
  readonly #otherInstallations = new Map<string, OtherInstallation>();
  readonly #hasDataStreams: boolean;
  #isReplacing = false;

  /** @internal */
  constructor(scenario: Scenario, workload: Workload<State, Input, Output>, logger?: Logger) {
    const { seed, servers, options, diskSpeed, habits } = scenario;
    const world = new SimWorld(seed, scenario.networkDelayUs, scenario.lostPerMille);
    this.world = world;
    this.history = new HistoryRecorder({ nowMs: () => world.loop.nowUs / 1000 });
    this.#hasDataStreams = scenario.dataStreams === true;
    const count = servers + (scenario.spares ?? 0);
    const peers = Array.from({ length: count }, (_, i) => this.#createPeer(`n${i}`));
    const groupId = RaftGroupId.parse('simulated-group!');
    this.group = createGroup(groupId, peers.slice(0, servers));
    for (const [i, clock] of (scenario.clocks ?? []).entries()) world.clocks.set(`n${i}`, clock);
    this.#memberOptions = {
      options,
      diskSpeed,
      hasDataBesideLog: scenario.hasDataBesideLog ?? false,
      sources: scenario.fetchesSnapshots === true ? () => this.members : undefined,
      stateMachine: workload.stateMachine,
      ...(logger === undefined ? {} : { logger }),
    };
    for (const [i, peer] of peers.entries()) this.#addMember(peer, i < servers);
    const { group, history } = this;
    this.clients = Array.from(
      { length: scenario.clients },
      (_, i) => new SimClient(world, `c${i}`, { group, workload, history, habits }),
    );
    const process = world.startProcess('operator');
    const transport = world.network.transport(process);
    // Operators give up: some ask for what cannot be, such as a snapshot of a server that waits.
    const retryPolicy = new RetryLimited(OPERATOR_ATTEMPTS, TimeDuration.ofMs(100));
    this.#operator = RaftClient.create({ group, transport, runtime: process, retryPolicy });
  }

  #createPeer(id: string): RaftPeer {
    const dataStreamAddress = this.#hasDataStreams ? `${id}:${STREAM_PORT}` : '';
    return createPeer({ id, address: `${id}:1`, dataStreamAddress });
  }

  /** Who waits to be added knows no member. */
  #addMember(peer: RaftPeer, isFounder: boolean): SimMember {
    const group = isFounder ? this.group : createGroup(this.group.groupId, []);
    const member = new SimMember(this.world, peer, { ...this.#memberOptions, group });
    this.members.push(member);
    return member;
  }

  /**
   * Another installation that was formed with these peers; the same one each time.
   *
   * @internal
   */
  otherInstallation(peers = this.group.peers): OtherInstallation {
    const key = peers.map(({ id }) => id).join();
    let other = this.#otherInstallations.get(key);
    if (other === undefined) {
      other = new OtherInstallation(this.world, this.group, peers, this.#memberOptions);
      this.#otherInstallations.set(key, other);
    }
    return other;
  }

  /** Whether the group has it for a member, or may be about to, as far as is known. */
  isWanted({ id }: SimMember): boolean {
    if (this.operating > 0) return true;
    const { cur } = this.leader?.division?.configuration ?? {};
    return cur === undefined || has(allOf(cur), id);
  }

  /** Those that an operator can count on. */
  get present(): readonly SimMember[] {
    return this.members.filter(({ isLost }) => !isLost);
  }

  /** Servers whose disks have lost something, and that the group may still count on. */
  get damaged(): readonly SimMember[] {
    const { cur } = this.leader?.division?.configuration ?? {};
    return this.members.filter(
      ({ id, isLost, isRotten }) =>
        (isRotten && !isLost) || (isLost && (cur === undefined || has(allOf(cur), id))),
    );
  }

  /**
   * Whether the group stands the loss of what is on this server's disk: a majority of the voters
   * must have lost nothing, and no change of the members may be under way. Votes of servers without
   * entries do not count, so nobody may have none.
   */
  canLose(member: SimMember): boolean {
    const { division } = this.leader ?? {};
    const { configuration } = division ?? {};
    if (division === undefined || configuration === undefined || member.isLost) return false;
    if (configuration.old !== undefined || configuration.index > division.commitIndex) return false;
    const { voters } = configuration.cur;
    const damaged = new Set([...this.damaged, member]);
    if (this.operating > 0 || 2 * damaged.size >= voters.length) return false;
    if (!this.canBeFound(voters.filter(({ id }) => id !== member.id))) return false;
    return this.voters.every((one) => (one.division?.commitIndex ?? -1) >= 0);
  }

  /**
   * Clients know the first members only, and hear of others from these; one whose disk is rotten
   * may be lost as well.
   */
  canBeFound(members: readonly RaftPeer[]): boolean {
    return this.present.some(
      ({ id, isRotten }) => !isRotten && has(members, id) && has(this.group.peers, id),
    );
  }

  /** The disk of a server is gone; another server, with another name, is to take its place. */
  lose(member: SimMember): void {
    member.lose();
    const id = `n${this.members.length}`;
    const next = this.#addMember(this.#createPeer(id), false);
    this.onMember(next);
    next.start();
  }

  /** Has an operator take those out of the group whose disk is gone, and others in. */
  replaceLost(): void {
    const { cur } = this.leader?.division?.configuration ?? {};
    const isLost = (id: string): boolean => this.members.some((one) => one.id === id && one.isLost);
    if (cur === undefined || this.#isReplacing || !allOf(cur).some(({ id }) => isLost(id))) return;
    this.#isReplacing = true;
    const kept = cur.voters.filter(({ id }) => !isLost(id));
    // One that has left the group, and closed it, would not answer.
    const able = this.present.filter(({ isBroken }) => !isBroken);
    const fresh = able.map(({ peer }) => peer).filter(({ id }) => !has(allOf(cur), id));
    const voters = [...kept, ...fresh.slice(0, cur.voters.length - kept.length)];
    const listeners = cur.listeners.filter(({ id }) => !isLost(id));
    this.operate((admin) =>
      admin
        .admin()
        .setConfiguration(voters, listeners)
        .finally(() => {
          this.#isReplacing = false;
        }),
    );
  }

  /** Names of all machines. */
  get hosts(): string[] {
    const clients = this.clients.map(({ name }) => name);
    return [...this.members.map(({ id }) => id), ...clients, 'operator'];
  }

  /** Who leads, of several the one with the highest term. */
  get leader(): SimMember | undefined {
    let found: SimMember | undefined;
    for (const member of this.members) {
      const { division } = member;
      if (division?.isLeader !== true) continue;
      if (division.currentTerm > (found?.division?.currentTerm ?? -1)) found = member;
    }
    return found;
  }

  /** The servers that vote by the leader's configuration; all founders while nobody leads. */
  get voters(): readonly SimMember[] {
    const { configuration } = this.leader?.division ?? {};
    const voters = configuration?.cur.voters ?? this.group.peers;
    return this.members.filter(({ id }) => voters.some((peer) => peer.id === id));
  }

  /** Has an operator ask for something; whether it is granted does not matter. */
  operate(call: (client: RaftClient) => Promise<unknown>): void {
    this.operating++;
    const done = (): void => {
      this.operating--;
    };
    call(this.#operator).then(done, done);
  }

  /** Has an operator ask for other members than those of now. */
  change(next: (members: PeerSet) => SetConfigurationArguments): void {
    const { cur } = this.leader?.division?.configuration ?? {};
    if (cur !== undefined) this.operate((client) => client.admin().setConfiguration(next(cur)));
  }

  /** Has an operator allow elections again where nobody holds a server back any more. */
  allowElections(): void {
    for (const { id, division, isHeldBack } of this.members) {
      if (isHeldBack || division?.inspection?.engine.electionsPaused !== true) continue;
      this.operate((client) => client.leaderElectionManagement(id).resume());
    }
  }

  /** How the servers are, a line each. */
  describe(): string {
    return this.members
      .map(({ id, division, process, startFailure, isLost }) => {
        if (isLost) return `${id} is lost`;
        if (process === undefined) return `${id} is down`;
        const reason = division?.failure ?? startFailure;
        const why = reason === undefined ? '' : `: ${messageOf(reason)}`;
        if (division === undefined) return `${id} has no group${why}`;
        const { lifeCycleState, currentTerm, commitIndex, appliedIndex, inspection } = division;
        const role = division.isLeader ? 'leads' : 'is in';
        return (
          `${id} ${role} term ${currentTerm}, last ${inspection?.log.lastIndex}, ` +
          `committed ${commitIndex}, applied ${appliedIndex}, ${lifeCycleState}` +
          `${describeMembers(division.configuration)}${why}`
        );
      })
      .join('\n');
  }

  /** Closes all clients and servers in order. */
  async close(): Promise<void> {
    await Promise.all([this.#operator, ...this.clients].map((client) => client.close()));
    await Promise.all(this.members.map((member) => member.close()));
  }
}
