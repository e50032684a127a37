/** Checks redundancy policies, and says what they mean on the nodes and disks of a cluster. */
import {
  codeOf,
  domainsFor,
  lossesWithin,
  parseRedundancy,
  policyOf,
  type Redundancy,
  spreadEvenly,
  widthOf,
} from '../../model/redundancy.js';
import type { Tolerance } from '../../rpc/api/coding-api.js';
import { countDrives, type DiskFacts, takesNewData } from '../../rpc/api/drives.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import type { NodeStatus, ScmClient, StorageStatus } from '../../rpc/api/scm-api.js';
import { requireCurrentOm } from '../keys/protection.js';

type Node = Pick<NodeStatus, 'id' | 'service' | 'health'> & {
  readonly disks: readonly DiskFacts[];
};
export type Hardware = Pick<StorageStatus, 'replicas'> & { readonly nodes: readonly Node[] };

/** The policy that a bucket is to get. It is refused if the nodes and disks cannot hold it. */
export async function checkedBucketPolicy(
  { om, scm }: { readonly om: OmClient; readonly scm: ScmClient },
  given: string | undefined,
  signal?: AbortSignal,
): Promise<Redundancy | undefined> {
  if (given === undefined) return undefined;
  const policy = parseRedundancy(given);
  await requireCurrentOm(om, "a bucket's redundancy policy");
  await scm.call('setRedundancy', { policy, isCheck: true }, { signal });
  return policy;
}

/** For each node that can take data, its disks that can. */
function usableDisks({ nodes }: Hardware, withoutId?: string): DiskFacts[][] {
  return nodes
    .filter(
      ({ id, service, health }) => id !== withoutId && service === 'inService' && health !== 'dead',
    )
    .map(({ disks }) => disks.filter(takesNewData));
}

/** To choose a policy, folders count. What it survives depends on the drives. */
const diskCounts = (hardware: Hardware, withoutId?: string): number[] =>
  usableDisks(hardware, withoutId).map(({ length }) => length);

/** What data survives once it has this policy, if its pieces are spread evenly. */
export function toleranceOf(policy: Redundancy, hardware: Hardware): Tolerance {
  const disks = usableDisks(hardware)
    .map(countDrives)
    .sort((a, b) => a - b);
  const code = codeOf(policy);
  if (code === undefined) {
    const margin = Math.max(0, Math.min(hardware.replicas, disks.length) - 1);
    return { nodes: margin, disks: margin };
  }
  const onNodes = spreadEvenly(widthOf(code), disks.length);
  const onDisks = onNodes.flatMap((pieces, node) => spreadEvenly(pieces, disks[node] || 1));
  return { nodes: lossesWithin(code, onNodes), disks: lossesWithin(code, onDisks) };
}

/** What a replica count means on a single node that has a disk for each replica. */
export function mirrorFor(replicas: number, hardware: Hardware): Redundancy | undefined {
  const [disks = 0] = hardware.nodes.length === 1 ? diskCounts(hardware) : [];
  return replicas > 1 && disks >= replicas ? `mirror-${replicas}` : undefined;
}

/**
 * Undefined if the nodes other than `withoutId` can hold the policy. Otherwise it says what they
 * lack, and names the widest code with as many parity pieces that they can hold.
 */
export function shortfallOf(
  policy: Redundancy | undefined,
  hardware: Hardware,
  withoutId?: string,
): { readonly what: string; readonly narrower: Redundancy } | undefined {
  const code = codeOf(policy);
  const disks = diskCounts(hardware, withoutId);
  const [domain, count] =
    disks.length === 1 ? ['disks', disks[0] ?? 0] : ['datanodes', disks.length];
  if (code === undefined || count >= domainsFor(code)) return undefined;
  const k = code.m * (count - 1);
  const fits = k >= 2 || (k === 1 && domain === 'disks');
  const left = domain === 'disks' ? `the one remaining node has ${count}` : `${count} remain`;
  return {
    what: `${policy} needs ${domainsFor(code)} ${domain}, and ${left}`,
    narrower: policyOf(fits ? { k, m: code.m } : undefined),
  };
}
