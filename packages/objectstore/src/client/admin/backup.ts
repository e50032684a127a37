/** Backups of the metadata of a running cluster. */
import { type BackupHeader, type BackupPage, encodeBackup } from '../../db/backup-file.js';
import type { CopyPage } from '../../db/copy.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import type { GroupApi } from '../../rpc/api/group-api.js';
import { type BackupKind, describeNode } from '../../rpc/api/node-api.js';
import type { ServiceClient } from '../../rpc/control/service.js';
import { keyGenerationOf } from '../status/backup-findings.js';
import type { StatusSource } from '../status/status.js';
import { orderBackup } from './backup-order.js';

/** What became of a backup to the datanodes' own disks. */
export interface DiskBackupReport {
  /** Names the format of this report and its version. */
  readonly schema: 'kontiki.objectstore.disk-backup/1';
  /** The nodes that hold a copy of the OM and the SCM. */
  readonly metadata: readonly string[];
  /** The nodes that hold their block index. */
  readonly index: readonly string[];
  /** The addresses of the nodes that were away or failed to store a backup, with the reasons. */
  readonly failures: readonly { readonly node: string; readonly message: string }[];
}

const CALL_TIMEOUT_MS = 30_000;
/** The datanodes that keep the OM and the SCM, and those that write their index at a time. */
const METADATA_COPIES = 3;
const PARALLEL_NODES = 16;
const SERVICES = ['om', 'scm'] as const;

/**
 * The databases of the OM and the SCM, each as it was at one moment. The SCM's is the later one, so
 * that it knows every container that a key of the OM's uses.
 */
export async function* metadataBackup(
  cluster: StatusSource,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array, void> {
  const { connections, clusterId, runtime } = cluster;
  const header = await metadataHeader(cluster, signal);
  async function* pages(): AsyncGenerator<BackupPage, void> {
    for (const service of SERVICES) {
      const address = await leaderOf(cluster[service], signal);
      const copyId = Buffer.from(runtime.random.bytes(12)).toString('base64url');
      const send = (method: string): Promise<unknown> => {
        const request = { clusterId, service, method, requestId: '-', args: { copyId } };
        return connections.send(address, request, CALL_TIMEOUT_MS, signal);
      };
      await send('startCopy');
      for (;;) {
        const rows = (await send('continueCopy')) as CopyPage;
        if (rows.length === 0) break;
        yield { database: service, rows };
      }
    }
  }
  yield* encodeBackup(header, pages());
}

export async function metadataHeader(
  cluster: StatusSource,
  signal: AbortSignal | undefined,
): Promise<BackupHeader> {
  const { connections, clusterId, runtime } = cluster;
  const call = { clusterId, timeoutMs: CALL_TIMEOUT_MS, signal };
  const { cluster: description } = await describeNode(
    connections,
    await leaderOf(cluster.om, signal),
    call,
  );
  if (description === undefined) throw new StoreError('Unavailable', 'the OM has no cluster yet');
  const createdMs = runtime.clock.wallTimeMs();
  // It is read before the rows, so that it never claims a rotation that they lack.
  const keyGeneration = await keyGenerationOf(cluster.om, { signal });
  const keys = keyGeneration !== undefined && { keyGeneration };
  return { createdMs, cluster: description, databases: SERVICES, ...keys };
}

/** It has then applied every write that was acknowledged before. */
export async function leaderOf(
  group: ServiceClient<GroupApi>,
  signal: AbortSignal | undefined,
): Promise<string> {
  const { members, leaderId } = await group.call('getMembers', { isFresh: true }, { signal });
  const leader = members.find(({ id }) => id === leaderId);
  if (leader !== undefined) return leader.address;
  throw new StoreError('Unavailable', 'the leader is leaving its group: try again');
}

/**
 * Has some datanodes store the metadata on their disks, and then each one its own block index, so
 * that the indexes have every block that the metadata names.
 */
export async function backUpToDisks(
  cluster: StatusSource,
  signal: AbortSignal | undefined,
  isOptional = false,
): Promise<DiskBackupReport> {
  const { members } = await cluster.om.call('getMembers', {}, { signal });
  const isMember = (id: string): number => Number(members.some((member) => member.id === id));
  const { nodes } = await cluster.scm.call('getStatus', {}, { signal });
  const addresses = nodes
    .filter(({ health }) => health === 'healthy')
    .sort((a, b) => isMember(b.id) - isMember(a.id))
    .map(({ address }) => address);
  const done = { metadata: [] as string[], index: [] as string[] };
  // The result must not depend on whether the SCM has noticed yet that a node is away.
  const failures = nodes
    .filter(({ health, service }) => health !== 'healthy' && service !== 'decommissioned')
    .map(({ address, health }) => ({
      node: address,
      message: `the node is ${health}, so it has stored no backup: \`status\` says what to do`,
    }));
  const asked = new Set<string>();
  const store = async (address: string, kind: BackupKind): Promise<void> => {
    if (kind === 'metadata') asked.add(address);
    try {
      const order = { address, kind, isIndexOnly: !asked.has(address), isOptional };
      await orderBackup(cluster, order, signal);
      done[kind].push(address);
    } catch (error) {
      if (!isStoreError(error)) throw error;
      failures.push({ node: address, message: messageOf(error) });
    }
  };
  for (const address of addresses.slice(0, 2 * METADATA_COPIES)) {
    if (done.metadata.length < METADATA_COPIES) await store(address, 'metadata');
  }
  for (let at = 0; at < addresses.length; at += PARALLEL_NODES) {
    await Promise.all(addresses.slice(at, at + PARALLEL_NODES).map((one) => store(one, 'index')));
  }
  return { schema: 'kontiki.objectstore.disk-backup/1', ...done, failures };
}
