/** Whether the other nodes have all data of a datanode that is to be removed (spec: O-96a). */
import { StoreError } from '../../model/errors.js';
import { hasCode } from '../../model/findings.js';
import { counted } from '../../model/text.js';
import type { NodeStatus, StorageStatus } from '../../rpc/api/scm-api.js';
import { fsck } from '../fsck/fsck.js';
import type { Cluster } from '../fsck/fsck-container.js';

/**
 * Throws unless every key can be read without the node. The SCM vouches for that once the node is
 * decommissioned, or `status` offers its removal. Before that it may still count on the node's
 * replicas, so the blocks of all keys are looked up on the other nodes.
 */
export async function checkDataWithout(
  cluster: Cluster,
  { id, address, service, takesWrites }: NodeStatus,
  { findings }: StorageStatus,
  signal: AbortSignal | undefined,
): Promise<void> {
  const isOffered = findings.some(
    (one) => hasCode(one, 'NodeSilent') && one.fields.node === address && one.fields.isRemovable,
  );
  if (service === 'decommissioned' || isOffered) return;
  if (takesWrites) {
    // The SCM would refuse it too, but only after the long search below.
    const next = 'Decommission it and wait until its data has moved, or stop it';
    throw new StoreError('InvalidArgument', `${address} is running. ${next}`);
  }
  let report = await fsck(cluster, { without: id, verify: false, signal });
  // A corrupt replica lists the blocks that it cannot read, too.
  if (report.counts.corrupt > 0) report = await fsck(cluster, { without: id, signal });
  if (report.counts.lost === 0) return;
  const keys = counted(report.lostKeyCount, 'key');
  throw new StoreError(
    'PreconditionFailed',
    `${address} is not removed: ${keys} cannot be read from the other running nodes, and it may ` +
      'have their only copy. Start it with its disks, and any other node that is down. ' +
      '`kontiki-objectstore fsck` names the keys. If the node is permanently lost, run ' +
      `\`kontiki-objectstore node remove ${address} --accept-losses\``,
  );
}
