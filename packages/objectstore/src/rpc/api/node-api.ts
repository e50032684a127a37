import * as v from 'valibot';
import type { NodeRef } from '../../model/blocks.js';
import type { NodeFinding } from '../../model/findings.js';
import type { TaskStatus } from '../../model/tasks.js';
import type { Connections } from '../control/connections.js';
import type { DiskReport } from './heartbeat-api.js';

/** A service of a node: the OM (keys), the SCM (containers), a datanode (blocks) or a gateway. */
export type RoleName = 'om' | 'scm' | 'datanode' | 's3';
export const ROLE_NAMES: readonly RoleName[] = ['om', 'scm', 'datanode', 's3'];

export interface ClusterDescription {
  readonly id: string;
  /** The nodes that formed the cluster, and their roles. */
  readonly founders: readonly (NodeRef & { readonly roles: readonly RoleName[] })[];
  /** The last known addresses of the members. */
  readonly om: readonly string[];
  readonly scm: readonly string[];
  /** The clusters that this one was restored or recovered from, the latest first. */
  readonly formerIds?: readonly string[];
  /** The last entry of the former OM's log that this cluster began with. */
  readonly seedIndex?: number;
  /** `server` has founded the store, so `om.abandonedUploadMs` is a day by default. */
  readonly expiresUploads?: boolean;
}

const uuid = v.pipe(v.string(), v.uuid());
export const ROLES_SCHEMA = v.array(v.picklist(ROLE_NAMES));
export const NODE_SCHEMA = v.object({ id: uuid, address: v.string(), roles: ROLES_SCHEMA });
export const CLUSTER_SCHEMA = v.object({
  id: uuid,
  founders: v.array(NODE_SCHEMA),
  om: v.array(v.string()),
  scm: v.array(v.string()),
  formerIds: v.optional(v.array(uuid)),
  seedIndex: v.optional(v.number()),
  expiresUploads: v.optional(v.boolean()),
});

/** The id of a cluster, and those of the clusters that it succeeds. */
export function lineageOf({ id, formerIds = [] }: ClusterDescription): string[] {
  return [id, ...formerIds];
}

/** The state of a node between its restore and its first start. */
export interface Succession {
  /** Where the members of the former cluster were. */
  readonly addresses: readonly string[];
  /** The last entry of the OM's log in its metadata. Absent if it waits for another node's. */
  readonly lastIndex?: number;
}

/** A backup has the OM and the SCM, or the block index of one datanode. */
export type BackupKind = 'metadata' | 'index';

/** What a node says of itself, also before it belongs to a cluster. */
export interface NodeDescription extends NodeRef {
  readonly roles: readonly RoleName[];
  /** The sorted `peers` that it was started with. */
  readonly peers: readonly string[];
  readonly cluster?: ClusterDescription;
  /** Differs between two processes with one id. Absent in 0.1.0. */
  readonly startId?: string;
  /** Present until it is settled that `cluster` is the one that runs. */
  readonly succession?: Succession | undefined;
  /** The log index of the configuration of its member of the OM, while that runs and has one. */
  readonly configurationIndex?: number | undefined;
  /** The same, if that member is the only one and leads. */
  readonly soleLeaderIndex?: number | undefined;
}

/** Says that a cluster has a member at the address of the node that is called. */
export interface AddressClaim {
  /** The address of the member that says so. */
  readonly caller: string;
  readonly clusterId: string;
}

/** A scrub on demand that has gone through all containers of a datanode. */
export interface ScrubResult {
  /** When the scrub began, in milliseconds since the epoch by the node's clock. */
  readonly startedMs: number;
  /** When the scrub ended, in milliseconds since the epoch by the node's clock. */
  readonly endedMs: number;
  /** The containers that were corrupt. They are repaired from other replicas. */
  readonly corrupt: number;
  /** The containers that were not read, because their disk or their folder was missing. */
  readonly absent: number;
}

/** Times are by the node's clock. */
export interface ScrubStatus {
  /**
   * Every block was written or verified since then, by the weekly scrub or by one on demand. Absent
   * while the node verifies a disk that was away.
   */
  readonly verifiedSinceMs?: number;
  /** A scrub on demand that is in progress. */
  readonly running?: {
    /** When the scrub began, in milliseconds since the epoch. */
    readonly startedMs: number;
    /** How much of `totalBytes` it has gone through. */
    readonly doneBytes: number;
    /** The size of the containers that this scrub covers. */
    readonly totalBytes: number;
  };
  /** The latest scrub on demand that ran to its end. Absent if none has. */
  readonly last?: ScrubResult;
}

export type ScrubAction = 'start' | 'cancel' | 'show';

/** The current copies of a node's metadata. */
export interface MetadataReport {
  /** The folders on the node that have a current copy. */
  readonly paths: readonly string[];
  /** How many drives they are on. */
  readonly devices: number;
}

