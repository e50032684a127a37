import { SeededRandom } from '../../common/seeded-random.js';
import { EntryKind } from '../../proto/wire/types.js';
import {
  allPeers,
  createConfiguration,
  type PeerSet,
  type RaftConfiguration,
} from '../../protocol/configuration.js';
import { createPeer, type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import type { EngineCommand } from '../commands.js';
import type { EngineConfig } from '../config.js';
import type { SetConfigurationRequest } from '../messages.js';
import { TEST_CONFIG } from './config.test-support.js';
import type { MetadataWrite, SimEntry } from './disk.test-support.js';
import { Invariants } from './invariants.test-support.js';
import { breakStream, loseMessage } from './loss.test-support.js';
import type { Message } from './messages.test-support.js';
import { type NodeHost, SimNode } from './node.test-support.js';

/** The clock drift in either direction; two clocks differ by at most what leases allow. */
const CLOCK_DRIFT = 0.0049;

/** The maximum delay on a slow link, in ms: longer than the election timeout. */
const SLOW_MS = 300;
/** The maximum duration of a cut or slow link in lease runs, in ms. */
const LINK_FAULT_MS = 1000;
/** The maximum downtime of a quick restart, in ms. */
const BACK_MS = 30;
/** The maximum duration of a disk stall, in ms. */
const STUCK_MS = 1200;

/** A message and its earliest arrival time. */
interface InFlight {
  readonly message: Message;
  readonly atMs: number;
}

/** Cumulative shares of each event kind, out of 1000; the rest are faults. */
interface EventShares {
  readonly deliver: number;
  readonly time: number;
  readonly disk: number;
  readonly apply: number;
  readonly request: number;
}

const MIXED: EventShares = { deliver: 560, time: 680, disk: 800, apply: 860, request: 940 };
/** Elections take less time than a lease, and many reads go to leaders that may be deposed. */
const LEASES: EventShares = { deliver: 450, time: 470, disk: 680, apply: 780, request: 998 };

/** A cluster under random faults, fully determined by the seed. */
export class RandomCluster implements NodeHost {
  nowMs = 0;
  readonly nodes = new Map<string, SimNode>();
  readonly invariants = new Invariants(this.nodes);
  readonly events: string[] = [];
  private readonly random: SeededRandom;
  private readonly channels = new Map<string, InFlight[]>();
  /** When each cut link (one direction) heals. */
  private readonly cut = new Map<string, number>();
  /** The minimum delay of each slow link, and when that ends. */
  private readonly slow = new Map<string, { readonly byMs: number; readonly untilMs: number }>();
  /** Servers that restart automatically. */
  private readonly backAtMs = new Map<SimNode, number>();
  /** Paused servers: they receive nothing, and no timer fires. */
  private readonly pausedUntilMs = new Map<string, number>();
  /** Stalled disks. */
  private readonly stuckUntilMs = new Map<string, number>();
  private proposed = 0;
  private voteNumber = 0;
  private calm = false;
  /**
   * Leaders send their full commit index and leave it to followers to limit it to what the request
   * proves, as other implementations may.
   */
  private readonly sendsFullCommit: boolean;
  readsConfirmed = 0;
  /** Reads served immediately: under a lease, or by a sole voter. */
  readsWithoutRound = 0;
  private readUnderWay = -1;
  leadersSeen = 0;
  changesDone = 0;
  transfersDone = 0;

  private readonly shares: EventShares;
  private readonly ofLeases: boolean;
  private readonly isLeaseEnabled: boolean;
  /** The share of messages that are delayed although their link is not slow. */
  private readonly lateShare: number;
  /** The share of requests that are reads. A lagging server is elected only if writes are rare. */
  private readonly readShare: number;

  constructor(seed: number, about: 'everything' | 'leases' = 'everything') {
    this.random = new SeededRandom(seed);
    const { random } = this;
    this.ofLeases = about === 'leases';
    this.shares = this.ofLeases ? LEASES : this.drawShares();
    this.lateShare = this.ofLeases ? (random.pick([0, 0.01, 0.05]) as number) : 0;
    this.readShare = this.ofLeases ? (random.pick([0.9, 0.9995]) as number) : 0.2;
    const config = this.drawConfig();
    this.isLeaseEnabled = config.leaderLeaseEnabled;
    this.sendsFullCommit = random.chance(30);
    const joint = !this.ofLeases && random.chance(30);
    const peers = this.drawPeers(joint || this.ofLeases ? 3 : 1, random.chance(30));
    const initial = initialOf(joint ? withoutLastVoter(peers) : peers);
    const batchMax = 1 + random.below(4);
    for (const { id } of peers) this.addNode(id, initial, config, batchMax);
    this.addNonMembers(config, batchMax);
    if (joint) this.preload(initial, peers);
    for (const node of this.nodes.values()) {
      node.holdFlush = true;
      node.holdMetadata = true;
      node.holdApply = true;
      node.start();
    }
  }

  /** Adds servers without a configuration, which wait until a leader adds them. */
  private addNonMembers(config: EngineConfig, batchMax: number): void {
    const { random } = this;
    const initial = createConfiguration({ voters: [], listeners: [] }, undefined, -1);
    for (let i = random.below(3); i > 0; i--) this.addNode(`s${i}`, initial, config, batchMax);
  }

  private addNode(
    id: string,
    initial: RaftConfiguration,
    config: EngineConfig,
    batchMax: number,
  ): void {
    const { random } = this;
    const own = new SeededRandom(random.nextUint32());
    const clockRate = 1 + (random.below(3) - 1) * CLOCK_DRIFT;
    const options = { id, initial, config, random: own, host: this, batchMax, clockRate };
    this.nodes.set(id, new SimNode(options));
  }

  /** Too many faults keep a group from making progress, and then few rules are exercised. */
  private drawShares(): EventShares {
    const { random } = this;
    const request = random.pick([940, 980, 995]) as number;
    return { ...MIXED, request };
  }

  private drawConfig(): EngineConfig {
    const { random } = this;
    return {
      ...TEST_CONFIG,
      preVote: this.ofLeases || random.chance(80),
      composeEnabled: random.chance(40),
      outstandingAppendsMax: 1 + random.below(5),
      logMetadataEnabled: random.chance(70),
      stepDownWaitTimeMs: 400,
      rpcRequestTimeoutMs: 500,
      stagingCatchupGap: random.chance(50) ? 2 : 1000,
      memberMajorityAdd: random.chance(30),
      // Isolated leaders stay in power for long while others elect a successor.
      ...(this.ofLeases ? { rpcTimeoutMaxMs: random.pick([300, 600]) as number } : {}),
      leaderLeaseEnabled: this.ofLeases || random.chance(50),
      leaderLeaseTimeoutRatio: 1,
      appenderRetryPauses: [
        [1, 10],
        [20, 20],
      ],
    };
  }

  private drawPeers(votersMin: number, priorities: boolean): RaftPeer[] {
    const { random } = this;
    const voters = votersMin + random.below(6 - votersMin);
    const listeners = random.below(2);
    return Array.from({ length: voters + listeners }, (_, i) =>
      createPeer({
        id: `n${i + 1}`,
        address: `h:${i}`,
        priority: priorities ? random.below(3) : 0,
        startupRole: i < voters ? RaftPeerRole.FOLLOWER : RaftPeerRole.LISTENER,
      }),
    );
  }

  /**
   * Preloads a configuration change that an earlier leader appended on some servers (spec: H-1).
   */
  private preload(initial: RaftConfiguration, peers: readonly RaftPeer[]): void {
    const { voters } = initial.cur;
    // Either every server has the change, which may then be large, or the change is small.
    const known = this.random.chance(60);
    const next = peers.filter(isVoter).slice(this.random.below(known ? 3 : 2));
    const listeners = peers.filter((peer) => !isVoter(peer));
    const cur = { voters: next, listeners };
    const start = { ...initial, index: 0 };
    const joint = createConfiguration(cur, { voters, listeners: initial.cur.listeners }, 2);
    const kind = EntryKind.CONFIGURATION;
    const log: SimEntry[] = [
      { term: 1, index: 0, kind, configuration: start, payload: 'own' },
      { term: 1, index: 1, kind: EntryKind.STATE_MACHINE, payload: 'first' },
      { term: 1, index: 2, kind, configuration: joint, payload: 'own' },
    ];
    [...this.nodes.values()].forEach((node, i) => {
      node.disk.term = 1;
      // An added peer had caught up beforehand.
      const member = allPeers(initial).some((peer) => peer.id === node.id);
      const held = known || i === 0 || !member ? 3 : this.random.below(4);
      for (const entry of log.slice(0, held)) node.disk.append(entry, 0);
      node.disk.crash(held);
    });
  }

  /** A message on a cut link is lost, and its stream breaks. */
  send(sent: Message): void {
    this.invariants.onSend(sent);
    const message = this.sendsFullCommit ? this.withWholeCommit(sent) : sent;
    const key = this.channelOf(message);
    const slow = this.slow.get(`${message.from} ${message.to}`);
    let slowMs = slow !== undefined && slow.untilMs > this.nowMs ? slow.byMs : 0;
    // Any message, especially a vote, may be in flight for longer than a lease lasts.
    const lateShare = message.kind === 'vote' ? 0.3 : this.lateShare;
    if (this.ofLeases && this.random.fraction() < lateShare) {
      slowMs += this.random.below(SLOW_MS);
    }
    const channel = this.channels.get(key) ?? [];
    const atMs = Math.max(this.nowMs + slowMs, channel.at(-1)?.atMs ?? 0);
    channel.push({ message, atMs });
    this.channels.set(key, channel);
  }

  private withWholeCommit(message: Message): Message {
    if (message.kind !== 'append') return message;
    const leaderCommit = this.nodes.get(message.from)?.engine.commitIndex ?? -1;
    return { ...message, request: { ...message.request, leaderCommit } };
  }

  private channelOf(message: Message): string {
    if (message.kind !== 'append' && message.kind !== 'appendReply') {
      return `call ${this.voteNumber++}`;
    }
    const { from, to, incarnation, epoch, stream, isHeartbeat } = message;
    return `${message.kind} ${from} ${to} ${incarnation} ${epoch} ${stream} ${isHeartbeat}`;
  }

  onPersisted(node: SimNode, write: MetadataWrite): void {
    this.invariants.onPersisted(node, write, this.nowMs);
  }

  onCommand(node: SimNode, command: EngineCommand): void {
    this.invariants.onCommand(node, command);
    if (command.kind === 'readReady') {
      this.readsConfirmed++;
      if (command.readId === this.readUnderWay) this.readsWithoutRound++;
    }
    if (command.kind === 'configurationDone') this.changesDone++;
    if (command.kind === 'transferDone') this.transfersDone++;
    if (command.kind === 'roleChanged') {
      if (command.role === RaftPeerRole.LEADER) this.leadersSeen++;
      this.events.push(
        `${Math.round(this.nowMs)} ${node.id} role ${command.role} t${command.term}`,
      );
    }
  }

  /** One random event. */
  step(): void {
    this.bringBack();
    const dice = this.random.below(1000);
    const node = this.random.pick(this.awake()) as SimNode;
    const { deliver, time, disk, apply, request } = this.shares;
    if (dice < deliver) this.deliver();
    else if (dice < time) this.passTime();
    else if (dice < disk) this.disk(node);
    else if (dice < apply) this.apply(node);
    else if (this.calm) this.deliver();
    else if (dice < request) this.request(node);
    else this.fault(node);
    for (const each of this.nodes.values()) this.invariants.afterInput(each);
    if (this.ofLeases) this.invariants.checkLeases();
  }

  private deliver(): void {
    const ripe = [...this.channels].filter(([, [first]]) => {
      return first !== undefined && first.atMs <= this.nowMs && !this.isAsleep(first.message.to);
    });
    const [key, channel] = this.random.pick(ripe) ?? [];
    const message = channel?.shift()?.message;
    if (key === undefined || channel === undefined || message === undefined) {
      if (this.ofLeases) this.wait();
      return;
    }
    if (channel.length === 0) this.channels.delete(key);
    const lost = (this.cut.get(`${message.from} ${message.to}`) ?? 0) > this.nowMs;
    if (lost) loseMessage(this.nodes, message);
    else this.take(message);
  }

  private take(message: Message): void {
    const node = this.nodes.get(message.to);
    if (node?.up === true && message.kind === 'vote') {
      this.invariants.onVoteRequest(node, message, this.nowMs);
    }
    node?.receive(message);
    if (node?.up !== true) loseMessage(this.nodes, message);
    else this.invariants.onReceived(node, message, this.nowMs);
  }

  private isAsleep(id: string): boolean {
    return (this.pausedUntilMs.get(id) ?? 0) > this.nowMs;
  }

  private awake(): SimNode[] {
    const nodes = [...this.nodes.values()];
    return this.pausedUntilMs.size === 0 ? nodes : nodes.filter(({ id }) => !this.isAsleep(id));
  }

  private passTime(): void {
    const nodes = this.awake();
    const next = Math.min(...nodes.map((node) => node.deadlineMs()));
    if (next > this.nowMs && this.random.chance(70)) {
      this.nowMs = Math.min(next, this.nowMs + this.random.below(30));
    } else this.nowMs += this.random.below(4);
    for (const node of nodes) if (this.random.chance(80)) node.wake();
  }

  /** Advances time when no message can arrive yet. */
  private wait(): void {
    this.nowMs += this.random.below(2);
    for (const node of this.awake()) node.wake();
  }

  private disk(node: SimNode): void {
    if (!node.up || (this.stuckUntilMs.get(node.id) ?? 0) > this.nowMs) return;
    if (node.disk.metadataWrites.length > 0 && this.random.chance(70)) node.persist();
    else node.flush(1 + this.random.below(node.disk.writes.length + 1));
  }

  private apply(node: SimNode): void {
    const { engine } = node;
    const open = engine.commitIndex - engine.appliedIndex;
    if (!node.up || open <= 0) return;
    const index = engine.appliedIndex + 1 + this.random.below(open);
    node.call((e, now) => e.onApplied(index, now));
  }

  private request(drawn: SimNode): void {
    const node = this.ofLeases ? this.leaderOr(drawn) : drawn;
    if (!node.up) return;
    if (this.random.fraction() < this.readShare) {
      const readId = this.proposed++;
      this.invariants.onRead(readId);
      this.readUnderWay = readId;
      node.call((engine, now) => engine.readIndex(readId, now));
      this.readUnderWay = -1;
      return;
    }
    if (
      node.engine.role === RaftPeerRole.LEADER &&
      this.random.fraction() < (this.ofLeases ? 0.003 : 0.03)
    ) {
      this.administer(node);
      return;
    }
    const count = 1 + this.random.below(3);
    node.propose(Array.from({ length: count }, () => `p${this.proposed++}`));
  }

  /** Picks a server that believes it is the leader, or else `node`. */
  private leaderOr(node: SimNode): SimNode {
    const leaders = this.awake().filter(
      ({ up, engine }) => up && engine.role === RaftPeerRole.LEADER,
    );
    return this.random.pick(leaders) ?? node;
  }

  /** Changes the configuration, transfers leadership, or pauses elections for a while. */
  private administer(node: SimNode): void {
    const { random } = this;
    const requestId = this.proposed++;
    const dice = random.below(10);
    if (dice < 6) {
      const request = this.drawChange(node.engine.configuration.cur);
      node.call((engine, now) => engine.setConfiguration(requestId, request, now));
    } else if (dice < 9) {
      const target = random.pick([...this.nodes.keys(), undefined]);
      const timeoutMs = random.below(2) * 200;
      node.call((engine, now) => engine.transferLeadership(requestId, target, timeoutMs, now));
    } else {
      const other = random.pick([...this.nodes.values()]) as SimNode;
      const paused = random.chance(50);
      if (other.up) other.call((engine, now) => engine.setElectionsPaused(paused, now));
    }
  }

  /** One peer is added, removed or changes its role, or everything changes at once. */
  private drawChange(cur: PeerSet): SetConfigurationRequest {
    const { random } = this;
    const open = [...this.nodes.values()].filter((node) => !node.closed).map((node) => node.id);
    const voters = new Set(cur.voters.map((peer) => peer.id));
    const listeners = new Set(cur.listeners.map((peer) => peer.id));
    for (let i = 1 + random.below(3); i > 0; i--) {
      const id = random.pick(open) as string;
      voters.delete(id);
      listeners.delete(id);
      if (random.chance(60)) voters.add(id);
      else if (random.chance(40)) listeners.add(id);
    }
    const priorities = random.chance(30);
    const peers = (ids: Iterable<string>): RaftPeer[] =>
      [...ids].map((id) =>
        createPeer({ id, address: `h:${id}`, priority: priorities ? random.below(3) : 0 }),
      );
    return {
      mode: 'SET_UNCONDITIONALLY',
      peers: peers(voters),
      listeners: peers(listeners),
      currentPeers: [],
      currentListeners: [],
    };
  }

  private fault(node: SimNode): void {
    const { random } = this;
    if (this.ofLeases && this.injectLeaseFault(node)) return;
    const dice = 940 + random.below(60);
    if (dice < 965) {
      const key = random.pick([...this.channels.keys()]);
      const message = key === undefined ? undefined : this.channels.get(key)?.[0]?.message;
      if (key === undefined || message === undefined) return;
      this.channels.delete(key);
      loseMessage(this.nodes, message);
    } else if (dice < 973) {
      if (!node.up) return;
      node.crash(random.below(node.disk.writes.length + 1));
      if (random.chance(50))
        for (const id of this.nodes.keys()) breakStream(this.nodes, id, node.id);
    } else if (dice < 985) {
      const down = random.pick([...this.nodes.values()].filter(({ up }) => !up));
      if (down !== undefined) this.restart(down);
    } else if (dice < 990 && random.chance(50)) {
      // The leader continues for a while, with entries that no other server will have.
      this.cutOff(this.leaderOr(node));
    } else if (dice < 990) {
      const other = random.pick([...this.nodes.keys()]) as string;
      this.cutWay(node.id, other);
      if (random.chance(50)) this.cutWay(other, node.id);
    } else if (dice < 993) {
      this.stuckUntilMs.set(node.id, this.nowMs + random.below(STUCK_MS));
    } else if (dice < 996) {
      this.heal();
    } else if (dice < 998) {
      if (node.up && !node.closed) node.call((engine, now) => engine.stepDown('FORCE', now));
    } else {
      this.nowMs += random.below(600);
    }
  }

  /** Injects a fault aimed at leases. Returns false if another kind of fault should be drawn. */
  private injectLeaseFault(node: SimNode): boolean {
    const { random } = this;
    if (random.chance(50)) {
      if (!node.up) return true;
      node.crash(random.below(node.disk.writes.length + 1));
      this.backAtMs.set(node, this.nowMs + random.below(BACK_MS));
      return true;
    }
    const leader = this.leaderOr(node);
    const dice = random.below(10);
    if (dice < 3) {
      this.cutWay(node.id, leader.id);
      this.cutWay(leader.id, node.id);
    } else if (dice < 6) this.cutOff(leader);
    else if (dice < 8) this.slowDown(leader);
    else if (dice < 9) this.pausedUntilMs.set(leader.id, this.drawEndMs());
    return dice < 9;
  }

  private restart(node: SimNode): void {
    node.restart();
    if (this.isLeaseEnabled) this.invariants.onRestarted(node, this.nowMs);
  }

  private bringBack(): void {
    for (const [node, atMs] of this.backAtMs) {
      if (atMs > this.nowMs) continue;
      this.backAtMs.delete(node);
      if (!node.up) this.restart(node);
    }
  }

  /** Cuts this node's outbound links, inbound links or both, until they heal. */
  private cutOff(node: SimNode): void {
    const ways = 1 + this.random.below(3);
    // In a partial partition, some links stay up.
    const isPartial = this.ofLeases && this.random.chance(50);
    if (!this.ofLeases) this.cut.clear();
    for (const id of this.nodes.keys()) {
      const each = isPartial ? this.random.below(4) : ways;
      if ((each & 1) !== 0) this.cutWay(node.id, id);
      if ((each & 2) !== 0) this.cutWay(id, node.id);
    }
  }

  private cutWay(from: string, to: string): void {
    this.cut.set(`${from} ${to}`, this.drawEndMs());
  }

  /**
   * Draws the end time of a link fault. Leases are acquired only between faults, and are at risk
   * when some links heal and others do not.
   */
  private drawEndMs(): number {
    return this.ofLeases ? this.nowMs + this.random.below(LINK_FAULT_MS) : Number.POSITIVE_INFINITY;
  }

  private heal(): void {
    this.cut.clear();
    this.slow.clear();
    this.pausedUntilMs.clear();
  }

  /** Delays this node's outbound messages, inbound messages or both, without losing them. */
  private slowDown({ id }: SimNode): void {
    const ways = 1 + this.random.below(3);
    const slow = { byMs: this.random.below(SLOW_MS), untilMs: this.drawEndMs() };
    for (const other of this.nodes.keys()) {
      if ((ways & 1) !== 0) this.slow.set(`${id} ${other}`, slow);
      if ((ways & 2) !== 0) this.slow.set(`${other} ${id}`, slow);
    }
  }

  /** Stops all faults; the members must converge within this virtual time (spec: I-22). */
  recover(limitMs: number): void {
    this.calm = true;
    this.heal();
    for (const node of this.nodes.values()) {
      if (!node.up) this.restart(node);
      if (!node.closed) node.call((engine, now) => engine.setElectionsPaused(false, now));
    }
    const untilMs = this.nowMs + limitMs;
    while (this.nowMs < untilMs && !this.agreed()) for (let i = 0; i < 60; i++) this.step();
    if (!this.agreed()) throw new Error(`I-22: no agreement:\n${this.describe()}`);
  }

  private agreed(): boolean {
    const live = [...this.nodes.values()].filter((node) => !node.closed);
    const leader = live.find((node) => node.engine.role === RaftPeerRole.LEADER);
    if (leader === undefined || leader.engine.leaderCheck(false) !== 'ok') return false;
    if (leader.engine.configuration.old !== undefined) return false;
    const members = leader.engine.followers(this.nowMs);
    const commit = leader.engine.commitIndex;
    return (
      leader.disk.log.length - 1 === commit &&
      members.every(({ peerId }) => {
        const engine = this.nodes.get(peerId)?.engine;
        return engine?.leaderId === leader.id && engine.commitIndex === commit;
      })
    );
  }

  describe(): string {
    const lines = [...this.nodes.values()].map(({ id, engine, up, closed, disk }) => {
      const state = `${up ? '' : 'down '}${closed ? 'closed ' : ''}${engine.lifeCycle}`;
      const { role, currentTerm, leaderId, commitIndex, flushIndex } = engine;
      const standing = `role ${role} t${currentTerm} leader ${leaderId}`;
      const log = `commit ${commitIndex} flush ${flushIndex} last ${disk.log.length - 1}`;
      return `${id} ${state} ${standing} ${log}`;
    });
    return [`now ${this.nowMs}`, ...lines, ...this.events.slice(-20)].join('\n');
  }
}

function isVoter(peer: RaftPeer): boolean {
  return peer.startupRole !== RaftPeerRole.LISTENER;
}

function initialOf(peers: readonly RaftPeer[]): RaftConfiguration {
  const listeners = peers.filter((peer) => !isVoter(peer));
  return createConfiguration({ voters: peers.filter(isVoter), listeners }, undefined, -1);
}

function withoutLastVoter(peers: readonly RaftPeer[]): RaftPeer[] {
  const last = peers.filter(isVoter).at(-1);
  return peers.filter((peer) => peer !== last);
}
