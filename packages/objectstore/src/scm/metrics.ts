import { counter, defineMetrics, gauge, type Readers } from 'kontiki';
import type { Cluster } from './cluster.js';
import { outstanding } from './review/audits.js';
import { healthOfNode } from './status/status.js';

export const SCM_METRICS = defineMetrics({
  application: 'objectstore',
  component: 'scm',
  description: 'The storage container manager. Only its leader reports the gauges',
  metrics: {
    heartbeats: counter('Heartbeats received from datanodes'),
    reviews: counter('Times that a container was checked for work to do'),
    pipelinesCreated: counter('Pipelines created'),
    pipelinesClosed: counter('Pipelines closed'),
    syncsStarted: counter('Container copies ordered'),
    syncsFailed: counter('Container copies that failed'),
    movesStarted: counter('Moves of a replica to another node that the balancer has begun'),
    conversions: counter('Containers that were converted to another redundancy policy'),
    blocksDeleted: counter('Blocks whose deletion every replica has applied'),
    healthyNodes: gauge('Datanodes that send heartbeats'),
    staleNodes: gauge('Datanodes that have stopped sending heartbeats'),
    deadNodes: gauge('Datanodes whose replicas are written off'),
    openPipelines: gauge('Open pipelines'),
    containers: gauge('Containers'),
    underReplicatedContainers: gauge('Containers with too few intact replicas'),
    overReplicatedContainers: gauge('Containers with too many replicas'),
    missingContainers: gauge('Containers with no replica on a running node'),
    misplacedContainers: gauge('Containers whose replicas could be in more zones'),
    codedContainers: gauge('Containers whose blocks are erasure coded'),
    unconvertedContainers: gauge('Closed containers that wait for a conversion, or are in one'),
    pausedNodes: gauge('Datanodes in maintenance'),
    unsettledContainers: gauge('Containers that are open, or wait for a copy or a deletion'),
    pendingDeletions: gauge('Blocks in the deleted-block log'),
  },
});

type Source = () => Cluster | undefined;

const whileLeading = (read: (cluster: Cluster) => number) => (source: Source) => {
  const cluster = source();
  return cluster === undefined ? undefined : read(cluster);
};

const nodesThatAre = (health: string) =>
  whileLeading(
    ({ nodes }) => [...nodes.values()].filter((node) => healthOfNode(node) === health).length,
  );

export const SCM_GAUGES: Readers<Source> = {
  healthyNodes: nodesThatAre('healthy'),
  staleNodes: nodesThatAre('stale'),
  deadNodes: nodesThatAre('dead'),
  openPipelines: whileLeading(({ pipelines }) => pipelines.counts.open),
  containers: whileLeading(({ containers }) => containers.size),
  underReplicatedContainers: whileLeading(({ sets }) => sets.totals.underReplicated),
  overReplicatedContainers: whileLeading(({ sets }) => sets.totals.overReplicated),
  missingContainers: whileLeading((cluster) => outstanding(cluster).missing),
  misplacedContainers: whileLeading(({ sets }) => sets.misplaced.size),
  codedContainers: whileLeading(({ sets }) => sets.coded.size),
  unconvertedContainers: whileLeading(({ sets }) => sets.unconverted.size),
  pausedNodes: whileLeading(({ census }) => census.paused.length),
  unsettledContainers: whileLeading(({ reviews }) => reviews.unsettled.size),
  pendingDeletions: whileLeading((cluster) => outstanding(cluster).pendingDeletions),
};
