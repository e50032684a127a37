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

/** The members of the group according to one server. */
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
  /** All servers, including those whose disk is lost. */
  readonly members: SimMember[] = [];
  /** @internal */
  readonly clients: readonly SimClient<State, Input, Output>[];
  readonly history: HistoryRecorder<Input, Output>;
  /** The number of operator calls in flight. */
  operating = 0;
  /** Called for each replacement server. */
  onMember: (member: SimMember) => void = () => undefined;
  /**
   * Called when an operator's leadership transfer, started at `sinceMs`, is reported as successful.
   */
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
    // Operators limit their retries, since some requests are impossible, such as a snapshot of a
    // spare server.
    const retryPolicy = new RetryLimited(OPERATOR_ATTEMPTS, TimeDuration.ofMs(100));
    this.#operator = RaftClient.create({ group, transport, runtime: process, retryPolicy });
  }

  #createPeer(id: string): RaftPeer {
    const dataStreamAddress = this.#hasDataStreams ? `${id}:${STREAM_PORT}` : '';
    return createPeer({ id, address: `${id}:1`, dataStreamAddress });
  }

  /** A server that waits to be added starts with an empty configuration. */
  #addMember(peer: RaftPeer, isFounder: boolean): SimMember {
    const group = isFounder ? this.group : createGroup(this.group.groupId, []);
    const member = new SimMember(this.world, peer, { ...this.#memberOptions, group });
    this.members.push(member);
    return member;
  }

  /**
   * Another installation formed with these peers. Repeated calls return the same one.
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

  /** Whether a server is a member of the group, or may be about to become one. */
  isWanted({ id }: SimMember): boolean {
    if (this.operating > 0) return true;
    const { cur } = this.leader?.division?.configuration ?? {};
    return cur === undefined || has(allOf(cur), id);
  }

  /** The servers that an operator can rely on. */
  get present(): readonly SimMember[] {
    return this.members.filter(({ isLost }) => !isLost);
  }

  /** Servers that have lost data and that the group may still rely on. */
  get damaged(): readonly SimMember[] {
    const { cur } = this.leader?.division?.configuration ?? {};
    return this.members.filter(
      ({ id, isLost, isRotten }) =>
        (isRotten && !isLost) || (isLost && (cur === undefined || has(allOf(cur), id))),
    );
  }

  /**
   * Whether the group tolerates the loss of this server's disk. A majority of the voters must be
   * intact, and no configuration change may be in progress. No log may be empty, because votes of
   * servers with empty logs do not count.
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
   * Clients know only the initial members, and discover the others through them. A member with a
   * corrupt disk may be lost too.
   */
  canBeFound(members: readonly RaftPeer[]): boolean {
    return this.present.some(
      ({ id, isRotten }) => !isRotten && has(members, id) && has(this.group.peers, id),
    );
  }

  /** Destroys a server's disk. A new server with a different id will replace it. */
  lose(member: SimMember): void {
    member.lose();
    const id = `n${this.members.length}`;
    const next = this.#addMember(this.#createPeer(id), false);
    this.onMember(next);
    next.start();
  }

  /** Has an operator replace the members whose disks are lost. */
  replaceLost(): void {
    const { cur } = this.leader?.division?.configuration ?? {};
    const isLost = (id: string): boolean => this.members.some((one) => one.id === id && one.isLost);
    if (cur === undefined || this.#isReplacing || !allOf(cur).some(({ id }) => isLost(id))) return;
    this.#isReplacing = true;
    const kept = cur.voters.filter(({ id }) => !isLost(id));
    // A server that has left and closed the group would not reply.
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

  /** The leader; if there are several, the one with the highest term. */
  get leader(): SimMember | undefined {
    let found: SimMember | undefined;
    for (const member of this.members) {
      const { division } = member;
      if (division?.isLeader !== true) continue;
      if (division.currentTerm > (found?.division?.currentTerm ?? -1)) found = member;
    }
    return found;
  }

  /** The voters in the leader's configuration, or all initial members if there is no leader. */
  get voters(): readonly SimMember[] {
    const { configuration } = this.leader?.division ?? {};
    const voters = configuration?.cur.voters ?? this.group.peers;
    return this.members.filter(({ id }) => voters.some((peer) => peer.id === id));
  }

  /** Makes an operator call, which is allowed to fail. */
  operate(call: (client: RaftClient) => Promise<unknown>): void {
    this.operating++;
    const done = (): void => {
      this.operating--;
    };
    call(this.#operator).then(done, done);
  }

  /** Has an operator request a configuration change. */
  change(next: (members: PeerSet) => SetConfigurationArguments): void {
    const { cur } = this.leader?.division?.configuration ?? {};
    if (cur !== undefined) this.operate((client) => client.admin().setConfiguration(next(cur)));
  }

  /** Has an operator resume elections on the servers that are no longer held back. */
  allowElections(): void {
    for (const { id, division, isHeldBack } of this.members) {
      if (isHeldBack || division?.inspection?.engine.electionsPaused !== true) continue;
      this.operate((client) => client.leaderElectionManagement(id).resume());
    }
  }

  /** The state of the servers, one line each. */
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

  /** Closes all clients and servers gracefully. */
  async close(): Promise<void> {
    await Promise.all([this.#operator, ...this.clients].map((client) => client.close()));
    await Promise.all(this.members.map((member) => member.close()));
  }
}
