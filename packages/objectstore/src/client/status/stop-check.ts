/** The gate of a rolling restart: whether a node may be stopped or wiped now. */
import type { NodeRef } from '../../model/blocks.js';
import { isStoreError } from '../../model/errors.js';
import type { GroupMembers } from '../../rpc/api/group-api.js';
import { type NodeReply, votersOf } from './member-findings.js';
import { examineCluster, type StatusSource } from './status.js';

/** Whether a node may be stopped now. If none was named, whether any one node may. */
export interface StopCheck {
  /** Names the format of this report and its version. */
  readonly schema: 'kontiki.objectstore.stop-check/1';
  /** Whether the OM, the SCM and all data would stay available without the node. */
  readonly isSafe: boolean;
  /** Why not. Empty if it is safe. */
  readonly reasons: readonly string[];
  /** Set if the store has only one node, which is never safe to stop. */
  readonly isSingleNode?: boolean;
}

/** Without `node`, it is safe only if any one node may go. */
export async function checkStop(
  cluster: StatusSource,
  node: NodeRef | undefined,
  signal: AbortSignal | undefined,
): Promise<StopCheck> {
  const { status, replies } = await examineCluster(cluster, signal);
  const { om, scm, findings } = status;
  const reasons: string[] = [];
  if (om === undefined || scm === undefined) {
    reasons.push(
      ...findings.filter(({ severity }) => severity === 'error').map(({ what }) => what),
    );
  } else {
    reasons.push(
      ...groupReasons('OM', om, node, replies),
      ...groupReasons('SCM', scm, node, replies),
    );
    reasons.push(...(await dataReasons(cluster, node, signal)));
    const others = replies.filter((reply) => reply.node.id !== node?.id);
    const isGone = (id: string): boolean =>
      status.storage?.nodes.find((one) => one.id === id)?.health !== 'healthy';
    for (const reply of others) {
      // The SCM needs some seconds to notice, and counts the node's replicas until then.
      if (reply.failure !== undefined && !isGone(reply.node.id)) {
        reasons.push(`${reply.node.address} does not answer`);
      }
      const running = (peer: string): boolean =>
        others.some((one) => one.node.address === peer && one.failure === undefined);
      const blocked = reply.findings?.filter(
        ({ peer, blocksStop }) => blocksStop === true || (peer !== undefined && running(peer)),
      );
      reasons.push(...(blocked ?? []).map(({ what }) => what));
    }
  }
  const isSingleNode = om !== undefined && scm !== undefined && replies.length === 1;
  return {
    schema: 'kontiki.objectstore.stop-check/1',
    isSafe: reasons.length === 0,
    reasons,
    ...(isSingleNode && { isSingleNode }),
  };
}

export function groupReasons(
  name: string,
  group: GroupMembers,
  node: NodeRef | undefined,
  replies: readonly NodeReply[],
): string[] {
  const voters = votersOf(group);
  const healthy = voters.filter(
    ({ id }) =>
      (group.states?.find((state) => state.id === id)?.health ?? 'healthy') === 'healthy' &&
      replies.find((reply) => reply.node.id === id)?.failure === undefined,
  );
  // A voter that looks unhealthy may still be the one that makes the quorum.
  const leaving = [...healthy, ...voters].find(({ id }) => id === (node?.id ?? id));
  const left = healthy.filter((one) => one !== leaving).length;
  if (leaving === undefined || 2 * left > voters.length) return [];
  const count = `${left} of its ${voters.length} voters`;
  return [`without ${leaving.address}, the ${name} would be left with ${count}`];
}

async function dataReasons(
  { scm }: StatusSource,
  node: NodeRef | undefined,
  signal: AbortSignal | undefined,
): Promise<readonly string[]> {
  try {
    return (await scm.call('checkStop', node ? { nodeId: node.id } : {}, { signal })).reasons;
  } catch (error) {
    if (!isStoreError(error, 'NotSupported')) throw error;
  }
  // The leader runs 0.1.0.
  const { findings } = await scm.call('getStatus', {}, { signal });
  return findings.map(({ what }) => what);
}
