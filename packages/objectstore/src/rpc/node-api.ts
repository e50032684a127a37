import type { NodeRef } from '../model/blocks.js';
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
}

/** Asks one node, once. */
export async function describeNode(
  connections: Pick<Connections, 'send'>,
  address: string,
  options: { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
): Promise<NodeDescription> {
  const request = { service: 'node', method: 'describe', requestId: '-', args: {} } as const;
  const reply = await connections.send(address, request, options.timeoutMs, options.signal);
  return reply as NodeDescription;
}
