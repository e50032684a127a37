/** The faults of a node's links, as findings and as metrics. */
import { defineMetrics, gauge, type MetricRegistries } from 'kontiki';
import { type Finding, type FindingFields, finding } from '../../model/findings.js';
import { BROKEN_MS, type Link } from './link.js';
import type { LinkWatch, PeerLinks } from './link-watch.js';

type Fault = NonNullable<FindingFields['fault']>;
type Watch = Pick<LinkWatch, 'isCutOff' | 'links'>;

export const LINK_METRICS = defineMetrics({
  application: 'objectstore',
  component: 'network',
  description: 'The links of a node to those with which it shares a Raft group',
  metrics: {
    cutOff: gauge(
      '1 while the node has no working link to the others, although they reach each other',
    ),
    faultyLink: gauge('For each peer, 1 if the link has a fault: one-way, large-packets or slow'),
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

export function observeLinks(metrics: MetricRegistries, nodeId: string, watch: Watch): void {
  const readers = {
    cutOff: () => Number(watch.isCutOff),
    faultyLink: () =>
      watch.links.map((links) => {
        const fault = faultOf(links) ?? 'none';
        return { labels: { peer: links.peer.address, fault }, value: Number(fault !== 'none') };
      }),
  };
  metrics.acquireSet(LINK_METRICS, nodeId).observe(readers, watch);
}
