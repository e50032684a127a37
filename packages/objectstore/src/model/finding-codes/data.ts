/** The findings about stored data: what is lost, what lacks copies, and where it lies. */
import type { Catalogue } from './entry.js';

export const DATA_FINDINGS = {
  NoReplica: {
    severity: 'error',
    fields: ['containers'],
    meaning: 'No running node has a replica of some containers, so their objects cannot be read.',
    remedy: 'Start the nodes that are down, with their disks. `fsck` names the keys.',
    guides: ['lost-node', 'failed-disk'],
  },
  TooFewShards: {
    severity: 'error',
    fields: ['containers'],
    meaning: 'The running nodes and working disks have too few shards to decode some containers.',
    remedy: 'Start the nodes that are down, with their disks. `fsck` names the keys.',
    guides: ['lost-node', 'failed-disk'],
  },
  BlocksLost: {
    severity: 'error',
    fields: ['blocks'],
    meaning: 'Keys use blocks that their containers lack on every running node.',
    remedy:
      'First start the nodes that are down, with their disks. `fsck` then names the keys: ' +
      'upload them again, or run `fsck --repair`.',
    guides: ['clean-up'],
  },
  ReplicasCorrupt: {
    severity: 'error',
    fields: ['containers'],
    meaning: 'Every replica of some containers has a corrupt block, so objects may be lost.',
    remedy:
      'Bring back every node and disk that is away. `fsck` names the keys: upload them again, ' +
      'or run `fsck --repair`.',
    guides: ['clean-up'],
  },
  ShardsCorrupt: {
    severity: 'error',
    fields: ['containers'],
    meaning: 'Too few shards of some containers are intact, so objects may be lost.',
    remedy:
      'Start the nodes that are down, with their disks. `fsck` names the keys: upload them ' +
      'again, or run `fsck --repair`.',
    guides: ['clean-up'],
  },
  ReplicasLacking: {
    severity: 'warning',
    fields: ['containers'],
    meaning: 'Some containers have fewer replicas than the replica count.',
    remedy:
      'Wait while they are copied. If there is nowhere to copy them, start or add a node. While ' +
      'one of exactly three nodes is down, writes go on with two replicas, and the third is ' +
      'restored when it returns.',
    guides: ['lost-node', 'failed-disk'],
  },
  ShardsLacking: {
    severity: 'warning',
    fields: ['containers'],
    meaning: 'Some coded containers can be read, but lack shards.',
    remedy: 'Wait while they are rebuilt. If there is nowhere to put them, add a node or a disk.',
    guides: ['failed-disk', 'lost-node'],
  },
  CopyLacksSpace: {
    severity: 'warning',
    fields: ['containerId', 'neededBytes', 'availableBytes'],
    meaning: 'No node that could take a copy of a container has the space for it.',
    remedy: 'Add a node or a disk, or free disk space.',
    guides: ['growing'],
  },
  ReviewPending: {
    severity: 'warning',
    fields: [],
    meaning: "The SCM's leader has not reviewed every container yet, so it may miss a problem.",
    remedy: 'Wait a minute.',
    guides: ['monitoring'],
  },
  AuditPending: {
    severity: 'warning',
    fields: ['containers'],
    meaning: 'After a restart or a repair, some containers are not yet compared with the keys.',
    remedy: 'Wait until that is done.',
    guides: ['monitoring'],
  },
  KeysUseUnknownContainers: {
    severity: 'error',
    fields: ['containers'],
    meaning: 'Keys use containers that the SCM does not know, because it is older than the OM.',
    remedy: 'Start the SCM from its current directories, or run `fsck --repair`.',
    guides: ['lost-metadata', 'clean-up'],
  },
  UnknownContainers: {
    severity: 'warning',
    fields: ['node', 'containers', 'foreignContainers'],
    meaning: 'A datanode has containers that the SCM does not know, and keeps them.',
    remedy:
      'Start the SCM from its current directories. Otherwise run `fsck --repair`; foreign ' +
      'containers go only with their node.',
    guides: ['lost-metadata', 'clean-up'],
  },
  ClusterFull: {
    severity: 'error',
    fields: [],
    meaning:
      'Too few datanodes or drives have free space, so uploads are refused. Reads and deletes ' +
      'go on. With three replicas, uploads need two nodes with space. The metadata needs space ' +
      'on a majority of the members of the OM.',
    remedy:
      'Free disk space, or add nodes. By default, the space of a deleted key is reclaimed after ' +
      '15 minutes.',
    guides: ['growing'],
  },
  TooFewWorkingDisks: {
    severity: 'error',
    fields: [],
    meaning: 'Too few datanodes have a writable disk with free space, so uploads are refused.',
    remedy: 'Deal with the disks that have failed or are read-only.',
    guides: ['failed-disk'],
  },
  TooFewWritableNodes: {
    severity: 'error',
    fields: ['needed', 'available'],
    meaning: 'Fewer datanodes take writes than an upload needs.',
    remedy: 'Start the nodes that are down, or add nodes.',
    guides: ['lost-node', 'growing'],
  },
  FewerNodesThanReplicas: {
    severity: 'warning',
    fields: ['needed', 'available'],
    meaning: 'The cluster has fewer datanodes than its replica count.',
    remedy: 'Add a node.',
    guides: ['growing'],
  },
  SingleReplica: {
    severity: 'warning',
    fields: [],
    meaning: 'The cluster has datanodes for three replicas, and keeps one.',
    remedy: 'Run `replicas 3`.',
    guides: ['growing'],
  },
  PolicyUnmet: {
    severity: 'warning',
    fields: ['policy', 'needed', 'available'],
    optionalFields: ['suggestedPolicy'],
    meaning: 'The cluster has too few nodes or disks for its redundancy policy.',
    remedy: 'Add nodes or disks, or choose another policy with `redundancy`.',
    guides: ['erasure-coding', 'growing'],
  },
  ShardsCrowded: {
    severity: 'warning',
    fields: ['containers'],
    meaning: 'A node or a drive has so many shards of some containers that they survive less.',
    remedy: 'Wait while they are moved. If the number stays, add a node, or free space on drives.',
    guides: ['growing'],
  },
  NotCodedYet: {
    severity: 'warning',
    fields: ['isFrozen'],
    meaning: 'Some data has a single copy until it is coded.',
    remedy: 'Wait, with free space on each disk. If the store is frozen, run `unfreeze`.',
    guides: ['erasure-coding'],
  },
  ZoneMissing: {
    severity: 'warning',
    fields: ['node', 'nodes'],
    meaning: 'Some datanodes have no zone and others have one, so no data moves between zones.',
    remedy: 'Restart each of them with `--zone`.',
    guides: ['zones'],
  },
  ZonesUnderused: {
    severity: 'warning',
    fields: ['containers'],
    meaning: 'The replicas of some containers could be in more zones.',
    remedy: 'Wait while they are moved. Each zone needs a running node with free space.',
    guides: ['zones'],
  },
} as const satisfies Catalogue;
