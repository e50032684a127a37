/** Chooses the absent replicas that a heartbeat names. */
import { loopSize } from '../common/loop-size.js';
import type { AbsentReplica } from '../rpc/api/heartbeat-api.js';
import type { ContainerSet } from './storage/container-set.js';
import { originOf } from './storage/rows.js';

/** A lost disk may have thousands, which would make every heartbeat large until it is replaced. */
const ABSENT_PER_HEARTBEAT = loopSize(32, 4);

/** Those that were named go to the back of the queue. */
export function takeAbsent(
  absent: Set<number>,
  containers: Pick<ContainerSet, 'get'>,
): AbsentReplica[] {
  const replicas: AbsentReplica[] = [];
  for (const containerId of absent) {
    if (replicas.length === ABSENT_PER_HEARTBEAT) break;
    absent.delete(containerId);
    const container = containers.get(containerId);
    if (container?.isAbsent !== true) continue;
    const { shard, blockCount, commitSequenceId } = container.row;
    const origin = originOf(container.row);
    replicas.push({
      containerId,
      blockCount,
      commitSequenceId,
      ...(origin !== undefined && { origin }),
      ...(shard !== undefined && { shard }),
    });
  }
  for (const { containerId } of replicas) absent.add(containerId);
  return replicas;
}
