import type { Timer, TlsOptions } from 'kontiki';
import { parseAddress } from '../../model/address.js';
import type { NodeRef } from '../../model/blocks.js';
import type { NodeChannelsOptions } from '../../rpc/node-channels.js';
import { groupsOf, type OwnGroup, type RaftRoles } from './groups.js';
import { hasRejoined, isIsolated } from './leader-choice.js';
import {
  BROKEN_MS,
  decodeLinks,
  encodeLinks,
  type Link,
  MAX_LINKS,
  PROBE_EVERY_MS,
  type ProbedPort,
  shortIdOf,
  type View,
} from './link.js';
import { LinkProbes, type LinkReport, parseReport } from './link-probes.js';
import { LinkRecord } from './link-record.js';

export interface LinkWatchDependencies extends NodeChannelsOptions {
  readonly node: NodeRef;
  readonly roles: RaftRoles;
  readonly isPreferred: boolean;
  /** Called twice for each round of probes, unless this process is too busy to judge. */
  onViews(groups: readonly OwnGroup[], views: ReadonlyMap<string, View>): void;
}

interface Peer {
  readonly node: NodeRef;
  readonly record: LinkRecord;
  /** The Raft ports of the groups in which both nodes vote. */
  ports: ProbedPort[];
  /** A peer that shares no group is watched until then, because it has asked for that. */
  wantedUntilMs: number;
  view: View | undefined;
  /** Since when its views have arrived without a gap. */
  viewsSinceMs: number;
  lagMs: number;
}

/** Both directions of the link to a peer. */
export interface PeerLinks {
  readonly peer: NodeRef;
  readonly outgoing: Link;
  readonly incoming: Link | undefined;
  /** How long the peer's views have arrived without a gap; 0 if none arrives. */
  readonly heardForMs: number;
  /** A third node reports that the peer replies to its probes, so the peer is running. */
  readonly isReachedByOthers: boolean;
}

const TICK_MS = PROBE_EVERY_MS / 2;
const VIEW_VALID_MS = 2.5 * PROBE_EVERY_MS;
/** How long the other nodes' views of this process are outdated after its startup or a pause. */
const SETTLE_MS = 4 * PROBE_EVERY_MS;
const WANTED_MS = 10 * PROBE_EVERY_MS;
const LAG_SAMPLES = 4;

/**
 * Probes the nodes with which this one shares a Raft group, and exchanges with them what each has
 * found. So a node also learns that others cannot reach it (spec: O-170).
 */
export class LinkWatch {
  /** This node has no working link to its peers, although they reach each other. */
  isCutOff = false;
  readonly #deps: LinkWatchDependencies;
  readonly #probes: LinkProbes;
  readonly #peers = new Map<string, Peer>();
  readonly #lagsMs: number[] = [0];
  #clusterId = '';
  #settledAtMs = Number.POSITIVE_INFINITY;
  #ticks = 0;
  #isClosed = false;
  #timer: Timer | undefined;

  constructor(dependencies: LinkWatchDependencies) {
    this.#deps = dependencies;
    this.#probes = new LinkProbes(dependencies);
  }

