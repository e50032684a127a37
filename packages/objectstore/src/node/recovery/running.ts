/** Finds out whether a store still runs on other nodes, and calls it from outside. */
import type { Runtime } from 'kontiki';
import { messageOf, withNextStep } from '../../model/errors.js';
import type { GroupApi } from '../../rpc/api/group-api.js';
import {
  type ClusterDescription,
  describeNode,
  type NodeDescription,
} from '../../rpc/api/node-api.js';
import type { ScmApi } from '../../rpc/api/scm-api.js';
import type { Connections } from '../../rpc/control/connections.js';
import { LeaderClient } from '../../rpc/control/leader-client.js';
import type { ServiceName } from '../startup/membership.js';

export interface Caller {
  readonly connections: Pick<Connections, 'send' | 'localAddress'>;
  readonly signal: AbortSignal;
}

/** A node that belongs to a cluster. */
export type Member = NodeDescription & { readonly cluster: ClusterDescription };

export interface Sighting {
  /** The nodes that have replied. */
  readonly nodes: readonly Member[];
  /** The one that leads the OM. A majority has just confirmed that. */
  readonly leader: Member | undefined;
}

export const CALL_TIMEOUT_MS = 2000;
const CHANGE_TIMEOUT_MS = 20_000;

/** The nodes at these addresses that reply, and belong to a cluster. */
export async function describeAll(
  { connections, signal }: Caller,
  addresses: Iterable<string>,
): Promise<Member[]> {
  const options = { timeoutMs: CALL_TIMEOUT_MS, signal };
  const replies = await Promise.allSettled(
    [...new Set(addresses)].map((address) => describeNode(connections, address, options)),
  );
  signal.throwIfAborted();
  return replies
    .flatMap((reply) => (reply.status === 'fulfilled' ? [reply.value] : []))
    .filter((node): node is Member => node.cluster !== undefined);
}

export type NoticingConnections = Caller['connections'] & {
  /** Throws if a call has failed as one without TLS does at a port with TLS. */
  check(): void;
};

/** A caller without TLS would otherwise take a node with TLS for one that is down. */
export function noticingTls(connections: Caller['connections']): NoticingConnections {
  let refusing: string | undefined;
  const send: Caller['connections']['send'] = (address, ...rest) => {
    const reply = connections.send(address, ...rest);
    reply.catch((error) => {
      if (messageOf(error).includes('does not speak HTTP/2')) refusing = address;
    });
    return reply;
  };
  const check = (): void => {
    if (refusing === undefined) return;
    const what = `${refusing} runs and seems to need TLS, so it may still serve this store`;
    const next = 'Give --tls-ca, --tls-cert and --tls-key, or their variables';
    throw withNextStep('PreconditionFailed', what, next);
  };
  return { send, localAddress: connections.localAddress, check };
}

/** Asks these addresses, and then the members that their nodes name. */
export async function lookFor(
  caller: Caller,
  addresses: readonly string[],
  isWanted: (node: Member) => boolean,
): Promise<Sighting> {
  const { connections, signal } = caller;
  const first = (await describeAll(caller, addresses)).filter(isWanted);
  const more = first.flatMap(({ cluster }) => cluster.om).filter((one) => !addresses.includes(one));
  const nodes = [...first, ...(await describeAll(caller, more)).filter(isWanted)];
  const call = { service: 'om', method: 'getMembers', args: { isFresh: true } } as const;
  const replies = await Promise.allSettled(
    nodes.map(({ address, cluster }) => {
      const request = { ...call, clusterId: cluster.id, requestId: '-' };
      return connections.send(address, request, CALL_TIMEOUT_MS, signal);
    }),
  );
  signal.throwIfAborted();
  return { nodes, leader: nodes.find((_, n) => replies[n]?.status === 'fulfilled') };
}

/** Only the SCM serves the methods of `ScmApi`. */
export function clientOf(
  { connections, runtime }: Caller & { readonly runtime: Runtime },
  service: ServiceName,
  cluster: ClusterDescription,
): LeaderClient<GroupApi & ScmApi> {
  return new LeaderClient({
    service,
    clusterId: cluster.id,
    members: cluster[service],
    connections,
    runtime,
    timeoutMs: CHANGE_TIMEOUT_MS,
  });
}
