/** The store in MinIO's terms, for `mc admin info` and the metrics. */
import { examineCluster, type StatusSource } from '../../client/status/status.js';
import { type Code, codeOf } from '../../model/redundancy.js';
import type { DiskReport } from '../../rpc/api/heartbeat-api.js';
import type { OmStatistics } from '../../rpc/api/om-api.js';
import { notImplemented } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { type AdminCall, jsonReply } from './admin-call.js';

type Drive = DiskReport & { readonly isOnline: boolean };

interface Server {
  readonly address: string;
  readonly isOnline: boolean;
  readonly release: string | undefined;
  readonly drives: readonly Drive[];
}

export interface Overview {
  readonly clusterId: string;
  readonly servers: readonly Server[];
  /** Absent while the OM does not reply. */
  readonly usage: OmStatistics | undefined;
  /** The pieces of the cluster's policy. Absent, like all drives, while the SCM does not reply. */
  readonly code: Code | undefined;
}

export async function readOverview(cluster: StatusSource | undefined): Promise<Overview> {
  if (cluster === undefined) throw notImplemented('information about the cluster on this gateway');
  const { status, replies } = await examineCluster(cluster, undefined);
  const { storage } = status;
  const servers = replies.map(({ node, failure, release }) => {
    const isOnline = failure === undefined;
    const { disks = [] } = storage?.nodes.find(({ id }) => id === node.id) ?? {};
    const drives = disks.map((disk) => ({ ...disk, isOnline: isOnline && !disk.failure }));
    return { address: node.address, isOnline, release, drives };
  });
  const code = storage && (codeOf(storage.redundancy?.policy) ?? { k: 1, m: storage.replicas - 1 });
  return { clusterId: status.clusterId, servers, usage: status.om, code };
}

/** It shows all drives as one erasure set of one pool. */
export async function getInfo(call: AdminCall): Promise<Reply> {
  const { clusterId, servers, usage, code } = await readOverview(call.services.cluster);
  const drives = servers.flatMap((server) => server.drives);
  const onlineDisks = drives.filter(({ isOnline }) => isOnline).length;
  const stateOf = ({ isOnline }: Server): string => (isOnline ? 'online' : 'offline');
  const network = Object.fromEntries(servers.map((server) => [server.address, stateOf(server)]));
  const driveOf = (drive: Drive) => ({
    endpoint: drive.path,
    path: drive.path,
    uuid: drive.id,
    state: drive.isOnline ? 'ok' : 'offline',
    totalspace: drive.capacityBytes,
    usedspace: Math.max(0, drive.capacityBytes - drive.freeBytes),
    availspace: drive.freeBytes,
    pool_index: 0,
    set_index: 0,
    disk_index: drives.indexOf(drive),
  });
  return jsonReply({
    mode: usage && code ? 'online' : 'offline',
    deploymentID: clusterId,
    buckets: { count: usage?.buckets ?? 0 },
    objects: { count: usage?.keys ?? 0 },
    usage: { size: usage?.usedBytes ?? 0 },
    backend: {
      backendType: 'Erasure',
      onlineDisks,
      offlineDisks: drives.length - onlineDisks,
      standardSCParity: code?.m ?? 0,
      rrSCParity: code?.m ?? 0,
      totalSets: [1],
      totalDrivesPerSet: [drives.length],
    },
    servers: servers.map((server) => ({
      state: stateOf(server),
      endpoint: server.address,
      version: `kontiki-objectstore ${server.release ?? ''}`.trim(),
      network,
      drives: server.drives.map(driveOf),
      poolNumber: 1,
      poolNumbers: [1],
    })),
    pools: { 0: { 0: { id: 0, usage: usage?.usedBytes ?? 0, objectsCount: usage?.keys ?? 0 } } },
  });
}
