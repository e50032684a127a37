import type { NodeRef } from '../model/blocks.js';
import type { NodeFinding } from '../model/findings.js';
import type { Connections } from './connections.js';

export type RoleName = 'om' | 'scm' | 'datanode' | 's3';
export const ROLE_NAMES: readonly RoleName[] = ['om', 'scm', 'datanode', 's3'];

export interface ClusterDescription {
  readonly id: string;
  /** The nodes that formed the cluster, and their roles. */
  readonly founders: readonly (NodeRef & { readonly roles: readonly RoleName[] })[];
  /** The last known addresses of the members. */
  readonly om: readonly string[];
  readonly scm: readonly string[];
}

/** What a node says of itself, also before it belongs to a cluster. */
export interface NodeDescription extends NodeRef {
  readonly roles: readonly RoleName[];
  /** The sorted `peers` that it was started with. */
  readonly peers: readonly string[];
  readonly cluster?: ClusterDescription;
  /** Differs between two processes with one id. Absent in the first release. */
  readonly startId?: string;
}

/** What a node finds wrong with itself. */
export interface NodeInspection {
  readonly id: string;
  readonly wallTimeMs: number;
  readonly findings: readonly NodeFinding[];
}

interface NodeCall {
  readonly clusterId?: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

function callNode(
  connections: Pick<Connections, 'send'>,
  address: string,
  [method, args]: readonly [string, object],
  { clusterId, timeoutMs, signal }: NodeCall,
): Promise<unknown> {
  const request = { clusterId, service: 'node', method, requestId: '-', args } as const;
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

export async function inspectNode(
  connections: Pick<Connections, 'send'>,
  address: string,
  options: NodeCall,
): Promise<NodeInspection> {
  return (await callNode(connections, address, ['inspect', {}], options)) as NodeInspection;
}

/** Returns the number of containers that the node no longer waits for. */
export async function writeOffDisk(
  connections: Pick<Connections, 'send'>,
  { address, path }: { readonly address: string; readonly path: string },
  options: NodeCall,
): Promise<number> {
  return (await callNode(connections, address, ['writeOffDisk', { path }], options)) as number;
}
