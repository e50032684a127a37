import { Throttle } from '../../common/tasks.js';
import type { LocalReads } from '../read/local-reads.js';
import type { RebuildDependencies } from './block-sources.js';

/** How rebuilds reach their sources. What they read of their own node is no client's load. */
export function rebuildReads(
  { environment, connections, nodeId }: Omit<RebuildDependencies, 'throttle' | 'connect'>,
  local: () => LocalReads,
): Pick<RebuildDependencies, 'throttle' | 'connect'> {
  const { scheduler, metrics, runtime, settings } = environment;
  const limit = new Throttle(runtime, settings.syncBytesPerSecond);
  let ownBytes = 0;
  const onRead = (bytes: number): void => {
    ownBytes += bytes;
  };
  scheduler.watchClients('datanode', () => metrics.written.value + metrics.read.value - ownBytes);
  return {
    throttle: scheduler.task('rebuild').budget('repair', limit),
    connect: (peer) => (peer.id === nodeId ? local().observed(onRead) : connections.to(peer)),
  };
}