  get links(): PeerLinks[] {
    const nowMs = this.#deps.runtime.clock.nowMs();
    if (nowMs < this.#settledAtMs && !this.isCutOff) return [];
    const peers = [...this.#peers.values()];
    const views = peers.flatMap((peer) => viewOf(peer, nowMs) ?? []);
    return peers.map((peer) => {
      const view = viewOf(peer, nowMs);
      const shortId = shortIdOf(peer.node.id);
      return {
        peer: peer.node,
        outgoing: peer.record.linkAt(nowMs),
        incoming: view?.links.get(shortIdOf(this.#deps.node.id)),
        heardForMs: view === undefined ? 0 : view.atMs - peer.viewsSinceMs,
        isReachedByOthers: views.some(
          ({ links }) => (links.get(shortId)?.silentMs.control ?? BROKEN_MS) < BROKEN_MS,
        ),
      };
    });
  }

  /** Whether this node's probes of that one have no replies. */
  cannotReach(address: string): boolean {
    const { outgoing } = this.links.find(({ peer }) => peer.address === address) ?? {};
    return (outgoing?.silentMs.control ?? 0) >= BROKEN_MS;
  }

  start(clusterId: string): void {
    if (this.#isClosed) return;
    const nowMs = this.#deps.runtime.clock.nowMs();
    this.#clusterId = clusterId;
    this.#settledAtMs = nowMs + SETTLE_MS;
    this.#tick(nowMs);
  }

  /** Serves the method `probeLink`. */
  receive(args: unknown): LinkReport {
    const report = parseReport(args);
    parseAddress(report.node.address);
    const nowMs = this.#deps.runtime.clock.nowMs();
    const known = this.#peers.get(report.node.id);
    const peer = known ?? (report.isPartner ? this.#peerOf(report.node) : undefined);
    if (peer !== undefined) {
      if (report.isPartner) peer.wantedUntilMs = nowMs + WANTED_MS;
      take(peer, report, nowMs);
    }
    return this.#report(nowMs);
  }

  updateTls(tls: TlsOptions): void {
    this.#probes.updateTls(tls);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    return this.#probes.close();
  }

  #tick(dueMs: number): void {
    const { runtime, roles, node, onViews } = this.#deps;
    const nowMs = runtime.clock.nowMs();
    this.#timer = runtime.timers.schedule(TICK_MS, () => this.#tick(nowMs + TICK_MS), true);
    this.#noteLag(Math.max(0, nowMs - dueMs), nowMs);
    const groups = groupsOf(roles).filter(({ voters }) => voters.some(({ id }) => id === node.id));
    if (this.#ticks++ % 2 === 0) {
      this.#choosePeers(groups, nowMs);
      const report = this.#report(nowMs);
      for (const peer of this.#peers.values()) void this.#probe(peer, report);
    }
    const isSettled = nowMs >= this.#settledAtMs;
    const views = new Map([[node.id, this.#ownView(nowMs)]]);
    for (const [id, peer] of this.#peers) {
      const view = viewOf(peer, nowMs);
      if (view !== undefined) views.set(id, view);
    }
    const voterIds = [node.id, ...this.#peers.keys()];
    const all = { selfId: node.id, voterIds, port: 'control', views } as const;
    // If a pause ended the isolation, the SCM would send writers to this node again and again.
    this.isCutOff = this.isCutOff ? !hasRejoined(all, isSettled) : isSettled && isIsolated(all);
    if (isSettled) onViews(groups, views);
  }

  #noteLag(lagMs: number, nowMs: number): void {
    if (this.#lagsMs.push(lagMs) > LAG_SAMPLES) this.#lagsMs.shift();
    if (lagMs < TICK_MS) return;
    this.#settledAtMs = nowMs + SETTLE_MS;
    for (const { record } of this.#peers.values()) record.excuse(lagMs, nowMs);
  }

  #choosePeers(groups: readonly OwnGroup[], nowMs: number): void {
    for (const peer of this.#peers.values()) peer.ports = [];
    for (const { port, voters } of groups) {
      for (const voter of voters) {
        const peer = this.#peerOf(voter);
        if (peer?.ports.includes(port) === false) peer.ports.push(port);
      }
    }
    for (const [id, peer] of this.#peers) {
      if (peer.ports.length > 0 || nowMs < peer.wantedUntilMs) continue;
      this.#peers.delete(id);
      void this.#probes.forget(peer.node);
    }
  }

  /** A peer with a new address is taken anew, unless an earlier group has named its old one. */
  #peerOf(node: NodeRef): Peer | undefined {
    const known = this.#peers.get(node.id);
    if (known !== undefined && (known.node.address === node.address || known.ports.length > 0)) {
      return known;
    }
    if (known !== undefined) void this.#probes.forget(known.node);
    else if (node.id === this.#deps.node.id || this.#peers.size >= MAX_LINKS) return undefined;
    const times = { wantedUntilMs: 0, viewsSinceMs: 0, lagMs: 0 };
    const peer = { node, record: new LinkRecord(), ports: [], view: undefined, ...times };
    this.#peers.set(node.id, peer);
    return peer;
  }

  async #probe(peer: Peer, report: LinkReport): Promise<void> {
    const { clock } = this.#deps.runtime;
    const { node, record, ports } = peer;
    const sentAtMs = clock.nowMs();
    const isBulky = record.isSuspected;
    record.expect(['control', 'large', ...ports], sentAtMs);
    const timeOf = (kind: ProbedPort | 'large') => (reply: LinkReport | boolean) => {
      if (reply === false) return undefined;
      const nowMs = clock.nowMs();
      record.replied(kind, nowMs);
      if (reply !== true) take(peer, reply, nowMs);
      return nowMs - sentAtMs;
    };
    const own = { ...report, isPartner: ports.length > 0 };
    const small = this.#probes.exchange(node, this.#clusterId, own).then(timeOf('control'));
    const large = this.#probes.sendLarge(node, isBulky).then(timeOf('large'));
    for (const port of ports) void this.#probes.knock(node, port).then(timeOf(port));
    const [smallMs, largeMs] = await Promise.all([small, large]);
    if (largeMs === undefined) record.lostLarge(sentAtMs);
    else if (smallMs !== undefined) {
      record.timed({ smallMs, largeMs, isBulky, lagMs: peer.lagMs + Math.max(...this.#lagsMs) });
    }
  }

  #ownView(nowMs: number): View {
    const links = [...this.#peers].map(
      ([id, { record }]) => [shortIdOf(id), record.linkAt(nowMs)] as const,
    );
    return { atMs: nowMs, isPreferred: this.#deps.isPreferred, links: new Map(links) };
  }

  #report(nowMs: number): LinkReport {
    const { node, isPreferred } = this.#deps;
    // A node that has not started its watch may be unable to lead.
    const hasStarted = this.#timer !== undefined;
    const links = encodeLinks(hasStarted ? this.#ownView(nowMs).links : new Map());
    const lagMs = Math.round(Math.max(...this.#lagsMs));
    return { node, links, isPreferred: isPreferred && hasStarted, lagMs, isPartner: false };
  }
}

const viewOf = ({ view }: Peer, nowMs: number): View | undefined =>
  view !== undefined && nowMs - view.atMs < VIEW_VALID_MS ? view : undefined;

function take(peer: Peer, { links, isPreferred, lagMs }: LinkReport, nowMs: number): void {
  if (links === '') return;
  if (viewOf(peer, nowMs) === undefined) peer.viewsSinceMs = nowMs;
  peer.view = { atMs: nowMs, isPreferred, links: decodeLinks(links) };
  peer.lagMs = lagMs;
}