/** What a node finds wrong with itself. */
export interface NodeInspection {
  readonly id: string;
  readonly wallTimeMs: number;
  readonly findings: readonly NodeFinding[];
  /** The first 1,000 files and folders that it keeps and does not account for. */
  readonly unaccounted?: readonly string[];
  /** When the latest backup of the OM and the SCM on its disks was made. */
  readonly backupMs?: number;
  /** That backup's `keyGeneration`, or 1 if it has none. Release 0.2.0 does not send it. */
  readonly backupKeyGeneration?: number;
  /** The version of its package. */
  readonly release?: string;
  readonly zone?: string;
  /** Of its datanode. */
  readonly scrub?: ScrubStatus;
  readonly deadBytes?: number;
  readonly tasks?: readonly TaskStatus[];
  readonly metadata?: MetadataReport;
}

/** How long a node waits for its drives before it replies to `inspect` without them. */
export const INSPECT_WAIT_MS = 2500;
/** A drive that hangs must not make its node seem down, also on a busy machine or a slow link. */
export const INSPECT_TIMEOUT_MS = 2 * INSPECT_WAIT_MS;

interface NodeCall {
  readonly clusterId?: string;
  readonly nodeId?: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

function callNode(
  connections: Pick<Connections, 'send'>,
  address: string,
  [method, args]: readonly [string, object],
  { clusterId, nodeId, timeoutMs, signal }: NodeCall,
): Promise<unknown> {
  const request = { clusterId, nodeId, service: 'node', method, requestId: '-', args } as const;
  return connections.send(address, request, timeoutMs, signal);
}

/** Asks one node, once. */
export async function describeNode(
  connections: Pick<Connections, 'send'>,
  address: string,
  options: NodeCall,
): Promise<NodeDescription> {
  return (await callNode(connections, address, ['describe', {}], options)) as NodeDescription;
}

export async function claimAddress(
  connections: Pick<Connections, 'send'>,
  { address, ...claim }: AddressClaim & { readonly address: string },
  options: NodeCall,
): Promise<void> {
  await callNode(connections, address, ['claimAddress', claim], options);
}

export async function inspectNode(
  connections: Pick<Connections, 'send'>,
  address: string,
  options: NodeCall,
): Promise<NodeInspection> {
  return (await callNode(connections, address, ['inspect', {}], options)) as NodeInspection;
}

/** Has a node look for folders that an operator has put back. It lists all its containers. */
export async function searchDisks(
  connections: Pick<Connections, 'send'>,
  address: string,
  options: NodeCall,
): Promise<void> {
  await callNode(connections, address, ['searchDisks', {}], options);
}

/** Returns the number of containers that the node no longer waits for. */
export async function writeOffDisk(
  connections: Pick<Connections, 'send'>,
  { address, path }: { readonly address: string; readonly path: string },
  options: NodeCall,
): Promise<number> {
  return (await callNode(connections, address, ['writeOffDisk', { path }], options)) as number;
}

/** Removes one of the paths in `NodeInspection.unaccounted`, if it still is one. */
export async function removeUnaccounted(
  connections: Pick<Connections, 'send'>,
  { address, path }: { readonly address: string; readonly path: string },
  options: NodeCall,
): Promise<void> {
  await callNode(connections, address, ['removeUnaccounted', { path }], options);
}

/** Has a datanode restore those unreadable blocks of a container that such paths have. */
export async function restoreBlocks(
  connections: Pick<Connections, 'send'>,
  { address, containerId }: { readonly address: string; readonly containerId: number },
  options: NodeCall,
): Promise<void> {
  await callNode(connections, address, ['restoreBlocks', { containerId }], options);
}

/** The folders among or in such paths that may have bytes of one of these blocks. */
export async function findKeptFolders(
  connections: Pick<Connections, 'send'>,
  { address, localIds }: { readonly address: string; readonly localIds: readonly number[] },
  options: NodeCall,
): Promise<string[]> {
  const request = ['findKeptFolders', { localIds }] as const;
  return (await callNode(connections, address, request, options)) as string[];
}

export interface BackupOrder {
  readonly kind: BackupKind;
  /** Other nodes keep the metadata of this round. */
  readonly isIndexOnly?: boolean | undefined;
  /** It may be left out if nothing has changed. */
  readonly isOptional?: boolean | undefined;
}

/** Resolves when the datanode has the backup on its disks. */
export async function storeBackup(
  connections: Pick<Connections, 'send'>,
  { address, ...order }: BackupOrder & { readonly address: string },
  options: NodeCall,
): Promise<void> {
  await callNode(connections, address, ['storeBackup', order], options);
}

/** The result changes while the node makes progress with a backup. */
export async function countBackupSteps(
  connections: Pick<Connections, 'send'>,
  address: string,
  options: NodeCall,
): Promise<number> {
  return (await callNode(connections, address, ['countBackupSteps', {}], options)) as number;
}

/** Without `isEmptying`, nothing changes. */
export interface DiskOrder {
  readonly path: string;
  readonly isEmptying?: boolean;
}

export async function manageDisk(
  connections: Pick<Connections, 'send'>,
  { address, ...order }: DiskOrder & { readonly address: string },
  options: NodeCall,
): Promise<DiskReport> {
  return (await callNode(connections, address, ['manageDisk', order], options)) as DiskReport;
}

export async function scrubNode(
  connections: Pick<Connections, 'send'>,
  { address, action }: { readonly address: string; readonly action: ScrubAction },
  options: NodeCall,
): Promise<ScrubStatus> {
  return (await callNode(connections, address, ['scrub', { action }], options)) as ScrubStatus;
}
