/** The faults of a node's links, as findings and as metrics. */
import { defineMetrics, gauge, type MetricRegistries } from 'kontiki';
import { type Finding, type FindingFields, finding } from '../../model/findings.js';
import { BROKEN_MS, type Link } from './link.js';
import type { LinkWatch, PeerLinks } from './link-watch.js';

type Fault = NonNullable<FindingFields['fault']>;
/** `status` reports the two further faults as `PortsUnreachable`. */
type MetricFault = Fault | 'cut' | 'closed-ports' | 'none';
type Watch = Pick<LinkWatch, 'isCutOff' | 'links'>;

export const LINK_METRICS = defineMetrics({
  application: 'objectstore',
  component: 'network',
  description: 'The links of a node to those with which it shares a Raft group',
  metrics: {
    cutOff: gauge(
      '1 while the node has no working link to the others, although they reach each other',
    ),
    faultyLink: gauge(
      'For each peer, 1 if the link has a fault: one-way, large-packets, slow, cut or closed-ports',
    ),
  },
});

/** A peer that has just started reaches this node before this node's next probe reaches it. */
const ONE_WAY_AFTER_MS = 4000;

const isSilent = (link: Link | undefined): boolean => (link?.silentMs.control ?? 0) >= BROKEN_MS;

/** A link that is silent in both directions has none: the peer may simply be down. */
function faultOf({ outgoing, incoming, heardForMs }: PeerLinks): Fault | undefined {
  if (outgoing.quality === 'lossy') return 'large-packets';
  if (outgoing.quality === 'slow') return 'slow';
  if (!isSilent(outgoing)) return undefined;
  const isReached = incoming !== undefined && !isSilent(incoming);
  return isReached && heardForMs >= ONE_WAY_AFTER_MS ? 'one-way' : undefined;
}

const TEXTS: Readonly<Record<Fault, readonly [how: string, next: string]>> = {
  'one-way': [
    'is one-way: only connections in the other direction work',
    "Check the firewall and the second node's --bind",
  ],
  'large-packets': [
    'loses large packets, while small ones pass',
    'Check that the MTU of both nodes fits each network between them, that ICMP is ' +
      'allowed, and that the link is not overloaded',
  ],
  slow: [
    'is slow: less than about 20 Mbit/s of it are free',
    'Check the speed of the interfaces, and what else uses the link',
  ],
};

/** Why this node is cut off, if it is. */
export function cutOffReasonOf({ isCutOff, links }: Watch): string | undefined {
  if (!isCutOff) return undefined;
  const lost = links.filter(({ outgoing, incoming }) => isSilent(outgoing) || isSilent(incoming));
  const peers = lost.map(({ peer }) => peer.address).join(', ');
  const qualities = lost.flatMap((one) => [one.outgoing.quality, one.incoming?.quality]);
  if (qualities.includes('slow')) return `its links to ${peers} are too slow`;
  if (qualities.includes('lossy')) return `its links to ${peers} lose large packets`;
  return lost.some(({ outgoing }) => isSilent(outgoing))
    ? `it cannot connect to ${peers}`
    : `${peers} cannot connect to it`;
}

export function linkFindings(watch: Watch, node: string): Finding[] {
  const findings = watch.links.flatMap((links) => {
    const fault = faultOf(links);
    if (fault === undefined) return [];
    const peer = links.peer.address;
    const [how, next] = TEXTS[fault];
    const what = `The link from ${node} to ${peer} ${how}`;
    return [finding('LinkFaulty', { node, peer, fault }, what, next)];
  });
  const reason = cutOffReasonOf(watch);
  if (reason === undefined) return findings;
  const what = `${node} is cut off, and has left its work to the other nodes: ${reason}`;
  const next = 'Repair its network. It then returns by itself';
  return [finding('NodeCutOff', { node }, what, next), ...findings];
}

/**
 * The fault of each link, by the peer's address. `closed` has the peers with an unreachable port.
 *
 * A peer that is down has an alert of its own, so a silent link counts as cut only if a third node
 * reaches the peer. A node that reaches none of several peers hears from no third node. It reports
 * all its links as cut, because no other node can tell that it is still running.
 */
export function metricFaultsOf(
  all: readonly PeerLinks[],
  closed: ReadonlySet<string>,
): Map<string, MetricFault> {
  const isAlone = all.length > 1 && all.every(({ outgoing }) => isSilent(outgoing));
  const portFaultOf = ({ peer, outgoing, incoming, isReachedByOthers }: PeerLinks): MetricFault => {
    if (!isSilent(outgoing)) return closed.has(peer.address) ? 'closed-ports' : 'none';
    const isReached = incoming !== undefined && !isSilent(incoming);
    return !isReached && (isReachedByOthers || isAlone) ? 'cut' : 'none';
  };
  return new Map(all.map((links) => [links.peer.address, faultOf(links) ?? portFaultOf(links)]));
}

export function observeLinks(
  metrics: MetricRegistries,
  nodeId: string,
  watch: Watch,
  closedPeers: () => ReadonlySet<string>,
): void {
  const readers = {
    cutOff: () => Number(watch.isCutOff),
    faultyLink: () =>
      [...metricFaultsOf(watch.links, closedPeers())].map(([peer, fault]) => ({
        labels: { peer, fault },
        value: Number(fault !== 'none'),
      })),
  };
  metrics.acquireSet(LINK_METRICS, nodeId).observe(readers, watch);
}
